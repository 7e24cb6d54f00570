/** Makes, renews and ends the claims of jobs. `exchange.ts` has the statements. */
import { LruMap } from '@quorate/patterns/resilience';
import type {
  ClaimedQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueExchange,
  QueueExtension,
  QueuePin,
  QueueSettlement,
} from '../../../ports/queue-store.ts';
import { endingsTextOf } from '../../support/queues/ending-lines.ts';
import { CLAIM_MAX } from '../../support/queues/queue-limits.ts';
import type { Query, Row } from '../client.ts';
import type { BatchQuery } from '../driver/automatic-prepares.ts';
import { isNull } from '../driver/rows.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { BATCH_MIN } from './batches.ts';
import { claimedIn, claimedJobsRead, countIn, fieldsIn, summaryIn, withWaits } from './claimed-jobs.ts';
import { type ListsRow, listsIn } from './claimed-lists.ts';
import { dependsOn, ENDINGS, ExchangeStatements } from './exchange.ts';
import type { Floors, ScanFloors } from './floors.ts';
import { pinStatement } from './pins.ts';
import { byId, claimIdsById, inOrderOf, listIn, settlingOf } from './rows.ts';
import { QueueStatements } from './statements.ts';

export interface PostgresClaimOptions {
  readonly tables: Tables;
  readonly wakeups: Wakeups;
  readonly floors: ScanFloors;
  readonly query: Query;
  /** Sends frequent statements, prepared if possible, because planning them takes as long as running them. */
  readonly batchQuery: BatchQuery;
  readonly renewalQuery: Query;
}

/** How long the statement that restores the dedupe keys of released jobs may wait for a row lock. */
const LOCK_TIMEOUT_MS = 50;
const REMEMBERED_QUEUES_MAX = 1000;

/**
 * Whether a claim may put its jobs into a batch. It may not if it has `runningMax` or `versions`, or if
 * `floors.allowsBatches` is false. The claim's size is left to the statement, because each connection would have to
 * plan a separate one for small claims.
 *
 * A worker that sets `versions` may write to journals. Those writes look for the claim in the job's row, and a batch
 * does not store the claim there.
 */
const mayBatch = ({ versions, runningMax }: QueueClaimRequest, floors: Floors | undefined): boolean =>
  versions === undefined && runningMax === undefined && floors?.allowsBatches !== false;

/**
 * Whether the settlement releases its job to the front of the queue. A claim in the same statement would not see that
 * job.
 */
const goesToFront = (settlement: QueueSettlement): boolean =>
  settlement.kind === 'release' && settlement.delayMs === 0 && settlement.follows === undefined;

export class PostgresClaims {
  readonly #tables: Tables;
  readonly #sql: QueueStatements;
  readonly #exchanges: ExchangeStatements;
  readonly #wakeups: Wakeups;
  readonly #floors: ScanFloors;
  readonly #query: Query;
  readonly #batchQuery: BatchQuery;
  readonly #renewalQuery: Query;
  /**
   * The queues from which this process has claimed a job with a key. Only their exchanges use the more complex
   * statement that passes slots to heirs.
   */
  readonly #keyed = new LruMap<true>(REMEMBERED_QUEUES_MAX);
  /**
   * Whether the database's default isolation level requires claims to be pinned. It becomes false once `pin()` has
   * found that the level is `read committed`. After that, `pin()` does nothing unless `isForced` is set.
   */
  #needsPins = true;

  constructor({ tables, wakeups, floors, query, batchQuery, renewalQuery }: PostgresClaimOptions) {
    this.#tables = tables;
    this.#sql = new QueueStatements(tables);
    this.#exchanges = new ExchangeStatements(tables);
    this.#wakeups = wakeups;
    this.#floors = floors;
    this.#query = query;
    this.#batchQuery = batchQuery;
    this.#renewalQuery = renewalQuery;
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    if (claim?.isRepeat === true) {
      const [row = {}] = await this.#query(this.#exchanges.reclaim(), [queue, claim.claimId, claim.ttlMs]);
      const jobs = await this.#claimedJobs(queue, row);
      if (jobs.length > 0) return { ...(await this.exchange(queue, settlements)), jobs };
    }
    // The settlements and the claim normally share one statement, and so one snapshot. There are two exceptions:
    // - There are many settlements. The snapshot would be stale after them, so the claim would lock jobs that other
    //   workers have claimed meanwhile.
    // - A settlement releases its job to the front of the queue. A claim in the same statement would not see that job.
    const isLarge = settlements.length >= BATCH_MIN && this.#keyed.get(queue) !== true;
    if (claim !== undefined && (isLarge || settlements.some(goesToFront))) {
      const settling = this.#exchange(queue, settlements, undefined);
      if (dependsOn(claim, settlements)) await settling;
      const claiming = this.#exchange(queue, [], claim);
      // Waits for both statements even if one fails, so that the worker's retry sees what the other has done.
      await Promise.allSettled([settling, claiming]);
      const { rejected, hasKeptNone } = await settling;
      return { ...(await claiming), rejected, hasKeptNone };
    }
    const response = await this.#exchange(queue, settlements, claim);
    // The settlements may have made jobs claimable. This worker is not claiming any, so other workers are woken.
    if (claim === undefined && settlements.length > 0) this.#wakeups.notify(queue);
    return response;
  }

