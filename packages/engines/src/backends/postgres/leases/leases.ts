/**
 * Leases in a table. What looks needless is not:
 * - a name is inserted once and then only updated: an upsert of a refused waiter would lock the row and stop the
 *   holder's renewal;
 * - `skip locked`: a take never waits behind a transaction that is guarded, with a connection of the pool and a time
 *   that goes stale;
 * - `for update`, which the guard's `for key share` keeps out, while renewals and releases, which change no key, pass;
 * - `clock_timestamp()`, since `now()` stands still within a transaction.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../../ports/backend.ts';
import { type EngineError, leaseLost, messageOf, ROLL_BACK } from '../../../runtime/errors/engine-error.ts';
import { obstacleOf, takesMaxOn } from '../../sql/pool.ts';
import { LOOK_AT, UNUSED_MS, UnusedNames } from '../../sql/unused-names.ts';
import { codeOf, isInTransaction, type PostgresClient, type Query, queryWithin } from '../client.ts';
import { beginning, END, GROWN, LEFT } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { type PostgresLine, standing } from './wait-queue.ts';

/** The row whose token is the floor: longer than any name that one can have. It has no owner, and so is never shown. */
const FLOOR = `repeat('floor ', 101)`;

/** More names than that are forgotten. */
const KNOWN_MAX = 10_000;

/** Leases stored as rows of a PostgreSQL table. */
export class PostgresLeases implements LeaseStore {
  readonly maxConcurrentAcquires: number;
  readonly #query: Query;
  /** Names that this process had last, as far as it knows: they have a row, and most often nobody else wants them. */
  readonly #known = new LruMap<true>(KNOWN_MAX);
  readonly #takeKnown: string;
  readonly #acquire: string;
  readonly #takeInLine: string;
  readonly #renew: string;
  readonly #release: string;
  readonly #guard: string;
  readonly #held: string;
  readonly #unused: UnusedNames;
  readonly #line: PostgresLine | undefined;
  readonly #client: PostgresClient | undefined;
  #hasWarned = false;
  readonly released?: NonNullable<LeaseStore['released']>;
  readonly hadWaiters?: NonNullable<LeaseStore['hadWaiters']>;

