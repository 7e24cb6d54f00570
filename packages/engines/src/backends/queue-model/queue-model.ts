/**
 * The rules of a job queue, as synchronous operations on a {@link JobTable}. `transitions.ts` has the rules for one
 * job, and this file those that involve several: the order of claims, the slots of keys, duplicates and retention.
 *
 * The model reads no clock and does no I/O. Tests compare the stores that cannot run it, such as the SQL and Redis
 * stores, with the model on random operations.
 */

import type { JobCondition } from '../../ports/job-condition.ts';
import type {
  AddedIds,
  CancelledJobs,
  ClaimedQueueJob,
  EndedJobState,
  FinishedJobState,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueRetention,
  QueueSettlement,
} from '../../ports/queue-store.ts';
import { listsOf } from '../support/queues/claimed-lists.ts';
import { CLAIM_MAX, MAINTAIN_MAX } from '../support/queues/queue-limits.ts';
import { ENDED_STATES, hasEnded, isFinished, retentionOf } from '../support/queues/queue-stages.ts';
import { admit, idsToAdmit } from './admission.ts';
import { isMet } from './condition.ts';
import { hex, type Job } from './job.ts';
import { dedupePrefix, type JobValues, keyStatePrefix, rangeOf } from './job-table.ts';
import { dueBy, fitting, inStage, QueueReader } from './reading.ts';
import * as transitions from './transitions.ts';

const POSITION_DIGITS = 14;
const UNLIMITED = Number.MAX_SAFE_INTEGER;

const bySeq = (a: Job, b: Job): number => (a.seq < b.seq ? -1 : 1);

/**
 * Executes one call of `QueueStore` on one queue, with methods of the same names. The store creates an instance for
 * each call, and makes the call atomic.
 */
export class QueueModel extends QueueReader {
  /** Whether this call has finished a job. */
  hasFinished = false;
  /** Whether this call has made a job waiting or delayed, in which case idle workers should be woken. */
  hasQueued = false;
  /** The keys whose free slots must be assigned before the call ends. */
  readonly #touchedKeys = new Set<string>();

  add(specs: readonly NewQueueJob[]): AddedIds {
    this.#delete(admit(specs, this.load(idsToAdmit(specs))));
    const ids = specs.map((spec) => {
      if (this.table.get(spec.id) !== undefined) return spec.isNamed ? undefined : spec.id;
      const at = this.moment();
      const job = transitions.created(spec, at);
      const twin = this.#twin(spec.dedupeKey);
      if (twin === undefined) this.save(undefined, job, { data: spec.data });
      else if (spec.replaces)
        this.save(twin, transitions.debounced(twin, job, at, spec.waitMaxMs), { data: spec.data });
      return (twin ?? job).id;
    });
    this.assignSlots();
    return ids;
  }

  exchange(settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): QueueExchange {
    const rejected = settlements.filter((settlement) => !this.#settle(settlement)).map(({ id }) => id);
    this.assignSlots();
    let claimed = claim?.isRepeat === true ? this.#reclaim(claim) : [];
    const waits = new Map<string, number>();
    if (claim !== undefined && claimed.length === 0) claimed = this.#claim(claim, waits);
    const jobs = claimed.map((job): ClaimedQueueJob => {
      const { id, options, key, attempt, crashes } = job;
      const found = {
        id,
        options,
        key,
        attempt,
        crashes,
        waitedMs: waits.get(id),
        data: this.table.value(id, 'data')!,
      };
      if (claim!.keyQueue === undefined) return found;
      return { ...found, lists: listsOf(job, (list, position) => this.table.record(id, list, position)) };
    });
    return { jobs, rejected, dueInMs: this.dueInMs };
  }

  extend(claims: readonly QueueClaim[], ttlMs: number): QueueExtension {
    const [lost, cancelled]: [string[], string[]] = [[], []];
    for (const claim of claims) {
      const [job] = this.change(this.load([claim.id]), (held, at) => transitions.renewed(held, claim, ttlMs, at));
      if (job === undefined) lost.push(claim.id);
      else if (job.cancelling) cancelled.push(claim.id);
    }
    return { lost, cancelled };
  }

  maintain(retention: QueueRetention): boolean {
    const due = (['running', 'delayed'] as const).flatMap((stage) =>
      this.table.scan(dueBy(stage, this.now), MAINTAIN_MAX),
    );
    this.change(due, transitions.advanced);
    return ENDED_STATES.map((state) => this.#deleteOld(state, retention)).includes(MAINTAIN_MAX);
  }

  cancel(ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): number {
    if (typeof only !== 'object')
      return this.change(
        this.loadIf(ids, condition),
        only === 'queued' ? transitions.cancelledQueued : transitions.cancelled,
      ).length;
    const { result } = only;
    const jobs = this.change(this.load(ids), (job, at) => transitions.cancelledUnclaimed(job, result, at));
    for (const job of jobs) this.table.put(job, { result });
    return jobs.length;
  }

  redrive(which: readonly string[] | number, condition?: JobCondition): number {
    const jobs = typeof which === 'number' ? this.table.scan(inStage('dead'), which) : this.loadIf(which, condition);
    return this.change(jobs.sort(bySeq), transitions.redriven).length;
  }

  update(ids: readonly string[], change: QueueJobChange): number {
    return this.change(this.load(ids), (job, at) => transitions.updated(job, change, at)).length;
  }

  purge(state: EndedJobState, limit: number): number {
    return this.#delete(this.table.scan(inStage(state), limit));
  }

  delete(ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): number {
    return this.#delete(
      this.loadIf(ids, condition).filter(({ stage }) => hasEnded(stage) && stage === (state ?? stage)),
    );
  }

  setPaused(isPaused: boolean): void {
    this.table.isPaused = isPaused;
    this.hasQueued = !isPaused;
  }

  /**
   * Applies a transition to each job, and then assigns the slots that became free. Returns the jobs that it changed.
   */
  change(jobs: readonly Job[], transition: (job: Job, at: transitions.Moment) => Job | undefined): Job[] {
    const changed = jobs.flatMap((job) => this.save(job, transition(job, this.moment())) ?? []);
    this.assignSlots();
    return changed;
  }

  /** Like `load`, without the jobs that do not meet a condition. */
  loadIf(ids: readonly string[], condition: JobCondition | undefined): Job[] {
    const jobs = this.load(ids);
    return condition === undefined ? jobs : jobs.filter((job) => isMet(condition, job, this));
  }

  /**
   * Returns the `Moment` to pass to a transition: the time of this call, and a new number for a job's `seq` or `place`.
   */
  moment(): transitions.Moment {
    return { now: this.now, wallMs: this.wallMs, position: hex(this.table.nextPosition(), POSITION_DIGITS) };
  }

  /** Stores `after`, the result of a transition, unless it is undefined. Call `assignSlots` afterwards. */
  save(before: Job | undefined, after: Job | undefined, values?: JobValues): Job | undefined {
    if (after === undefined) return undefined;
    this.table.put(after, values);
    if (after.turn !== 'slot' && (after.turn ?? before?.turn) !== undefined) this.#touchedKeys.add(after.key!);
    if (isFinished(after.stage)) this.hasFinished = true;
    else if (after.stage !== 'running') this.hasQueued = true;
    return after;
  }

  /** Gives the free slots of each key that has changed to the next jobs in its line. */
  assignSlots(): void {
    for (const key of this.#touchedKeys) {
      const line = rangeOf('turn', keyStatePrefix('line', key));
      for (let used = this.table.count(rangeOf('turn', keyStatePrefix('slot', key)), UNLIMITED); ; used++) {
        const [next] = this.table.scan(line, 1);
        if (next === undefined || used >= next.limit) break;
        this.save(next, transitions.givenSlot(next, this.moment()));
      }
    }
    this.#touchedKeys.clear();
  }

  #twin(dedupeKey: string | undefined): Job | undefined {
    return dedupeKey === undefined ? undefined : this.table.scan(rangeOf('dedupe', dedupePrefix(dedupeKey)), 1)[0];
  }

