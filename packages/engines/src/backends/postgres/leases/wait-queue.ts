/**
 * A wait queue for leases, in a table. A release hands the lease to the first waiter and notifies only that one. If
 * nobody waits, it sends no notification, because `notify` serialises the commits of the whole database.
 *
 * A handover takes three statements: the waiter enqueues itself, the holder passes the lease on for `HANDOVER_MS`, and
 * the waiter accepts it for its full TTL. The last step keeps a dead waiter from blocking the lock for long.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest } from '../../../ports/backend.ts';
import { Awaited } from '../../support/leases/contended-leases.ts';
import { HANDOVER_MS, type ReleaseSubscription } from '../../support/leases/release-subscription.ts';
import type { Query, Row } from '../client.ts';
import { isNull } from '../driver/rows.ts';
import { MS_UNTIL, NEXT_VERSION, TIME_AFTER } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { acquireStatement } from './statements.ts';
import type { Listener } from './subscriber.ts';

const WAITERS_MAX = 10_000;

const statementsFor = (tables: Tables) => {
  const { lease, waiting, asyncCommit } = tables;
  return {
    // Acquires the lease if it is free. Otherwise it enqueues the caller, or renews the caller's existing queue entry.
    acquireOrEnqueue: acquireStatement(
      tables,
      `, standing as (
  insert into ${waiting} (name, attempt, channel, until) select $1, $2, $4, ${TIME_AFTER('$3')}
  where not exists (select from taken) and not exists (select from born)
  on conflict (name, attempt) do update set until = excluded.until
), leaving as (delete from ${waiting} where name = $1 and attempt = $2 and exists (select from taken))`,
    ),
    // Enqueues the caller without trying to acquire the lease, at a third of the cost of `acquireOrEnqueue`. If no
    // other owner holds the lease, it does nothing and returns no row.
    enqueue: `with held as (
  select until, token from ${lease} where name = $1 and owner <> $2 and until > clock_timestamp()
), standing as (
  insert into ${waiting} (name, attempt, channel, until) select $1, $2, $4, ${TIME_AFTER('$3')} from held
  on conflict (name, attempt) do update set until = excluded.until
)
select ${MS_UNTIL('until')} as wait, token::text as holder,
  exists (select from ${waiting} where name = $1 and attempt <> $2 and until > clock_timestamp()) as behind from held`,
    // Reads the lease's holder for a queued waiter, without writing. The column `lasts` is false if the waiter's queue
    // entry has less than half of its TTL left, and null if the entry is gone.
    poll: `select ${MS_UNTIL('until')} as wait, token::text as holder,
  (select until > ${TIME_AFTER('$3 / 2')} from ${waiting} where name = $1 and attempt = $2) as lasts
from ${lease} where name = $1 and owner <> $2 and until > clock_timestamp()`,
    accept: `update ${lease} set until = ${TIME_AFTER('$3')}
where name = $1 and owner = $2 and until > clock_timestamp() returning token::text as token`,
    release: `update ${lease} set until = '-infinity', owner = null where name = $1 and owner = $2
returning ${asyncCommit}, exists (select from ${waiting} where name = $1) as awaited`,
    // Releases the lease and passes it to the first waiter. A transaction that the lease guards may have locked the
    // lease's row. The CTE `free` is then empty, and the lease is released but not handed over.
    handOver: `with free as (
  select from ${lease} where name = $1 and (owner = $2 or until < clock_timestamp()) for update skip locked
), next as (
  delete from ${waiting} where name = $1 and attempt = (
    select attempt from ${waiting} where name = $1 and attempt <> $2 and until > clock_timestamp() and exists (select from free)
    order by since limit 1 for update skip locked) returning attempt, channel
)
update ${lease} set owner = (select attempt from next), until = coalesce((select ${TIME_AFTER('$3')} from next), '-infinity'),
  token = case when exists (select from next) then ${NEXT_VERSION('token')} else token end
where name = $1 and (owner = $2 or exists (select from next))
returning owner is not null as passed, ${asyncCommit}, (select pg_notify(channel, attempt)::text from next)`,
    leave: `delete from ${waiting} where name = $1 and attempt = $2 returning 1`,
    removeExpired: `delete from ${waiting} where (name, attempt) in (
  select name, attempt from ${waiting} where until < clock_timestamp() for update skip locked)`,
  };
};

export interface QueueResult {
  /** A row with the columns that `acquireStatement` returns. */
  readonly row: Row | undefined;
  /** Whether the waiter is certain to be notified when it gets the lease, so that it need not poll. */
  readonly willNotify: boolean;
}

