/** The algorithm of `consumeInWindow` on one row per limit. Times are microseconds since the Unix epoch. */
import type { Quota } from '../../../ports/backend.ts';
import type { UnusedNames } from '../../sql/unused-names.ts';
import {
  type Bucket,
  CONFLICTS_MAX,
  consumeInWindow,
  isInFuture,
  SLOTS,
  tooManyConflicts,
  type WindowResult,
} from '../../support/bucketed-window.ts';
import type { Query } from '../client.ts';
import { TIME_AFTER } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { unusedRowsOf } from './unused-rows.ts';

const NOW = '(extract(epoch from clock_timestamp()) * 1e6)::bigint';

function statementsFor({ window }: Tables) {
  // A statement that has waited for the row's lock read the clock before the previous writer did.
  const now = 'greatest(excluded.times[1], w.times[cardinality(w.times)])';
  const live = `from unnest(w.times, w.amounts) as bucket (t, n) where t > ${now} - $4::bigint`;
  return {
    /** Returns no row if the amount does not fit. */
    consume: `insert into ${window} as w (name, times, amounts, until)
values ($1, array[${NOW}], array[$2::bigint], ${TIME_AFTER('($4::bigint / 1000)')})
on conflict (name) do update set until = excluded.until, (times, amounts) = (
  select array_agg(t order by t), array_agg(n order by t) from (
    select max(t) as t, sum(n)::bigint as n from (select t, n ${live} union all select ${now}, $2::bigint) as calls
    group by calls.t / greatest(1, $4::bigint / ${SLOTS})
  ) as merged
) where (select coalesce(sum(n), 0) ${live}) + $2::bigint <= $3::bigint
returning (select sum(n)::text from unnest(amounts) as n) as used, xmax = 0 as created`,
    read: `select array_to_string(times, ' ') as times, array_to_string(amounts, ' ') as amounts, ${NOW}::text as now
from ${window} where name = $1`,
    /** For a clock that was set back. */
    rewind: `update ${window} set times = array(select least(t, ${NOW}) from unnest(times) as t order by 1) where name = $1`,
    reset: `delete from ${window} where name = $1`,
  };
}

export class BucketedWindows {
  readonly #query: Query;
  readonly #sql: ReturnType<typeof statementsFor>;
  readonly #unused: UnusedNames;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#sql = statementsFor(tables);
    this.#unused = unusedRowsOf(query, tables.window, 'until');
  }

  async consume(name: string, amount: number, quota: Quota, again?: () => void): Promise<WindowResult> {
    const { max, windowMs } = quota;
    if (amount === 0) return this.#preview(name, 0, quota);
    for (let attempt = 0; attempt < CONFLICTS_MAX; attempt++) {
      again?.();
      const [row] = await this.#query(this.#sql.consume, [name, amount, max, Math.ceil(windowMs * 1000)]);
      if (row !== undefined) {
        if (row['created'] === true) this.#unused.addedNow(name);
        return { waitMs: 0, remaining: max - Number(row['used']), resetMs: windowMs };
      }
      const result = await this.#preview(name, amount, quota);
      // Otherwise a bucket has expired between the two statements.
      if (result.waitMs > 0) return result;
    }
    throw tooManyConflicts();
  }

  async reset(name: string): Promise<void> {
    await this.#query(this.#sql.reset, [name]);
  }

  /** Returns what `consume` would, without counting the amount. */
  async #preview(name: string, amount: number, quota: Quota): Promise<WindowResult> {
    const [row] = await this.#query(this.#sql.read, [name]);
    if (row === undefined) return consumeInWindow([], amount, quota, 0).result;
    const [times, amounts] = [String(row['times']).split(' '), String(row['amounts']).split(' ')];
    const buckets = times.map((time, i): Bucket => [Number(time) / 1000, Number(amounts[i])]);
    const now = Number(row['now']) / 1000;
    if (isInFuture(buckets, now)) await this.#query(this.#sql.rewind, [name]);
    return consumeInWindow(buckets, amount, quota, now).result;
  }
}