  #settle(settlement: QueueSettlement): boolean {
    const before = this.table.get(settlement.id);
    const values = settlement.kind === 'complete' ? { result: settlement.result } : undefined;
    const job = before && this.save(before, transitions.settled(before, settlement, this.moment()), values);
    if (job === undefined) return false;
    const record = transitions.recordOf(before!, settlement);
    if (record !== undefined) this.table.putRecord(job.id, 'journal', job.journal! - 1, record);
    const restart = transitions.restartOf(settlement);
    if (restart !== undefined) {
      this.table.put(job, { data: restart.data });
      this.table.dropRecords(job.id, 'journal', restart.journalFrom);
      this.table.dropRecords(job.id, 'inbox', restart.inboxFrom);
    }
    const dedupeKey = settlement.kind === 'release' ? settlement.dedupeKey : undefined;
    if (dedupeKey !== undefined && this.#twin(dedupeKey) === undefined)
      this.save(job, transitions.withDedupeKey(job, dedupeKey));
    return true;
  }

  #reclaim({ claimId, ttlMs }: QueueClaimRequest): Job[] {
    const held = this.table.scan(inStage('running'), UNLIMITED).filter(({ claim }) => claim === claimId);
    held.sort((a, b) => b.priority - a.priority || bySeq(a, b));
    return this.change(held, (job, at) => transitions.renewed(job, { id: job.id, claimId }, ttlMs, at));
  }

  /**
   * Claims the next jobs.
   *
   * @param waits Filled with how long each job has been due, in milliseconds, by job id.
   */
  #claim(request: QueueClaimRequest, waits: Map<string, number>): Job[] {
    const { acceptsSuspect, runningMax, versions } = request;
    const room = runningMax === undefined ? CLAIM_MAX : runningMax - this.table.count(inStage('running'), runningMax);
    const limit = Math.min(request.limit, CLAIM_MAX, room);
    if (limit <= 0 || this.table.isPaused) return [];
    const suspects = acceptsSuspect ? this.claimable('suspect', versions, 1) : [];
    const jobs = [...suspects, ...this.claimable('ready', versions, limit - suspects.length)];
    for (const { id, due } of jobs) waits.set(id, this.now - due);
    return this.change(fitting(jobs), (job, at) => transitions.claimed(job, request, at));
  }

  #deleteOld(state: EndedJobState, retention: QueueRetention): number {
    const { ms, max } = retentionOf(state, retention);
    const old = this.table.count(dueBy(state, this.now - ms), MAINTAIN_MAX);
    const excess = max === undefined ? 0 : this.table.count(inStage(state), max + MAINTAIN_MAX) - max;
    const count = Math.min(Math.max(old, excess), MAINTAIN_MAX);
    if (count === 0) return 0;
    const jobs = this.table.scan(inStage(state), count);
    this.#delete(jobs);
    for (const job of jobs) {
      const rest = transitions.expired(job, retention);
      if (rest !== undefined) this.table.put(rest, { data: '' });
    }
    return jobs.length;
  }

  #delete(jobs: readonly Job[]): number {
    for (const { id, key, turn } of jobs) {
      this.table.delete(id);
      if (turn === 'slot') this.#touchedKeys.add(key!);
    }
    this.assignSlots();
    return jobs.length;
  }
}