export class WaitQueue {
  readonly subscription: ReleaseSubscription;
  readonly #channel: string;
  readonly #query: Query;
  readonly #sql: ReturnType<typeof statementsFor>;
  /**
   * The names of the leases that are probably contended. A lease is included if another owner held it when this process
   * last called `acquire`, or if it had a waiter when this process last called `release`.
   */
  readonly #contended = new Awaited();
  /** This process's waiters by attempt. A `notified` one has been handed the lease and has not accepted it yet. */
  readonly #waiters = new LruMap<'queued' | 'notified'>(WAITERS_MAX);

  constructor(query: Query, tables: Tables, { subscription, channel }: Listener) {
    this.subscription = subscription;
    this.#channel = channel;
    this.#query = query;
    this.#sql = statementsFor(tables);
  }

  isContended(name: string): boolean {
    return this.#contended.has(name);
  }

  isQueued(attempt: string): boolean {
    return this.#waiters.peek(attempt) !== undefined;
  }

  async *released(attempt: string, signal: AbortSignal): AsyncGenerator<void, void> {
    for await (const _ of this.subscription.of(attempt, signal)) {
      this.#waiters.set(attempt, 'notified');
      yield;
    }
  }

  /**
   * Acquires the lease, or else enqueues the caller. If the caller is already queued or the lease is known to be
   * contended, it first tries a cheaper statement than `acquireOrEnqueue`.
   */
  async acquire({ name, attempt, ttlMs }: AcquireRequest): Promise<QueueResult> {
    const params = [name, attempt, ttlMs];
    const state = this.#waiters.peek(attempt);
    const { isLive } = this.subscription;
    if (state === 'notified') {
      this.#waiters.set(attempt, 'queued');
      const [row] = await this.#query(this.#sql.accept, params);
      if (row !== undefined) {
        this.#waiters.delete(attempt);
        return { row, willNotify: false };
      }
    } else if (state === 'queued') {
      const [row] = await this.#query(this.#sql.poll, params);
      if (row?.['lasts'] === true) return { row, willNotify: isLive };
      if (row !== undefined && isNull(row['lasts'])) this.subscription.missed();
    } else if (this.#contended.has(name)) {
      const [row] = await this.#query(this.#sql.enqueue, [...params, this.#channel]);
      if (row !== undefined) {
        this.#noteQueued(attempt);
        // A concurrent release may miss this waiter. If an earlier waiter is queued (`behind`), that one gets the
        // lease, and its release will find this waiter. Only then is a notification certain.
        return { row, willNotify: isLive && row['behind'] === true };
      }
    }
    const [row] = await this.#query(this.#sql.acquireOrEnqueue, [...params, this.#channel]);
    if (typeof row?.['token'] === 'string') this.#waiters.delete(attempt);
    else {
      this.#noteQueued(attempt);
      this.#contended.set(name, true);
    }
    // A concurrent release may have missed this waiter, so it has to poll once more.
    return { row, willNotify: false };
  }

  /**
   * Marks a waiter as `queued`, unless it is already `notified`. The notification of a handover can arrive before the
   * response to the statement that enqueued the waiter.
   */
  #noteQueued(attempt: string): void {
    if (!this.isQueued(attempt)) this.#waiters.set(attempt, 'queued');
  }

  /**
   * Releases the lease if the caller holds it, and removes the caller from the wait queue if it is waiting.
   *
   * @param pause If set, the lease stays free until the promise from `pause` settles, and is handed over only then.
   */
  release(name: string, attempt: string, pause?: () => Promise<void>): Promise<boolean> {
    const wasQueued = this.#waiters.delete(attempt);
    // Unless a waiter is expected, this tries the `release` statement first, because it is cheaper to plan than
    // `handOver`.
    if (this.#contended.has(name) && pause === undefined) return this.#handOver(name, attempt, wasQueued);
    return this.#query(this.#sql.release, [name, attempt]).then(([released]) => {
      if (released?.['awaited'] !== false) return this.#handOver(name, attempt, wasQueued, released, pause);
      this.#contended.set(name, false);
      return true;
    });
  }

  /** @param released The row of the `release` statement, if that has released the lease. */
  async #handOver(
    name: string,
    attempt: string,
    wasQueued: boolean,
    released?: Row,
    pause?: () => Promise<void>,
  ): Promise<boolean> {
    if (released !== undefined) await pause?.();
    const [handed] = await this.#query(this.#sql.handOver, [name, attempt, HANDOVER_MS]);
    this.#contended.set(name, handed?.['passed'] === true || released !== undefined);
    const isReleased = released !== undefined || handed !== undefined;
    // `handOver` also passes on another holder's expired lease. So `isReleased` can be true for a caller that was only
    // waiting, and such a caller must still leave the queue.
    if (isReleased && !wasQueued) return true;
    return (await this.#query(this.#sql.leave, [name, attempt])).length > 0 || isReleased;
  }

  /** Deletes the queue positions of waiters that have died. */
  async removeExpired(): Promise<void> {
    await this.#query(this.#sql.removeExpired, []);
  }
}
