import type { ConsumeResult, PoolLimits, Quota, RateLimitStore, TokenBucket } from '../../../ports/backend.ts';
import type { WindowResult } from '../../support/bucketed-window.ts';
import type { Query } from '../client.ts';
import type { Tables } from '../schema.ts';
import { BucketedWindows } from './bucketed-windows.ts';
import { ExactWindows } from './exact-windows.ts';
import { TokenBuckets } from './token-buckets.ts';

/** Rate limits on PostgreSQL. Each algorithm has its own table. */
export class PostgresMeters implements RateLimitStore {
  readonly pool: PoolLimits | undefined;
  readonly #tokenBuckets: TokenBuckets;
  readonly #exactWindows: ExactWindows;
  readonly #bucketedWindows: BucketedWindows;

  /** @param random Returns a number from 0 to 1. */
  constructor(query: Query, tables: Tables, random: () => number, pool?: PoolLimits) {
    this.pool = pool;
    this.#tokenBuckets = new TokenBuckets(query, tables);
    this.#exactWindows = new ExactWindows(query, tables, random);
    this.#bucketedWindows = new BucketedWindows(query, tables);
  }

  consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean = false,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    return this.#tokenBuckets.consume(name, amount, limit, ahead, withUsage);
  }

  consumeWithin(
    name: string,
    amount: number,
    quota: Quota,
    again?: () => void,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    return this.#exactWindows.consume(name, amount, quota, again, withUsage);
  }

  consumeBucketed(name: string, amount: number, quota: Quota, again?: () => void): Promise<WindowResult> {
    return this.#bucketedWindows.consume(name, amount, quota, again);
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    if ('perSecond' in limit) return this.#tokenBuckets.remaining(name, limit);
    return (await this.#exactWindows.usage(name, limit)).remaining;
  }

  async reset(name: string): Promise<void> {
    await this.#tokenBuckets.reset(name);
    await this.#exactWindows.reset(name);
  }

  resetBucketed(name: string): Promise<void> {
    return this.#bucketedWindows.reset(name);
  }
}