  async #exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim: QueueClaimRequest | undefined,
  ): Promise<QueueExchange> {
    const wanted = claim && [
      claim.claimId,
      claim.ttlMs,
      Math.min(claim.limit, CLAIM_MAX),
      claim.acceptsSuspect ? 1 : 0,
      ...(claim.keyQueue === undefined ? [] : [claim.keyQueue]),
    ];
    const [settling, floors] = [settlingOf(settlements), this.#floors.of(queue)];
    const checksLists = settling === 'mixed' && settlements.some(({ follows }) => follows !== undefined);
    const passesSlots = settling !== 'none' && claim !== undefined && this.#keyed.get(queue) === true;
    const statement = this.#exchanges.exchange({
      settling,
      checksLists,
      hasClaim: claim !== undefined,
      readsLists: claim?.keyQueue !== undefined,
      mayBatch: claim !== undefined && !passesSlots && mayBatch(claim, floors),
      runningMax: claim?.runningMax,
      versions: [0, ...(claim?.versions ?? [])],
      passesSlots,
      floors,
    });
    const lookups = checksLists || passesSlots ? settlements.length : 0;
    const query = floors === undefined ? this.#batchQuery(lookups) : this.#query;
    const given = settling === 'mixed' ? byId(settlements) : claimIdsById(settlements);
    const endings = endingsTextOf(settlements);
    const notification = settling === 'none' ? [] : this.#wakeups.parametersFor(ENDINGS + queue, endings);
    const [row = {}] = await query(statement, [queue, given, ...(wanted ?? []), ...notification]);
    const settled = countIn(row['settled']) === settlements.length ? undefined : new Set(fieldsIn(row['settled']));
    this.#wakeups.wrote(ENDINGS + queue, row, settled === undefined ? endings : undefined);
    const isSettled = ({ id }: QueueClaim): boolean => settled?.has(id) ?? true;
    if (settling === 'mixed') await this.#restoreDedupeKeys(queue, settlements.filter(isSettled));
    const claimed = await this.#claimedJobs(queue, row, claim?.keyQueue);
    this.#floors.exchanged(queue, claimed.length);
    if (claimed.some(({ key }) => key !== undefined)) this.#keyed.set(queue, true);
    return {
      jobs: claimed,
      rejected: settled === undefined ? [] : settlements.filter((each) => !isSettled(each)).map(({ id }) => id),
      dueInMs: isNull(row['due']) ? undefined : Math.max(0, Number(row['due'])),
      hasKeptNone: settling === 'deletions' && settled === undefined,
      // `isDrained` makes the worker wait for a wake-up instead of claiming again. So it is set only if the queue's
      // notifications are known to reach this process.
      isDrained: row['drained'] === true && this.#wakeups.reaches(queue),
    };
  }

  /**
   * Returns the jobs of a claim, in order. If the claim's response lacks any of them, a second statement reads them.
   */
  async #claimedJobs(queue: string, response: Row, keyQueue?: string): Promise<readonly ClaimedQueueJob[]> {
    const ids = fieldsIn(response['ids']);
    if (ids.length === 0) return [];
    let [rows, jobs] = [[response] as readonly Row[], claimedIn([response])];
    // The response has no jobs if they are too large. It also lacks a batched job whose row changed between the
    // statement's snapshot and the lock.
    if (jobs.length < ids.length) {
      const statement = claimedJobsRead(this.#tables, keyQueue !== undefined);
      rows = await this.#query(statement, [queue, response['ids'], ...(keyQueue === undefined ? [] : [keyQueue])]);
      jobs = claimedIn(rows);
    }
    const lists = listsIn(listIn<ListsRow>(summaryIn(rows)['lists']));
    const ordered = inOrderOf(ids, lists.size === 0 ? jobs : jobs.map((job) => ({ lists: lists.get(job.id), ...job })));
    return withWaits(ordered, ids, response['waits']);
  }

  /**
   * Restores the dedupe keys of jobs that were released without having started. Claiming a job clears its dedupe key,
   * and another job may have that key by now. Such a conflict must not fail the exchange, so this is a separate
   * statement.
   */
  async #restoreDedupeKeys(queue: string, settled: readonly QueueSettlement[]): Promise<void> {
    const ids = new Map<string, string>();
    for (const each of settled)
      if (each.kind === 'release' && each.dedupeKey !== undefined) ids.set(each.dedupeKey, each.id);
    if (ids.size === 0) return;
    const keys = JSON.stringify(Object.fromEntries([...ids].map(([key, id]) => [id, key])));
    await this.#query(this.#sql.restoreDedupeKeys(LOCK_TIMEOUT_MS), [queue, keys]).catch(() => {});
  }

  async pin(queue: string, claim: QueueClaim, { ttlMs, maxMs, isForced }: QueuePin): Promise<boolean> {
    if (!this.#needsPins && !isForced) return false;
    const [row] = await this.#query(pinStatement(this.#tables), [queue, byId([claim]), ttlMs, maxMs, isForced]);
    this.#needsPins = row?.['needed'] === true;
    return row?.['pinned'] === true;
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const [row] = await this.#renewalQuery(this.#sql.extend(claims.some(({ isPinned }) => isPinned)), [
      queue,
      byId(claims),
      ttlMs,
    ]);
    return { lost: listIn<string>(row?.['lost']), cancelled: listIn<string>(row?.['cancelled']) };
  }
}
