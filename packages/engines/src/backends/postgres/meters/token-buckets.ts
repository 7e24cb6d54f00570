/**
 * The generic cell rate algorithm. A limit is one row, whose `tat` is the time at which the bucket is full again. The
 * debt is the time until then. A reservation is allowed while the debt is at most one burst, so the debt exceeds two
 * bursts only if the server's clock was set back.
 */
import type { ConsumeResult, TokenBucket } from '../../../ports/backend.ts';
import type { UnusedNames } from '../../sql/unused-names.ts';
import { tokenBucketUsage } from '../../support/bucketed-window.ts';
import type { Query } from '../client.ts';
import { TIME_AFTER } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { msUntil, RECENT_PAST, unusedRowsOf } from './unused-rows.ts';

/** Times are stored in whole microseconds. A cost that is rounded up must still fit into a burst of the same size. */
const ROUNDING_MS = 0.001;

function statementsFor({ meter, asyncCommit }: Tables) {
  const charged = `greatest(tat, clock_timestamp()) + $2::float8 * interval '1 millisecond'`;
  const wait = `${msUntil(`(${charged})`)} - $3::float8`;
  const take = `update ${meter} set tat = ${charged} where name = $1 and tat < ${TIME_AFTER('$3')} returning ${asyncCommit} as taken`;
  return {
    /** The common case, in a statement that is cheap to plan. It changes nothing if the call is not allowed. */
    take,
    takeWithDebt: `${take}, ${msUntil('tat')} as debt`,
    consume: `with charged as (
  update ${meter} set tat = ${charged} where name = $1 and ${wait} < ${ROUNDING_MS} + case when $4::boolean then $2::float8 else 0 end returning tat, ${asyncCommit}
), created as (
  insert into ${meter} (name, tat) select $1, clock_timestamp() + $2::float8 * interval '1 millisecond'
  where not exists (select from ${meter} where name = $1) on conflict (name) do nothing returning ${asyncCommit}
)
select true as charged, false as created, ${msUntil('tat')} as debt from charged
union all select true, true, $2::float8 from created
union all select false, false, ${msUntil('greatest(tat, clock_timestamp())')} from ${meter} where name = $1 and not exists (select from charged)`,
    capDebt: `update ${meter} set tat = ${TIME_AFTER('$2')} where name = $1 and tat > ${TIME_AFTER('2 * $2')}`,
    debt: `select ${msUntil('greatest(tat, clock_timestamp())')} as debt from ${meter} where name = $1`,
    reset: `update ${meter} set tat = ${RECENT_PAST} where name = $1`,
  };
}

/** Adds the usage to a result, if the caller wants it. */
type Report = (result: ConsumeResult, debtMs: number) => ConsumeResult;

export class TokenBuckets {
  readonly #query: Query;
  readonly #sql: ReturnType<typeof statementsFor>;
  readonly #unused: UnusedNames;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#sql = statementsFor(tables);
    this.#unused = unusedRowsOf(query, tables.meter, 'tat');
  }

  consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean,
    withUsage: boolean,
  ): Promise<ConsumeResult> {
    const [costMs, burstMs] = [(amount / limit.perSecond) * 1000, (limit.burst / limit.perSecond) * 1000];
    const report: Report = (result, debtMs) => (withUsage ? { ...result, ...tokenBucketUsage(limit, debtMs) } : result);
    // A caller that reserves has just been denied.
    if (ahead) return this.#charge(name, costMs, burstMs, true, report);
    const take = withUsage ? this.#sql.takeWithDebt : this.#sql.take;
    return this.#query(take, [name, costMs, burstMs - costMs + ROUNDING_MS]).then(([row]) =>
      row === undefined
        ? this.#charge(name, costMs, burstMs, false, report)
        : report({ waitMs: 0 }, Number(row['debt'])),
    );
  }

  /** Handles every case: a new row, a denial and a reservation. */
  async #charge(name: string, costMs: number, burstMs: number, ahead: boolean, report: Report): Promise<ConsumeResult> {
    const attempt = async (): Promise<{ isCharged: boolean; debtMs: number } | undefined> => {
      const [row] = await this.#query(this.#sql.consume, [name, costMs, burstMs, ahead]);
      if (row?.['created'] === true) this.#unused.addedNow(name);
      return row && { isCharged: row['charged'] === true, debtMs: Number(row['debt']) };
    };
    // There is no result if another process has created the row concurrently.
    let outcome = (await attempt()) ?? (await attempt());
    if (outcome?.isCharged === false && outcome.debtMs > 2 * burstMs + 1) {
      await this.#query(this.#sql.capDebt, [name, burstMs]);
      outcome = await attempt();
    }
    if (outcome === undefined) return { waitMs: 1 };
    const { isCharged, debtMs } = outcome;
    if (!isCharged) return report({ waitMs: Math.max(1, debtMs + costMs - burstMs) }, debtMs);
    return report(ahead && debtMs > burstMs ? { waitMs: debtMs - burstMs, isAhead: true } : { waitMs: 0 }, debtMs);
  }

  async remaining(name: string, limit: TokenBucket): Promise<number> {
    const [row] = await this.#query(this.#sql.debt, [name]);
    return tokenBucketUsage(limit, Number(row?.['debt'] ?? 0)).remaining;
  }

  async reset(name: string): Promise<void> {
    await this.#query(this.#sql.reset, [name]);
  }
}
