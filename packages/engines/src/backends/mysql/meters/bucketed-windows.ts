/**
 * `consumeInWindow` on one row per limit: read the row, decide here, and write it if that decision still holds. The
 * newest bucket has columns of its own, so that calls within one slot only increment it and do not conflict.
 * `opened_at`, the time of its first call, serves as the row's version. Columns hold microseconds since the Unix epoch.
 */
import type { Quota } from '../../../ports/backend.ts';
import type { UnusedNames } from '../../sql/unused-names.ts';
import {
  type Bucket,
  CONFLICTS_MAX,
  consumeInWindow,
  isInFuture,
  tooManyConflicts,
  type WindowResult,
} from '../../support/bucketed-window.ts';
import type { Query, Row } from '../client.ts';
import { bytes, microseconds, NOW } from '../expressions.ts';
import { unusedRowsOf } from './unused-rows.ts';

/** A stored time that is further ahead shows that the server's clock was set back. */
const STATEMENT_MAX_MS = 5000;

export class BucketedWindows {
  readonly #query: Query;
  readonly #table: string;
  readonly #unused: UnusedNames;

  constructor(query: Query, table: string) {
    this.#query = query;
    this.#table = table;
    this.#unused = unusedRowsOf(query, table, 'until');
  }

  async consume(name: string, amount: number, quota: Quota, again?: () => void): Promise<WindowResult> {
    // The join returns the time even if there is no row.
    const read = `select ${NOW} as now, older, opened_at, last_at, last_amount from (select 1) one left join ${this.#table} on name = ?`;
    for (let attempt = 0; attempt < CONFLICTS_MAX; attempt++) {
      again?.();
      const row = (await this.#query(read, [bytes(name)])).rows[0]!;
      const stored = bucketsOf(row);
      const now = timeOf(row, stored);
      const { buckets, result } = consumeInWindow(stored, amount, quota, now);
      const isGranted = amount > 0 && result.waitMs === 0;
      if (!isGranted && !isInFuture(stored, now)) return result;
      const isIncrement = !isInFuture(stored, now) && buckets.at(-1)![1] > amount;
      const isWritten = isIncrement
        ? await this.#increment(name, row, amount, result.remaining, quota)
        : await this.#replace(name, row, buckets, quota);
      if (isWritten) return result;
    }
    throw tooManyConflicts();
  }

  async reset(name: string): Promise<void> {
    await this.#query(`delete from ${this.#table} where name = ?`, [bytes(name)]);
  }

  /** Succeeds if others have added no more than `spare` to the same bucket in the meantime. */
  async #increment(name: string, row: Row, amount: number, spare: number, { windowMs }: Quota): Promise<boolean> {
    const increment = `update ${this.#table} set last_amount = last_amount + ?, last_at = greatest(last_at, ?), until = ${NOW} + ?
where name = ? and opened_at = ? and last_amount <= ?`;
    const condition = [bytes(name), Number(row['opened_at']), Number(row['last_amount']) + spare];
    return (await this.#query(increment, [amount, Number(row['now']), microseconds(windowMs), ...condition])).count > 0;
  }

  /** Succeeds if the row is unchanged. */
  async #replace(name: string, row: Row, buckets: readonly Bucket[], { windowMs }: Quota): Promise<boolean> {
    const [lastAt, lastAmount] = buckets.at(-1)!;
    const at = Math.round(lastAt * 1000);
    const set = `set older = ?, opened_at = ?, last_at = ?, last_amount = ?, until = ${NOW} + ?, name = ?`;
    const values = [JSON.stringify(buckets.slice(0, -1)), at, at, lastAmount, microseconds(windowMs), bytes(name)];
    if (row['opened_at'] === null) {
      const { count } = await this.#query(`insert ignore into ${this.#table} ${set}`, values);
      if (count > 0) this.#unused.addedNow(name);
      return count > 0;
    }
    const replace = `update ${this.#table} ${set} where name = ? and opened_at = ? and last_amount = ?`;
    const condition = [bytes(name), Number(row['opened_at']), Number(row['last_amount'])];
    return (await this.#query(replace, [...values, ...condition])).count > 0;
  }
}

function bucketsOf(row: Row): Bucket[] {
  if (row['opened_at'] === null) return [];
  const older = JSON.parse(Buffer.from(row['older'] as Uint8Array).toString()) as Bucket[];
  return [...older, [Number(row['last_at']) / 1000, Number(row['last_amount'])]];
}

/** A statement reads the clock before the row, so the last call may be slightly newer without the clock going back. */
function timeOf(row: Row, stored: readonly Bucket[]): number {
  const [now, lastAt] = [Number(row['now']) / 1000, stored.at(-1)?.[0] ?? 0];
  return lastAt > now && lastAt - now < STATEMENT_MAX_MS ? lastAt : now;
}
