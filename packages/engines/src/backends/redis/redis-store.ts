/**
 * Records and logs. Each write stores a random id. ioredis resends a command if the connection broke before the reply,
 * and the second execution must not report a conflict with the first.
 */

import type { Fence, KeyPage, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import { CONTINUING_PREFIXES, SMALL_BYTES } from '../support/new-work.ts';
import { isOutOfMemory, type Run, type RunFor, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';
import { NEXT_TOKEN } from './redis-leases.ts';
import { fromText, toText } from './stored-bytes.ts';

/** A Lua condition: the fence is stale. KEYS[1] is the lease, and ARGV[1] its token, or '' for an unfenced write. */
const LOST = `ARGV[1] ~= '' and redis.call('hget', KEYS[1], 'token') ~= ARGV[1]`;

/** Lua that sets the expiry of `added`, if given, and deletes up to `most` expired records. */
const SWEEP = `
local function sweep(revisions, values, index, expiry, most, added, ms)
  local time = redis.call('time')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  if added then redis.call('zadd', expiry, string.format('%.0f', now + ms), added) end
  local over = redis.call('zrangebyscore', expiry, '-inf', string.format('%.0f', now), 'limit', 0, most)
  for _, key in ipairs(over) do
    redis.call('hdel', revisions, key)
    redis.call('hdel', values, key)
    redis.call('zrem', index, key)
    redis.call('zrem', expiry, key)
  end
  return #over
end`;

/** Each write with an expiry deletes up to this many expired records, so no backlog builds up. */
const SWEPT = 10;

/** A Lua condition: a full server may rewrite the record ARGV[2] at any size. See `REWRITABLE` in `new-work.ts`. */
const IS_REWRITABLE = ['^actors/[^/]+/directory$', '^actors/[^/]+/process/', '^schedule/']
  .map((pattern) => `string.find(ARGV[2], '${pattern}')`)
  .join(' or ');
/** Likewise: it may create the record. */
const IS_CONTINUING = CONTINUING_PREFIXES.map((prefix) => `string.find(ARGV[2], '${prefix}', 1, true) == 1`).join(
  ' or ',
);

/**
 * KEYS: lease, last, revisions, values, index, removal, expiry. ARGV: token, key, expected revision, write id, value or
 * '' to delete, optional TTL. Returns {result, revision}.
 *
 * A deletion's id is kept in a separate key, for longer than a client resends. A new record does not inherit its
 * predecessor's expiry. A full server accepts a script whose first write is a deletion, so a fenced write starts
 * with one: it is the result of work that has been done. So does a small update, such as a heartbeat, any
 * update of a schedule or of the membership of actors, and a record that existing work creates.
 */
const PUT = scriptOf(`${NEXT_TOKEN}${SWEEP}
local present, id = string.match(redis.call('hget', KEYS[3], ARGV[2]) or '0 ', '^(%d+) (.*)$')
if id == ARGV[4] then return {1, present} end
if present ~= '0' and redis.call('hexists', KEYS[4], ARGV[2]) == 0 then present = '0' end
if ARGV[5] == '' and redis.call('exists', KEYS[6]) == 1 then return {1, '0'} end
if ${LOST} then return {-1, present} end
if present ~= ARGV[3] then return {0, present} end
if ARGV[5] == '' or (present == '0' and (ARGV[1] ~= '' or ${IS_CONTINUING})) then redis.call('zrem', KEYS[7], ARGV[2]) end
if ARGV[5] == '' then
  redis.call('hdel', KEYS[3], ARGV[2])
  redis.call('hdel', KEYS[4], ARGV[2])
  redis.call('zrem', KEYS[5], ARGV[2])
  redis.call('set', KEYS[6], '', 'px', 600000)
  return {1, '0'}
end
if present ~= '0' and (ARGV[1] ~= '' or #ARGV[5] <= ${SMALL_BYTES} or ${IS_REWRITABLE}) then redis.call('hdel', KEYS[4], ARGV[2]) end
local revision = grown(KEYS[2])
redis.call('hset', KEYS[3], ARGV[2], revision .. ' ' .. ARGV[4])
redis.call('hset', KEYS[4], ARGV[2], ARGV[5])
if present == '0' then
  redis.call('zadd', KEYS[5], 0, ARGV[2])
  redis.call('zrem', KEYS[7], ARGV[2])
end
if ARGV[6] then sweep(KEYS[3], KEYS[4], KEYS[5], KEYS[7], ${SWEPT}, ARGV[2], ARGV[6]) end
return {1, revision}`);

/** KEYS: revisions, values, index, expiry. ARGV: key, TTL. */
const EXPIRE = scriptOf(`${SWEEP}
return sweep(KEYS[1], KEYS[2], KEYS[3], KEYS[4], ${SWEPT}, ARGV[1], ARGV[2])`);
const MAKE_ROOM = scriptOf(`${SWEEP}
return sweep(KEYS[1], KEYS[2], KEYS[3], KEYS[4], 1000)`);

/**
 * A full server refuses the writes that would sweep expired records, but accepts deletions. So sweep after such a
 * refusal, and retry once if that freed anything.
 */
export function withSweepWhenFull(run: Run, { revisions, values, index, expiry }: Keys): Run {
  let making: Promise<unknown> | undefined;
  return (...request) =>
    run(...request).catch(async (error: unknown) => {
      if (!isOutOfMemory(error)) throw error;
      making ??= run(MAKE_ROOM, [revisions, values, index, expiry]).finally(() => {
        making = undefined;
      });
      if (Number(await making.catch(() => 0)) === 0) throw error;
      return run(...request);
    });
}

/** KEYS: revisions, values, index, expiry. ARGV: key. */
const REMOVE_IF_OVER = scriptOf(`
local time = redis.call('time')
local over = redis.call('zscore', KEYS[4], ARGV[1])
if not over or tonumber(over) > time[1] * 1000 + math.floor(time[2] / 1000) then return 0 end
redis.call('hdel', KEYS[2], ARGV[1])
redis.call('zrem', KEYS[3], ARGV[1])
redis.call('zrem', KEYS[4], ARGV[1])
return redis.call('hdel', KEYS[1], ARGV[1])`);

/**
 * KEYS: revisions, values. ARGV: keys. Returns for each its revision and value, or an empty list. A record is missing
 * if the server has evicted either hash.
 */
const GET = scriptOf(`
local found = {}
for at, key in ipairs(ARGV) do
  local revision = redis.call('hget', KEYS[1], key)
  local value = revision and redis.call('hget', KEYS[2], key)
  found[at] = value and {string.match(revision, '^%d+'), value} or {}
end
return found`);

/** Bounds a listing, because the server is blocked while a script runs. */
const PAGE = 5000;

/**
 * KEYS: revisions, index. ARGV: prefix, lower bound, limit. Returns keys and revisions alternately. UTF-8 never
 * contains the byte 255.
 */
const LIST = scriptOf(`
local found = {}
for _, key in ipairs(redis.call('zrangebylex', KEYS[2], ARGV[2], '(' .. ARGV[1] .. '\\255', 'limit', 0, ARGV[3])) do
  found[#found + 1] = key
  found[#found + 1] = string.match(redis.call('hget', KEYS[1], key), '^%d+')
end
return found`);

/** KEYS: index. ARGV: key. */
const FIRST = scriptOf(`return redis.call('zrangebylex', KEYS[1], '[' .. ARGV[1], '+', 'limit', 0, 1)`);

/** KEYS: lease, log. ARGV: token, position, write id and entry. */
const APPEND = scriptOf(`
local length = redis.call('llen', KEYS[2])
local position = tonumber(ARGV[2])
if position < length and redis.call('lindex', KEYS[2], position) == ARGV[3] then return 1 end
if ${LOST} then return -1 end
if position ~= length then return 0 end
-- A full server refuses a script only until its first write, and never refuses this one, which removes nothing.
if position > 0 then redis.call('ltrim', KEYS[2], 0, -1) end
redis.call('rpush', KEYS[2], ARGV[3])
return 1`);

/** KEYS: lease, log. ARGV: token. */
const REMOVE = scriptOf(`if ${LOST} then return -1 end
return redis.call('del', KEYS[2])`);

/** KEYS: logs. ARGV: first and last position. */
const READ = scriptOf(`
local found = {}
for at, log in ipairs(KEYS) do found[at] = redis.call('lrange', log, ARGV[1], ARGV[2]) end
return found`);

function checkHeld(result: unknown, under: Fence | undefined): void {
  if (under !== undefined && Number(result) === -1) throw leaseLost(under);
}

const tokenOf = (under: Fence | undefined): string => (under === undefined ? '' : String(under.token));

/** Returns a new id for each write. */
type DrawId = () => string;

export class RedisRecords implements RecordStore {
  readonly isVolatile = true;
  readonly #runFor: RunFor;
  readonly #keys: Keys;
  readonly #drawId: DrawId;

  constructor(runFor: RunFor, keys: Keys, drawId: DrawId) {
    this.#runFor = runFor;
    this.#keys = keys;
    this.#drawId = drawId;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    return (await this.getEach([key]))[0];
  }

  async getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    const { revisions, values } = this.#keys;
    const found = (await this.#runFor(keys[0] ?? '')(GET, [revisions, values], [...keys])) as unknown[][];
    return found.map(([revision, value]) =>
      revision === undefined ? undefined : { value: fromText(String(value)), revision: BigInt(String(revision)) },
    );
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    const { last, revisions, values, index, lease, removal, expiry: ends } = this.#keys;
    const id = this.#drawId();
    const keys = [lease(under?.name ?? ''), last, revisions, values, index, removal(id), ends];
    const args = [tokenOf(under), key, String(ifRevision), id, value === undefined ? '' : toText(value)];
    if (typeof expiry === 'number') args.push(String(expiry));
    const [result, revision] = (await this.#runFor(key)(PUT, keys, args)) as [unknown, unknown];
    checkHeld(result, under);
    return putResult(Number(result) === 1, BigInt(String(revision)), expiry);
  }

  async expire(key: string, afterMs: number): Promise<void> {
    const { revisions, values, index, expiry } = this.#keys;
    await this.#runFor(key)(EXPIRE, [revisions, values, index, expiry], [key, String(afterMs)]);
  }

  async removeIfOver(key: string): Promise<boolean> {
    const { revisions, values, index, expiry } = this.#keys;
    return Number(await this.#runFor(key)(REMOVE_IF_OVER, [revisions, values, index, expiry], [key])) === 1;
  }

  async list(prefix: string, page?: KeyPage): Promise<readonly { key: string; revision: bigint }[]> {
    const { revisions, index } = this.#keys;
    const listed: { key: string; revision: bigint }[] = [];
    const limit = Math.min(PAGE, page?.limit ?? PAGE);
    for (let from = `[${page?.from ?? prefix}`; ; from = `(${listed.at(-1)!.key}`) {
      const found = (await this.#runFor(prefix)(LIST, [revisions, index], [prefix, from, String(limit)])) as unknown[];
      for (let at = 0; at < found.length; at += 2)
        listed.push({ key: String(found[at]), revision: BigInt(String(found[at + 1])) });
      if (found.length < 2 * limit || listed.length >= (page?.limit ?? Number.POSITIVE_INFINITY)) return listed;
    }
  }

  async firstKey(from: string): Promise<string | undefined> {
    return ((await this.#runFor(from)(FIRST, [this.#keys.index], [from])) as unknown[]).map(String)[0];
  }
}

export class RedisLogs implements LogStore {
  readonly #run: Run;
  readonly #keys: Keys;
  readonly #drawId: DrawId;

  constructor(run: Run, keys: Keys, drawId: DrawId) {
    this.#run = run;
    this.#keys = keys;
    this.#drawId = drawId;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const keys = [this.#keys.lease(under?.name ?? ''), this.#keys.log(log)];
    const stored = `${this.#drawId()} ${toText(entry)}`;
    const result = await this.#run(APPEND, keys, [tokenOf(under), String(position), stored]);
    checkHeld(result, under);
    return Number(result) === 1;
  }

  async remove(log: string, under?: Fence): Promise<void> {
    const keys = [this.#keys.lease(under?.name ?? ''), this.#keys.log(log)];
    checkHeld(await this.#run(REMOVE, keys, [tokenOf(under)]), under);
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    return (await this.readEach([log], limit, from))[0]!;
  }

  async readEach(logs: readonly string[], limit: number, from: bigint = 0n): Promise<Uint8Array[][]> {
    // To the server, -1 means the end of the list.
    if (limit < 1 || logs.length === 0) return logs.map(() => []);
    const range = [String(from), String(from + BigInt(limit) - 1n)];
    const found = (await this.#run(
      READ,
      logs.map((log) => this.#keys.log(log)),
      range,
    )) as unknown[][];
    return found.map((entries) => entries.map(String).map((text) => fromText(text.slice(text.indexOf(' ') + 1))));
  }
}
