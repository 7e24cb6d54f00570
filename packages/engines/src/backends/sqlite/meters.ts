/**
 * Rate limits. Each has a row in `quorate_meter`, whose `until` is the time at which it has its full capacity again. A
 * call that is refused only reads.
 *
 * - A token bucket needs nothing else: this is the generic cell rate algorithm.
 * - An exact window has a row in `quorate_quota` for each call, with a running total, so that no call sums the window.
 * - A bucketed window keeps its buckets in `state`.
 */
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import {
  type Bucket,
  consumeInWindow,
  isInFuture,
  tokenBucketUsage,
  type WindowResult,
} from '../support/bucketed-window.ts';
import type { Database } from './access/database.ts';
import type { Sql } from './driver/connection.ts';

/** Each new limit deletes up to this many unused ones. */
const SWEEP_MAX = 8;
/** The precision of a time since the Unix epoch as a double. A burst must fit into itself despite that. */
const ROUNDING_MS = 0.001;

type Kind = 'rate' | 'exact' | 'bucketed';

interface Meter {
  readonly until: number;
  readonly state: string | null;
}

interface Call {
  readonly total: number;
  readonly amount: number;
  readonly at: number;
}

const meterOf = (sql: Sql, name: string, kind: Kind): Meter | undefined =>
  sql.get<Meter>('select until, state from quorate_meter where name = ? and kind = ?', name, kind);

function remove(sql: Sql, name: string, kind: Kind): void {
  sql.run('delete from quorate_meter where name = ? and kind = ?', name, kind);
  if (kind === 'exact') sql.run('delete from quorate_quota where name = ?', name);
}

function store(sql: Sql, name: string, kind: Kind, until: number, state: string | null = null): void {
  if (
    sql.run('update quorate_meter set until = ?, state = ? where name = ? and kind = ?', until, state, name, kind) > 0
  )
    return;
  const text = `select name, kind from quorate_meter where until < ? limit ${SWEEP_MAX}`;
  for (const unused of sql.all<{ name: string; kind: Kind }>(text, sql.now)) remove(sql, unused.name, unused.kind);
  sql.run('insert into quorate_meter values (?, ?, ?, ?)', name, kind, until, state);
}

function consumeTokens(sql: Sql, name: string, amount: number, limit: TokenBucket, ahead: boolean): WindowResult {
  const { now } = sql;
  const [costMs, burstMs] = [(amount / limit.perSecond) * 1000, (limit.burst / limit.perSecond) * 1000];
  let debtMs = Math.max(0, (meterOf(sql, name, 'rate')?.until ?? now) - now);
  // Reservations lead to a debt of at most two bursts. More means that the clock was set back.
  if (debtMs > 2 * burstMs + ROUNDING_MS) {
    debtMs = burstMs;
    store(sql, name, 'rate', now + debtMs);
  }
  const waitMs = debtMs + costMs - burstMs;
  const fits = waitMs < ROUNDING_MS;
  if (amount === 0 || !(fits || (ahead && debtMs < burstMs + ROUNDING_MS)))
    return { waitMs: Math.max(1, waitMs), ...tokenBucketUsage(limit, debtMs) };
  store(sql, name, 'rate', now + debtMs + costMs);
  return { ...(fits ? { waitMs: 0 } : { waitMs, isAhead: true }), ...tokenBucketUsage(limit, debtMs + costMs) };
}

function consumeExactly(sql: Sql, name: string, amount: number, { max, windowMs }: Quota): WindowResult {
  const { now } = sql;
  const last = sql.get<Call>('select * from quorate_quota where name = ? order by total desc limit 1', name);
  if (last !== undefined && last.at > now)
    sql.run('update quorate_quota set at = ? where name = ? and at > ?', now, name, now);
  const firstWith = (condition: string, bound: number): Call | undefined =>
    sql.get<Call>(`select * from quorate_quota where name = ? and ${condition} order by total limit 1`, name, bound);
  const first = firstWith('at > ?', now - windowMs);
  const total = last?.total ?? 0;
  /** The running total of the calls that no longer count. */
  const expired = first === undefined ? total : first.total - first.amount;
  const remaining = max - (total - expired);
  const leftMs = (call: Call | undefined): number => Math.max(0, Math.min(call?.at ?? 0, now) + windowMs - now);
  if (amount === 0 || amount > remaining) {
    const freedBy = firstWith('total >= ?', expired + amount - remaining);
    return { waitMs: Math.max(1, leftMs(freedBy)), remaining, resetMs: leftMs(last) };
  }
  store(sql, name, 'exact', now + windowMs);
  sql.run('delete from quorate_quota where name = ? and total <= ?', name, expired);
  sql.run('insert into quorate_quota values (?, ?, ?, ?)', name, total + amount, amount, now);
  return { waitMs: 0, remaining: remaining - amount, resetMs: windowMs };
}

function consumeBucketed(sql: Sql, name: string, amount: number, quota: Quota): WindowResult {
  const { now } = sql;
  const stored: readonly Bucket[] = JSON.parse(meterOf(sql, name, 'bucketed')?.state ?? '[]');
  const { buckets, result } = consumeInWindow(stored, amount, quota, now);
  if ((amount > 0 && result.waitMs === 0) || isInFuture(stored, now))
    store(sql, name, 'bucketed', now + result.resetMs, JSON.stringify(buckets));
  return result;
}

const reported = ({ remaining, resetMs, ...result }: WindowResult, withUsage = false): ConsumeResult =>
  withUsage ? { ...result, remaining, resetMs } : result;

export const sqliteMeters = (database: Database): RateLimitStore => ({
  consume: (name, amount, limit, ahead = false, withUsage) =>
    database.run((sql) => reported(consumeTokens(sql, name, amount, limit, ahead), withUsage)),
  consumeWithin: (name, amount, quota, _again, withUsage) =>
    database.run((sql) => reported(consumeExactly(sql, name, amount, quota), withUsage)),
  consumeBucketed: (name, amount, quota) => database.run((sql) => consumeBucketed(sql, name, amount, quota)),
  left: (name, limit) =>
    database.run(
      (sql) =>
        ('perSecond' in limit ? consumeTokens(sql, name, 0, limit, false) : consumeExactly(sql, name, 0, limit))
          .remaining,
    ),
  reset: (name) =>
    database.write((sql) => {
      remove(sql, name, 'rate');
      remove(sql, name, 'exact');
    }),
  resetBucketed: (name) => database.write((sql) => remove(sql, name, 'bucketed')),
});
