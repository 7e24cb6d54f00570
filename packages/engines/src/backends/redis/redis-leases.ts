/** A lease is a hash with a TTL. */

import { allHeld } from '../../ports/all-held.ts';
import type { AcquireRequest, AcquireResult, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { Awaited } from '../support/contended-leases.ts';
import { type ReleaseSubscription, TURN_MISSED_MS, TURN_MS } from '../support/release-subscription.ts';
import { type RunFor, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';

/**
 * Lua that issues the next token: the last one plus 1, or the time in microseconds if that is greater, so tokens
 * increase even after data loss. It is usually the time, which then needs one write and no formatting. `tostring` would
 * lose digits. This form is exact until the year 2255.
 */
export const NEXT_TOKEN = `
local function grown(key)
  local time = redis.call('time')
  local next = time[1] .. string.sub('00000' .. time[2], -6)
  local last = tonumber(redis.call('getset', key, next) or '0')
  if last < tonumber(next) then return next end
  next = string.format('%.0f', last + 1)
  redis.call('set', key, next)
  return next
end
`;

/**
 * KEYS: lease, last, waiting. ARGV: attempt, TTL, and the mode: '' for a single try, 'asks' for a polling waiter,
 * 'told' for a subscribed one. Then '1' if a full server must accept it.
 *
 * Returns the token. If the lease is held, returns its remaining time, its token, and 1 if the attempt has just joined
 * the queue.
 */
const ACQUIRE = scriptOf(`${NEXT_TOKEN}
-- A full server refuses a script only until its first write, and never refuses this one, which deletes nothing.
if ARGV[4] == '1' then redis.call('hdel', KEYS[1], '') end
local owner = redis.call('hget', KEYS[1], 'owner')
local token = owner and redis.call('hget', KEYS[1], 'token')
if owner and owner ~= ARGV[1] then
  if ARGV[3] ~= '' then redis.call('hsetnx', KEYS[1], 'awaited', '1') end
  local joined = 0
  if ARGV[3] == 'told' then
    local time = redis.call('time')
    local at = string.format('%.0f', time[1] * 1000000 + time[2])
    joined = redis.call('zadd', KEYS[3], 'nx', at, ARGV[1])
    redis.call('pexpire', KEYS[3], string.format('%.0f', math.max(tonumber(ARGV[2]), ${4 * TURN_MISSED_MS})))
  end
  return {false, redis.call('pttl', KEYS[1]), token, joined}
end
if not owner then
  token = grown(KEYS[2])
  redis.call('hset', KEYS[1], 'owner', ARGV[1], 'token', token)
  -- The lease was not handed over, so leave the queue. A stale entry would get another turn.
  if ARGV[3] == 'told' and redis.call('zrem', KEYS[3], ARGV[1]) == 1 and redis.call('exists', KEYS[3]) == 1 then
    redis.call('hset', KEYS[1], 'awaited', '1')
  end
end
redis.call('pexpire', KEYS[1], ARGV[2])
return token`);

/** KEYS: lease. ARGV: token, TTL. */
const RENEW = scriptOf(`
if redis.call('hget', KEYS[1], 'token') ~= ARGV[1] then return 0 end
return redis.call('pexpire', KEYS[1], ARGV[2])`);

/**
 * KEYS: lease, waiting, last. ARGV: attempt, channel. The lease is handed to the first waiter, which must claim it
 * within its turn. Returns 2 if only polling waiters remain.
 */
const RELEASE = scriptOf(`${NEXT_TOKEN}
local owner, awaited = unpack(redis.call('hmget', KEYS[1], 'owner', 'awaited'))
if owner ~= ARGV[1] then return redis.call('zrem', KEYS[2], ARGV[1]) end
redis.call('del', KEYS[1])
if not awaited then return 1 end
redis.call('zrem', KEYS[2], ARGV[1])
local first = redis.call('zrange', KEYS[2], 0, 0)[1]
-- A user that may not publish leaves the lease to the polling waiters.
if not first or type(redis.pcall('publish', ARGV[2], first)) ~= 'number' then return 2 end
redis.call('zrem', KEYS[2], first)
redis.call('hset', KEYS[1], 'owner', first, 'token', grown(KEYS[3]))
if redis.call('exists', KEYS[2]) == 1 then redis.call('hset', KEYS[1], 'awaited', '1') end
redis.call('pexpire', KEYS[1], '${TURN_MS}')
return 1`);

/**
 * Scans one page of leases, so that other clients are served in between.
 *
 * KEYS: the prefix of all leases, passed as a key because the client may add its own key prefix; and an existing key,
 * so that a migrating slot is refused instead of being read in part. ARGV: cursor, pattern of the name's prefix.
 * Returns the next cursor, then the name, token and remaining time of each lease.
 */
const HELD = scriptOf(`
local start = string.gsub(KEYS[1], '[%*%?%[%]\\\\]', '\\\\%0')
local answer = redis.call('scan', ARGV[1], 'match', start .. ARGV[2] .. '*', 'count', 1000)
local found = {answer[1]}
for _, key in ipairs(answer[2]) do
  local token = redis.call('hget', key, 'token')
  if token then
    found[#found + 1] = string.sub(key, #KEYS[1] + 1)
    found[#found + 1] = token
    found[#found + 1] = redis.call('pttl', key)
  end
end
return found`);

/** KEYS: lease. */
const HOLDER = scriptOf(`return redis.call('hget', KEYS[1], 'token') or ''`);

const whole = (ms: number): string => String(Math.ceil(ms));

export class RedisLeases implements LeaseStore {
  readonly maxConcurrentAcquires = 256;
  readonly #runFor: RunFor;
  readonly #keys: Keys;
  readonly #hadWaiters = new Awaited();
  /** Attempts that have been refused and are waiting. */
  readonly #standing = new Awaited();
  readonly #turns: ReleaseSubscription | undefined;
  readonly released?: NonNullable<LeaseStore['released']>;

  constructor(runFor: RunFor, keys: Keys, turns?: ReleaseSubscription) {
    this.#runFor = runFor;
    this.#keys = keys;
    this.#turns = turns;
    if (turns !== undefined) this.released = (_name, signal, attempt) => turns.of(attempt!, signal);
  }

  async acquire({ name, attempt, ttlMs, waits, isNewWork }: AcquireRequest): Promise<AcquireResult> {
    const keys = [this.#keys.lease(name), this.#keys.last, this.#keys.waiting(name)];
    const willNotify = this.#turns !== undefined;
    const willHear = waits && this.#turns?.isLive === true;
    const mode = waits ? (willNotify ? 'told' : 'asks') : '';
    const answer = await this.#runFor(name)(ACQUIRE, keys, [attempt, whole(ttlMs), mode, isNewWork ? '' : '1']);
    const [token, leftMs, holder, joined] = Array.isArray(answer) ? answer : [answer];
    if (Number(joined) === 1 && this.#standing.has(attempt)) this.#turns?.missed();
    this.#standing.set(attempt, waits && token === null);
    if (token !== null) return { kind: 'taken', token: BigInt(String(token)) };
    // A caller that does not wait gets the whole remaining time, which the cache relies on.
    const mostMs = waits && willNotify ? this.#turns.pauseMaxMs : Number.POSITIVE_INFINITY;
    const retryAfterMs = Math.min(Math.max(0, Number(leftMs)), mostMs);
    return { kind: 'busy', retryAfterMs, holder: BigInt(String(holder)), willNotify: willHear };
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    return Number(await this.#runFor(name)(RENEW, [this.#keys.lease(name)], [String(token), whole(ttlMs)])) === 1;
  }

  async release(name: string, attempt: string): Promise<boolean> {
    this.#standing.set(attempt, false);
    const keys = [this.#keys.lease(name), this.#keys.waiting(name), this.#keys.last];
    const released = Number(await this.#runFor(name)(RELEASE, keys, [attempt, this.#keys.turns]));
    this.#hadWaiters.set(name, released === 2);
    return released > 0;
  }

  hadWaiters(name: string): boolean {
    return this.#hadWaiters.has(name);
  }

  async holder(name: string): Promise<bigint | undefined> {
    return BigInt(String(await this.#runFor(name)(HOLDER, [this.#keys.lease(name)]))) || undefined;
  }

  held(prefix: string): Promise<readonly HeldLease[]> {
    return allHeld(this, prefix);
  }

  async heldPart(prefix: string, from: string = '0'): Promise<{ held: HeldLease[]; next: string | undefined }> {
    const keys = [this.#keys.lease(''), this.#keys.last];
    const pattern = prefix.replace(/[\\*?[\]]/g, '\\$&');
    const [next, ...found] = ((await this.#runFor(prefix)(HELD, keys, [from, pattern])) as unknown[]).map(String);
    const held: HeldLease[] = [];
    for (let i = 0; i < found.length; i += 3) {
      const token = BigInt(found[i + 1]!);
      // A token is the time at which it was issued, in microseconds.
      held.push({ name: found[i]!, token, since: Number(token / 1000n), leftMs: Number(found[i + 2]) });
    }
    return { held, next: next === '0' ? undefined : next };
  }
}
