/**
 * Rate limits on Redis. Each has one key, which expires when the limit has its full capacity again. Times are in
 * microseconds. If ioredis resends a script after a lost response, the call is counted twice.
 */
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { QUEUE_LIMIT_PREFIX } from '../../ports/queue-store.ts';
import { SLOTS, tokenBucketUsage, type WindowResult } from '../support/bucketed-window.ts';
import { type Run, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';

const NOW = `
local time = redis.call('time')
local now = time[1] * 1000000 + time[2]`;

/**
 * The generic cell rate algorithm: the key holds the time at which the bucket is full again, and the debt is the time
 * until then. A reservation is allowed while the debt is at most one burst, so the debt exceeds two bursts only if the
 * clock was set back.
 *
 * KEYS: meter. ARGV: cost, burst, and '1' to reserve. Returns the debt if granted, or else {waitMs, isAhead, debt}.
 */
const CONSUME = scriptOf(`${NOW}
local cost, burst = tonumber(ARGV[1]), tonumber(ARGV[2])
local function store(debt)
  redis.call('set', KEYS[1], string.format('%.0f', now + debt), 'px', string.format('%.0f', math.ceil(debt / 1000) + 1))
end
local debt = math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now)
if debt > 2 * burst + 1 then
  debt = burst
  store(debt)
end
local wait = debt + cost - burst
if wait < 1 then
  store(debt + cost)
  return debt + cost
end
if ARGV[3] == '1' and debt < burst + 1 then
  store(debt + cost)
  return {math.ceil(wait / 1000), 1, debt + cost}
end
return {math.ceil(wait / 1000), 0, debt}`);

/**
 * An exact sliding window: a list with the time of each unit that still counts, oldest first.
 *
 * KEYS: quota. ARGV: amount, max, window, and '1' if a full server must accept it. Returns {waitMs, remaining,
 * resetMs}.
 */
const CONSUME_EXACT = scriptOf(`${NOW}
local amount, max, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
-- A full server refuses a script only until its first write, and never refuses this one, which removes nothing.
if ARGV[4] then redis.call('ltrim', KEYS[1], 0, -1) end
local first = redis.call('lindex', KEYS[1], 0)
while first and tonumber(first) + window <= now do
  redis.call('lpop', KEYS[1])
  first = redis.call('lindex', KEYS[1], 0)
end
local last = redis.call('lindex', KEYS[1], -1)
if last and tonumber(last) > now then
  -- The clock was set back.
  for i, at in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do
    if tonumber(at) > now then redis.call('lset', KEYS[1], i - 1, string.format('%.0f', now)) end
  end
  redis.call('pexpire', KEYS[1], string.format('%.0f', math.ceil(window / 1000) + 1))
end
local remaining = max - redis.call('llen', KEYS[1])
if amount > remaining then
  local wait = redis.call('lindex', KEYS[1], amount - remaining - 1) + window - now
  return {math.max(1, math.ceil(wait / 1000)), remaining, math.ceil((math.min(last - now, 0) + window) / 1000)}
end
for i = 1, amount do redis.call('rpush', KEYS[1], string.format('%.0f', now)) end
redis.call('pexpire', KEYS[1], string.format('%.0f', math.ceil(window / 1000) + 1))
return {0, remaining - amount, math.ceil(window / 1000)}`);

/**
 * The algorithm of `consumeInWindow`, on a list that holds the time and then the amount of each bucket.
 *
 * KEYS: window. ARGV: amount, max, window. Returns {waitMs, remaining, resetMs}.
 */
const CONSUME_BUCKETED = scriptOf(`${NOW}
local amount, remaining, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local ttl = string.format('%.0f', math.ceil(window / 1000) + 1)
local list = redis.call('lrange', KEYS[1], 0, -1)
local first, last = 1, #list - 1
while first <= last and list[first] + window <= now do first = first + 2 end
for i = first, last, 2 do
  remaining = remaining - list[i + 1]
  if tonumber(list[i]) > now then
    -- The clock was set back.
    list[i] = now
    redis.call('lset', KEYS[1], i - 1, string.format('%.0f', now))
    redis.call('pexpire', KEYS[1], ttl)
  end
end
if amount > 0 and amount <= remaining then
  local slot = window / ${SLOTS}
  if first <= last and math.floor(list[last] / slot) == math.floor(now / slot) then
    redis.call('lset', KEYS[1], -2, string.format('%.0f', now))
    redis.call('lset', KEYS[1], -1, string.format('%.0f', list[last + 1] + amount))
  else
    redis.call('rpush', KEYS[1], string.format('%.0f', now), ARGV[1])
  end
  if first > 1 then redis.call('ltrim', KEYS[1], first - 1, -1) end
  redis.call('pexpire', KEYS[1], ttl)
  return {0, remaining - amount, math.ceil(window / 1000)}
end
local wait, reset, missing = 0, 0, amount - remaining
for i = first, last, 2 do
  reset = math.max(1, math.ceil((list[i] - now + window) / 1000))
  if amount > 0 and missing > 0 then wait = reset end
  missing = missing - list[i + 1]
end
return {wait, remaining, reset}`);

/** KEYS: meter. Returns the debt of a token bucket. */
const DEBT = scriptOf(`${NOW}
return string.format('%.0f', math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now))`);

/** KEYS: quota. ARGV: window. Returns the amount that an exact window still counts. */
const COUNT = scriptOf(`${NOW}
local count = 0
for _, at in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do
  if tonumber(at) + tonumber(ARGV[1]) > now then count = count + 1 end
end
return count`);

const DELETE = scriptOf(`return redis.call('del', KEYS[1])`);

export class RedisMeters implements RateLimitStore {
  readonly #run: Run;
  readonly #keys: Keys;

  constructor(run: Run, keys: Keys) {
    this.#run = run;
    this.#keys = keys;
  }

  async consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean = false,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    const args = [refillTime(amount, limit), refillTime(limit.burst, limit)];
    if (ahead) args.push('1');
    const reply = await this.#run(CONSUME, [this.#keys.meter(name)], args);
    const [waitMs = 0, isAhead, debt = 0] = Array.isArray(reply) ? reply.map(Number) : [0, 0, Number(reply)];
    const result = isAhead === 1 ? { waitMs, isAhead: true } : { waitMs };
    return withUsage ? { ...result, ...tokenBucketUsage(limit, debt / 1000) } : result;
  }

  async consumeWithin(
    name: string,
    amount: number,
    quota: Quota,
    _again?: () => void,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    const args = [...argumentsOf(amount, quota), ...(name.startsWith(QUEUE_LIMIT_PREFIX) ? ['1'] : [])];
    const result = resultOf(await this.#run(CONSUME_EXACT, [this.#keys.quota(name)], args));
    return withUsage ? result : { waitMs: result.waitMs };
  }

  async consumeBucketed(name: string, amount: number, quota: Quota): Promise<WindowResult> {
    return resultOf(await this.#run(CONSUME_BUCKETED, [this.#keys.window(name)], argumentsOf(amount, quota)));
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    if ('perSecond' in limit)
      return tokenBucketUsage(limit, Number(await this.#run(DEBT, [this.#keys.meter(name)], [])) / 1000).remaining;
    return limit.max - Number(await this.#run(COUNT, [this.#keys.quota(name)], [String(limit.windowMs * 1000)]));
  }

  async reset(name: string): Promise<void> {
    await this.#run(DELETE, [this.#keys.meter(name)], []);
    await this.#run(DELETE, [this.#keys.quota(name)], []);
  }

  async resetBucketed(name: string): Promise<void> {
    await this.#run(DELETE, [this.#keys.window(name)], []);
  }
}

const refillTime = (amount: number, { perSecond }: TokenBucket): string => String((amount / perSecond) * 1_000_000);

const argumentsOf = (amount: number, { max, windowMs }: Quota): string[] => [amount, max, windowMs * 1000].map(String);

function resultOf(reply: unknown): WindowResult {
  const [waitMs, remaining, resetMs] = (reply as unknown[]).map(Number) as [number, number, number];
  return { waitMs, remaining, resetMs };
}
