/**
 * Records and logs. Each write stores a random id. ioredis resends a command if the connection broke before the reply,
 * and the second execution must not report a conflict with the first.
 */

import { readFileSync } from 'node:fs';
import type { Fence, KeyPage, LogStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import { CONTINUING_PREFIXES, SMALL_BYTES } from '../support/new-work.ts';
import { isOutOfMemory, type Run, type RunFor } from './client.ts';
import type { Keys } from './keys.ts';
import { NEXT_TOKEN } from './redis-leases.ts';
import { scriptOf } from './script.ts';
import { fromText, toText } from './stored-bytes.ts';

const FENCE = readFileSync(new URL('./lua/fence.lua', import.meta.url), 'utf8');

const SWEEP = readFileSync(new URL('./lua/records/sweep.lua', import.meta.url), 'utf8');

/** Each write with an expiry deletes up to this many expired records, so no backlog builds up. */
const SWEPT = 10;

const PUT = scriptOf(
  NEXT_TOKEN,
  SWEEP,
  FENCE,
  { CONTINUING_PREFIXES, SMALL_BYTES, SWEPT },
  readFileSync(new URL('./lua/records/put.lua', import.meta.url), 'utf8'),
);

const EXPIRE = scriptOf(SWEEP, { SWEPT }, readFileSync(new URL('./lua/records/expire.lua', import.meta.url), 'utf8'));
const MAKE_ROOM = scriptOf(SWEEP, readFileSync(new URL('./lua/records/make-room.lua', import.meta.url), 'utf8'));

/**
 * A full server refuses the writes that would sweep expired records, but accepts deletions. So sweep after such a
 * refusal, and retry once if that freed anything.
 */
export function withSweepWhenFull(run: Run, { revisions, values, index, expiry }: Keys): Run {
  let making: Promise<unknown> | undefined;
  return (script, keys, args) =>
    run(script, keys, args, async (error) => {
      if (!isOutOfMemory(error)) throw error;
      making ??= run(MAKE_ROOM, [revisions, values, index, expiry]).finally(() => {
        making = undefined;
      });
      if (Number(await making.catch(() => 0)) === 0) throw error;
      return run(script, keys, args);
    });
}

const REMOVE_IF_OVER = scriptOf(readFileSync(new URL('./lua/records/remove-if-over.lua', import.meta.url), 'utf8'));

const GET = scriptOf(readFileSync(new URL('./lua/records/get.lua', import.meta.url), 'utf8'));

/** Bounds a listing, because the server is blocked while a script runs. */
const PAGE = 5000;

const LIST = scriptOf(readFileSync(new URL('./lua/records/list.lua', import.meta.url), 'utf8'));

/** KEYS: index. ARGV: key. */
const FIRST = scriptOf(`return redis.call('zrangebylex', KEYS[1], '[' .. ARGV[1], '+', 'limit', 0, 1)`);

const APPEND = scriptOf(FENCE, readFileSync(new URL('./lua/logs/append.lua', import.meta.url), 'utf8'));

const REMOVE = scriptOf(FENCE, readFileSync(new URL('./lua/logs/remove.lua', import.meta.url), 'utf8'));

const READ = scriptOf(readFileSync(new URL('./lua/logs/read.lua', import.meta.url), 'utf8'));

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
