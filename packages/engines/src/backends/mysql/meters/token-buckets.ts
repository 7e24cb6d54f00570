/**
 * The generic cell rate algorithm. A limit is one row, whose `tat` is the time at which the bucket is full again. The
 * debt is the time until then, in microseconds. A reservation is allowed while the debt is at most one burst, so the
 * debt exceeds two bursts only if the server's clock was set back or the rate has been raised.
 */
import type { ConsumeResult, TokenBucket } from '../../../ports/backend.ts';
import { RACES_MAX } from '../../sql/quota-rows.ts';
import type { UnusedNames } from '../../sql/unused-names.ts';
import { tokenBucketUsage } from '../../support/bucketed-window.ts';
import { type Query, returnedId } from '../client.ts';
import { bytes, NOW } from '../expressions.ts';
import { RECENT_PAST, unusedRowsOf } from './unused-rows.ts';

const DEBT = `greatest(tat - ${NOW}, 0)`;

export class TokenBuckets {
  readonly #query: Query;
  readonly #table: string;
  readonly #unused: UnusedNames;

  constructor(query: Query, table: string) {
    this.#query = query;
    this.#table = table;
    this.#unused = unusedRowsOf(query, table, 'tat');
  }

  async consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean,
    withUsage: boolean,
  ): Promise<ConsumeResult> {
    const [table, key] = [this.#table, bytes(name)];
    const [cost, burst] = [(amount / limit.perSecond) * 1_000_000, (limit.burst / limit.perSecond) * 1_000_000];
    const debtMax = Math.ceil(burst);
    const report = (result: ConsumeResult, debt: number): ConsumeResult =>
      withUsage ? { ...result, ...tokenBucketUsage(limit, debt / 1000) } : result;
    const charge = `update ${table} set tat = ${NOW} + last_insert_id(${DEBT} + ?) where name = ? and ${DEBT} + ? <= ?`;
    for (let isCapped = false, races = 0; ;) {
      const { count, id } = await this.#query(charge, [Math.ceil(cost), key, ahead ? 0 : Math.floor(cost), debtMax]);
      if (count > 0) {
        const newDebt = Number(cost > 0 ? returnedId(id, table) : id);
        const waitMs = (newDebt - debtMax) / 1000;
        return report(ahead && waitMs > 0 ? { waitMs, isAhead: true } : { waitMs: 0 }, newDebt);
      }
      const debt = await this.#debtOf(key);
      if (debt === undefined) {
        await this.#query(`insert ignore into ${table} (name, tat) values (?, ${RECENT_PAST})`, [key]);
        this.#unused.addedNow(name);
        continue;
      }
      if (debt + Math.floor(cost) <= debtMax && races++ < RACES_MAX) continue;
      if (isCapped || debt <= 2 * debtMax) return report({ waitMs: Math.max(1, (debt + cost - burst) / 1000) }, debt);
      const capDebt = `update ${table} set tat = ${NOW} + ? where name = ? and tat > ${NOW} + ?`;
      await this.#query(capDebt, [debtMax, key, 2 * debtMax]);
      isCapped = true;
    }
  }

  async remaining(name: string, limit: TokenBucket): Promise<number> {
    return tokenBucketUsage(limit, ((await this.#debtOf(bytes(name))) ?? 0) / 1000).remaining;
  }

  async reset(name: string): Promise<void> {
    await this.#query(`update ${this.#table} set tat = ${RECENT_PAST} where name = ?`, [bytes(name)]);
  }

  async #debtOf(key: Buffer): Promise<number | undefined> {
    const [row] = (await this.#query(`select ${DEBT} as debt from ${this.#table} where name = ?`, [key])).rows;
    return row && Number(row['debt']);
  }
}
