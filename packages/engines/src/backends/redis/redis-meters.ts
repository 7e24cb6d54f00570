/** Limits, each under a key that ends when it is as if nobody had ever come. A script that ioredis sends twice, after a lost answer, spends twice. */
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { type Run, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';

const NOW = `
local time = redis.call('time')
local now = time[1] * 1000000 + time[2]`;

/**
 * The generic cell rate algorithm: one time per name, up to which everything has been spent. KEYS meter; ARGV cost, burst, in microseconds, and '1' to spend ahead,
 * which may be done while that time is no further away than the whole burst; so it is never further than twice that, unless the clock was set back.
 */
const SPEND = scriptOf(`${NOW}
local cost, burst = tonumber(ARGV[1]), tonumber(ARGV[2])
local function spendUntil(spent)
  redis.call('set', KEYS[1], string.format('%.0f', now + spent), 'px', string.format('%.0f', math.ceil(spent / 1000) + 1))
end
local spent = math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now)
if spent > 2 * burst + 1 then
  spent = burst
  spendUntil(spent)
end
local wait = spent + cost - burst
if wait < 1 then
  spendUntil(spent + cost)
  return {0, 0}
end
if ARGV[3] == '1' and spent < burst + 1 then
  spendUntil(spent + cost)
  return {math.ceil(wait / 1000), 1}
end
return {math.ceil(wait / 1000), 0}`);

/** The times of all calls that still count, the oldest first. KEYS quota; ARGV amount, most, window in microseconds. */
const SPEND_WITHIN = scriptOf(`${NOW}
local amount, max, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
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
local excess = redis.call('llen', KEYS[1]) + amount - max
if excess > 0 then
  return math.max(1, math.ceil((redis.call('lindex', KEYS[1], excess - 1) + window - now) / 1000))
end
for i = 1, amount do redis.call('rpush', KEYS[1], string.format('%.0f', now)) end
redis.call('pexpire', KEYS[1], string.format('%.0f', math.ceil(window / 1000) + 1))
return 0`);

/** In microseconds. KEYS meter. */
const SPENT = scriptOf(`${NOW}
return string.format('%.0f', math.max(0, tonumber(redis.call('get', KEYS[1]) or '0') - now))`);

/** KEYS quota; ARGV window in microseconds. */
const COUNTED = scriptOf(`${NOW}
local counted = 0
for _, at in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do
  if tonumber(at) + tonumber(ARGV[1]) > now then counted = counted + 1 end
end
return counted`);

const REMOVE = scriptOf(`return redis.call('del', KEYS[1])`);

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
    { perSecond, burst }: TokenBucket,
    ahead: boolean = false,
  ): Promise<ConsumeResult> {
    const [cost, most] = [amount, burst].map((units) => String((units / perSecond) * 1_000_000));
    const answer = await this.#run(SPEND, [this.#keys.meter(name)], [cost!, most!, ahead ? '1' : '0']);
    const [waitMs, isAhead] = (answer as unknown[]).map(Number);
    return isAhead === 1 ? { waitMs: waitMs!, isAhead: true } : { waitMs: waitMs! };
  }

  async consumeWithin(name: string, amount: number, { max, windowMs }: Quota): Promise<{ waitMs: number }> {
    const args = [amount, max, windowMs * 1000].map(String);
    return { waitMs: Number(await this.#run(SPEND_WITHIN, [this.#keys.quota(name)], args)) };
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    if ('perSecond' in limit) {
      const spent = Number(await this.#run(SPENT, [this.#keys.meter(name)], []));
      return limit.burst - (spent * limit.perSecond) / 1_000_000;
    }
    const counted = await this.#run(COUNTED, [this.#keys.quota(name)], [String(limit.windowMs * 1000)]);
    return limit.max - Number(counted);
  }

  async reset(name: string): Promise<void> {
    await this.#run(REMOVE, [this.#keys.meter(name)], []);
    await this.#run(REMOVE, [this.#keys.quota(name)], []);
  }
}