  constructor(query: Query, tables: Tables, line?: PostgresLine, client?: PostgresClient) {
    const { lease: table, forgetful } = tables;
    this.#query = query;
    this.#client = client;
    this.maxConcurrentAcquires = takesMaxOn(client);
    this.#line = line;
    if (line !== undefined) {
      this.released = (_name, signal, attempt) => line.released(attempt!, signal);
      // Who waits has it already.
      this.hadWaiters = () => false;
    }
    // An attempt that has the lease already lost the answer: it gets the same token.
    const acquire = (also: string): string => `with free as (
  select name from ${table} where name = $1 and (until < clock_timestamp() or owner = $2) for update skip locked
), taken as (
  update ${table} l set owner = $2, until = ${END('$3')},
    token = case when l.owner = $2 and l.until >= clock_timestamp() then l.token else ${GROWN('l.token')} end
  from free where l.name = free.name returning l.token
), born as (
  insert into ${table} (name, owner, token, until)
  select $1, $2, ${GROWN(`coalesce((select token from ${table} where name = ${FLOOR}), 0)`)}, ${END('$3')}
  where not exists (select from ${table} where name = $1) on conflict (name) do nothing returning token
)${also}
select token::text as token, null::float8 as wait, null as holder, false as is_new from taken
union all select token::text, null, null, true from born
union all
select null, ${LEFT('until')}, token::text, false
from ${table} where name = $1 and not exists (select from taken)`;
    this.#acquire = acquire('');
    this.#takeInLine = acquire(standing(tables));
    // The same for a free name that has a row: half as long for the server, which spends most of it on the plan.
    this.#takeKnown = `update ${table} set owner = $2, until = ${END('$3')}, token = ${GROWN('token')}
where name = (select name from ${table} where name = $1 and until < clock_timestamp() for update skip locked) returning token::text as token`;
    this.#renew = `update ${table} set until = ${END('$3')}
where name = $1 and token = $2::bigint and owner is not null and until > clock_timestamp() returning 1 as done`;
    // Nobody has to wait for the disk: whoever takes it next does, and should the server forget this before, the lease
    // ends by itself.
    this.#release = `update ${table} set until = '-infinity', owner = null where name = $1 and owner = $2
returning ${forgetful} as done`;
    // A token is the time at which it was given.
    this.#held = `select name, token::text as token, token / 1000.0 as since,
  extract(epoch from until - clock_timestamp())::float8 * 1000 as left_ms
from ${table} where owner is not null and until > clock_timestamp()`;
    // All in one step: who does not find a name any more finds the floor raised.
    const tokenAt = `(extract(epoch from ${END('-$3')}) * 1e6)::bigint`;
    const remove = `with looked as materialized (
  select name from ${table} where name > $1 order by name limit $2::int
), floor as (
  insert into ${table} as l (name, token) values (${FLOOR}, ${tokenAt}) on conflict (name) do update set token = greatest(l.token, excluded.token)
  returning ${forgetful}
), due as (
  select name from ${table} where name in (select name from looked) and name <> ${FLOOR} and token < ${tokenAt}
    and until < ${END('-$3')} for update skip locked
), gone as (delete from ${table} where name in (select name from due))
select max(name) as last from looked having count(*) = $2::int`;
    this.#unused = new UnusedNames(async (after) => {
      const [row] = await query(remove, [after, LOOK_AT, UNUSED_MS]);
      await line?.tidy();
      return row?.['last'] as string | undefined;
    });
    this.#guard = `select 1 as held from ${table} where name = $1 and token = $2::bigint and owner is not null for key share`;
  }

  get unavailableReason(): string | undefined {
    return this.#client && obstacleOf(this.#client);
  }

  async acquire(request: AcquireRequest): Promise<AcquireResult> {
    const { name, attempt, ttlMs } = request;
    const isFree = this.#known.peek(name) === true && this.#line?.isContested(name) !== true;
    let [row] = isFree ? await this.#query(this.#takeKnown, [name, attempt, ttlMs]) : [];
    let willNotify = false;
    const line = request.waits ? this.#line : undefined;
    if (row === undefined && line !== undefined) ({ row, willNotify } = await line.acquire(request, this.#takeInLine));
    else row ??= (await this.#query(this.#acquire, [name, attempt, ttlMs]))[0];
    const { token, wait, holder } = row ?? {};
    if (typeof token !== 'string') {
      this.#known.delete(name);
      // No row: another was the first ever to want this name, at the same moment.
      const retryAfterMs = Math.min(Number(wait ?? 0), line?.pauseMaxMs ?? Number.POSITIVE_INFINITY);
      return { kind: 'busy', retryAfterMs, holder: BigInt((holder as string | undefined) ?? 0), willNotify };
    }
    if (row?.['is_new'] === true) this.#unused.added(name);
    // A copy, for a name that was cut out of a large text would keep all of that.
    if (this.#known.get(name) === undefined) this.#known.set(Buffer.from(name).toString(), true);
    this.#warnWithinTransaction(name);
    return { kind: 'taken', token: BigInt(token) };
  }

  /** Not refused: tests run so, in a transaction that is rolled back. */
  #warnWithinTransaction(name: string): void {
    if (this.#hasWarned || this.#client === undefined || !isInTransaction(this.#client)) return;
    this.#hasWarned = true;
    const message = `${name} was acquired inside an application transaction, on the only connection of postgres(): a rollback releases it without notifying the holder. Pass a pool or a dedicated connection to postgres()`;
    process.emitWarning(message, { code: 'QUORATE_POOL' });
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    return (await this.#query(this.#renew, [name, String(token), ttlMs])).length > 0;
  }

  async release(name: string, attempt: string): Promise<boolean> {
    const isDone =
      this.#line === undefined
        ? (await this.#query(this.#release, [name, attempt])).length > 0
        : await this.#line.release(name, attempt);
    await this.#unused.tidy();
    return isDone;
  }

  async holder(name: string): Promise<bigint | undefined> {
    const [row] = await this.#query(`${this.#held} and name = $1`, [name]);
    return row && BigInt(row['token'] as string);
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const [begins, bounds] = beginning('name', prefix);
    const rows = await this.#query(`${this.#held} and ${begins} order by name`, bounds);
    return rows.map((row) => ({
      name: row['name'] as string,
      token: BigInt(row['token'] as string),
      since: Math.floor(Number(row['since'])),
      leftMs: Number(row['left_ms']),
    }));
  }

  /**
   * Fences a transaction. Rejects if the lease has been released (its `owner` is null) or has a new holder. An expired
   * lease passes as long as no other process has acquired it.
   */
  async guard(tx: PostgresClient, fence: Fence): Promise<void> {
    const lost = (cause?: unknown): EngineError =>
      leaseLost(
        fence,
        `${ROLL_BACK} (a repeatable read or serializable transaction must begin after the lock is acquired)`,
        cause,
      );
    let rows: readonly unknown[];
    try {
      rows = await queryWithin(tx)(this.#guard, [fence.name, String(fence.token)]);
    } catch (error) {
      const { cause } = error as Error;
      const isOfOthers = Object(cause).file === 'predicate.c' || messageOf(cause).includes('read/write dependencies');
      // Under `repeatable read` and above: somebody has taken it since the transaction's snapshot. Not so when
      // `serializable` finds a conflict among other rows.
      throw codeOf(cause) === '40001' && !isOfOthers ? lost(error) : error;
    }
    if (rows.length === 0) throw lost();
  }
}
