/**
 * Rate limits on Redis. Each has one key, which expires when the limit has its full capacity again. Times are in
 * microseconds. If ioredis resends a script after a lost response, the call is counted twice.
 */

import { readFileSync } from 'node:fs';
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { QUEUE_LIMIT_PREFIX } from '../../ports/queue-store.ts';
import { SLOTS, tokenBucketUsage, type WindowResult } from '../support/bucketed-window.ts';
import type { Run } from './client.ts';
import type { Keys } from './keys.ts';
import { scriptOf } from './script.ts';

const NOW = readFileSync(new URL('./lua/meters/now.lua', import.meta.url), 'utf8');

const CONSUME = scriptOf(NOW, readFileSync(new URL('./lua/meters/consume.lua', import.meta.url), 'utf8'));

const CONSUME_EXACT = scriptOf(NOW, readFileSync(new URL('./lua/meters/consume-exact.lua', import.meta.url), 'utf8'));

const CONSUME_BUCKETED = scriptOf(
  NOW,
  { SLOTS },
  readFileSync(new URL('./lua/meters/consume-bucketed.lua', import.meta.url), 'utf8'),
);

const DEBT = scriptOf(NOW, readFileSync(new URL('./lua/meters/debt.lua', import.meta.url), 'utf8'));

const COUNT = scriptOf(NOW, readFileSync(new URL('./lua/meters/count.lua', import.meta.url), 'utf8'));

const DELETE = scriptOf(`return redis.call('del', KEYS[1])`);

export class RedisMeters implements RateLimitStore {
  readonly #run: Run;
  readonly #keys: Keys;

  constructor(run: Run, keys: Keys) {
    this.#run = run;
    this.#keys = keys;
  }

  consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean = false,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    const args = [refillTime(amount, limit), refillTime(limit.burst, limit)];
    if (ahead) args.push('1');
    return this.#run(CONSUME, [this.#keys.meter(name)], args).then((reply) => {
      const [waitMs = 0, isAhead, debt = 0] = Array.isArray(reply) ? reply.map(Number) : [0, 0, Number(reply)];
      const result = isAhead === 1 ? { waitMs, isAhead: true } : { waitMs };
      return withUsage ? { ...result, ...tokenBucketUsage(limit, debt / 1000) } : result;
    });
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
