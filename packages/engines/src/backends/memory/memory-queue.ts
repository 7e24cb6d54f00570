/** One job queue within a process. It is also the reference for the behaviour that {@link QueueStore} describes. */
import type { Clock } from '@quorate/env';
import { DeadlineHeap, type Due } from '@quorate/patterns/leases';
import {
  type FinishedJobState,
  type NewQueueJob,
  type QueueClaim,
  type QueueClaimRequest,
  type QueueJobState,
  type QueueSettlement,
  type StoredQueueJob,
  SUSPECT_CRASHES,
} from '../../ports/queue-store.ts';
import { isFinished } from '../support/queue-stages.ts';

/** A priority outweighs any difference of positions. */
const PRIORITY_WEIGHT = 2 ** 40;

/** A job's place in a heap. `dueAt` is a time or a position, depending on the heap. */
interface Entry extends Due {
  readonly job: Job;
  readonly heap: DeadlineHeap<Entry>;
}

export interface Job {
  spec: NewQueueJob;
  /** The position at which it was added. */
  readonly seq: number;
  readonly addedAtMs: number;
  /** `blocked`: it waits for a slot of its key. `ready`: it can be claimed. */
  stage: 'blocked' | 'delayed' | 'ready' | 'running' | FinishedJobState;
  /** On the monotonic clock: when it may run, when its claim expires, or when it finished. */
  dueAt: number;
  /** Its order in a listing. */
  position: number;
  entry?: Entry | undefined;
  hasSlot: boolean;
  attempt: number;
  crashes: number;
  claimId?: string;
  isCancelling?: boolean;
  startedAtMs?: number;
  progress?: string | undefined;
  result?: string | undefined;
  error?: string;
}

export class MemoryQueue {
  readonly jobs: Map<string, Job> = new Map();
  /** Each set is in the order in which its jobs finished. */
  readonly finished: Record<FinishedJobState, Set<Job>> = {
    completed: new Set(),
    dead: new Set(),
    cancelled: new Set(),
  };
  /** The running jobs, and those that were not due when they last moved. Counting visits no others. */
  readonly timedJobs: Set<Job> = new Set();
  isPaused = false;
  readonly #clock: Clock;
  readonly #ready = new DeadlineHeap<Entry>();
  readonly #suspects = new DeadlineHeap<Entry>();
  /** Delayed and running jobs. */
  readonly #timed = new DeadlineHeap<Entry>();
  readonly #keys = new Map<string, { slotsUsed: number; readonly blocked: DeadlineHeap<Entry> }>();
  readonly #byDedupeKey = new Map<string, Job>();
  #position = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get dueInMs(): number | undefined {
    const next = this.#timed.earliest;
    return next && Math.max(0, next.dueAt - this.#clock.monotonic());
  }

  add(spec: NewQueueJob): string {
    if (this.jobs.has(spec.id)) return spec.id;
    const wall = this.#clock.wall();
    const dueAt = this.#clock.monotonic() + Math.max(spec.delayMs, (spec.runAtMs ?? wall) - wall);
    const twin = spec.dedupeKey === undefined ? undefined : this.#byDedupeKey.get(spec.dedupeKey);
    if (twin !== undefined) {
      if (spec.replaces) {
        twin.spec = { ...twin.spec, data: spec.data };
        this.#schedule(twin, dueAt);
      }
      return twin.spec.id;
    }
    const seq = ++this.#position;
    const counters = { attempt: 0, crashes: 0 };
    const job: Job = {
      spec,
      seq,
      addedAtMs: wall,
      stage: 'blocked',
      dueAt,
      position: seq,
      hasSlot: false,
      ...counters,
    };
    this.jobs.set(spec.id, job);
    if (spec.dedupeKey !== undefined) this.#byDedupeKey.set(spec.dedupeKey, job);
    this.#schedule(job, dueAt);
    return spec.id;
  }

  claim({ claimId, isRepeat, limit, ttlMs, acceptsSuspect }: QueueClaimRequest): Job[] {
    const jobs = isRepeat
      ? [...this.jobs.values()].filter((job) => job.stage === 'running' && job.claimId === claimId)
      : [];
    for (const job of jobs) this.extend(job, ttlMs);
    if (jobs.length > 0 || this.isPaused) return jobs;
    while (jobs.length < limit) {
      const job = ((acceptsSuspect && jobs.length === 0 && this.#suspects.earliest) || this.#ready.earliest)?.job;
      if (job === undefined) break;
      this.#freeDedupeKey(job);
      job.attempt += 1;
      job.claimId = claimId;
      job.startedAtMs = this.#clock.wall();
      this.extend(job, ttlMs);
      jobs.push(job);
    }
    return jobs;
  }

  /** Returns the job and stores its progress, if it is running under this claim. */
  fence({ id, claimId, progress }: QueueClaim): Job | undefined {
    const job = this.jobs.get(id);
    if (job?.stage !== 'running' || job.claimId !== claimId) return undefined;
    job.progress = progress ?? job.progress;
    return job;
  }

  extend(job: Job, ttlMs: number): void {
    job.dueAt = this.#clock.monotonic() + ttlMs;
    this.#move(job, 'running', this.#timed, job.dueAt);
  }

  settle(settlement: QueueSettlement): boolean {
    const job = this.fence(settlement);
    if (job === undefined) return false;
    if (settlement.kind === 'release') job.attempt -= 1;
    else if (settlement.kind === 'complete') job.result = settlement.result;
    else job.error = settlement.error;
    if (settlement.kind === 'complete') this.#finish(job, 'completed');
    else if (job.isCancelling) this.#finish(job, 'cancelled');
    else if (settlement.kind === 'fail') this.#finish(job, 'dead');
    else {
      if (settlement.kind === 'retry' && job.spec.keyConcurrentMax > 1) this.#freeSlot(job);
      const toFront = settlement.kind === 'release' && settlement.delayMs === 0;
      this.#schedule(job, this.#clock.monotonic() + settlement.delayMs, toFront);
    }
    return true;
  }

  /** Promotes due jobs and ends expired claims. Returns whether there were any. */
  advance(): boolean {
    const hasDue = this.dueInMs === 0;
    while (this.dueInMs === 0) {
      const { job } = this.#timed.earliest!;
      const hasCrashed = job.stage === 'running';
      if (hasCrashed) job.crashes += 1;
      if (job.isCancelling) this.#finish(job, 'cancelled');
      else this.#schedule(job, job.dueAt, hasCrashed);
    }
    return hasDue;
  }

  cancel(id: string): boolean {
    const job = this.jobs.get(id);
    if (job === undefined || isFinished(job.stage)) return false;
    if (job.stage === 'running') job.isCancelling = true;
    else this.#finish(job, 'cancelled');
    return true;
  }

  redrive(jobs: readonly Job[]): void {
    for (const job of jobs.toSorted((a, b) => a.seq - b.seq)) {
      this.finished.dead.delete(job);
      job.attempt = 0;
      job.crashes = 0;
      this.#schedule(job, this.#clock.monotonic());
    }
  }

  /** Deletes up to `limit` jobs that finished at least `ageMs` ago, and returns their number. */
  purge(state: FinishedJobState, limit: number, ageMs: number): number {
    let count = 0;
    for (const job of this.finished[state]) {
      if (count === limit || this.#clock.monotonic() - job.dueAt < ageMs) break;
      this.finished[state].delete(job);
      this.jobs.delete(job.spec.id);
      count += 1;
    }
    return count;
  }

  stateOf({ stage, dueAt }: Job, now: number = this.#clock.monotonic()): QueueJobState {
    if (stage === 'running' || isFinished(stage)) return stage;
    return dueAt > now ? 'delayed' : 'waiting';
  }

  snapshot(job: Job): StoredQueueJob {
    const { id, data, options, key, priority } = job.spec;
    const { attempt, crashes, addedAtMs, startedAtMs, progress, result, error } = job;
    const state = this.stateOf(job);
    const dueAtMs = this.#clock.wall() + job.dueAt - this.#clock.monotonic();
    return {
      ...{ id, data, options, key, priority, state, attempt, crashes, addedAtMs, startedAtMs, progress, result, error },
      runAtMs: state === 'delayed' ? dueAtMs : undefined,
      finishedAtMs: isFinished(state) ? dueAtMs : undefined,
    };
  }

  /** Puts an unfinished job where it has to wait next. */
  #schedule(job: Job, dueAt: number, toFront: boolean = false): void {
    const { key, keyConcurrentMax, priority } = job.spec;
    const isDue = dueAt <= this.#clock.monotonic();
    job.dueAt = dueAt;
    if (key !== undefined && !job.hasSlot && (isDue || keyConcurrentMax === 1)) {
      const line = this.#keys.get(key) ?? { slotsUsed: 0, blocked: new DeadlineHeap<Entry>() };
      this.#keys.set(key, line);
      this.#move(job, 'blocked', line.blocked, job.seq);
      this.#assignSlots(key);
    } else if (isDue) {
      const position = (toFront ? job.seq : ++this.#position) - priority * PRIORITY_WEIGHT;
      this.#move(job, 'ready', job.crashes >= SUSPECT_CRASHES ? this.#suspects : this.#ready, position);
    } else this.#move(job, 'delayed', this.#timed, dueAt);
  }

  #assignSlots(key: string): void {
    const line = this.#keys.get(key)!;
    for (let next = line.blocked.earliest; next !== undefined; next = line.blocked.earliest) {
      if (line.slotsUsed >= next.job.spec.keyConcurrentMax) return;
      line.slotsUsed += 1;
      next.job.hasSlot = true;
      this.#schedule(next.job, next.job.dueAt);
    }
    if (line.slotsUsed === 0) this.#keys.delete(key);
  }

  #freeSlot(job: Job): void {
    if (!job.hasSlot) return;
    job.hasSlot = false;
    this.#keys.get(job.spec.key!)!.slotsUsed -= 1;
    this.#assignSlots(job.spec.key!);
  }

  #freeDedupeKey(job: Job): void {
    const { dedupeKey } = job.spec;
    if (dedupeKey !== undefined && this.#byDedupeKey.get(dedupeKey) === job) this.#byDedupeKey.delete(dedupeKey);
  }

  #finish(job: Job, state: FinishedJobState): void {
    job.entry?.heap.remove(job.entry);
    job.entry = undefined;
    this.timedJobs.delete(job);
    job.stage = state;
    job.dueAt = this.#clock.monotonic();
    job.position = -++this.#position;
    this.finished[state].add(job);
    this.#freeDedupeKey(job);
    this.#freeSlot(job);
  }

  #move(job: Job, stage: Job['stage'], heap: DeadlineHeap<Entry>, dueAt: number): void {
    job.entry?.heap.remove(job.entry);
    job.stage = stage;
    job.position = job.seq;
    job.entry = { job, heap, dueAt, gone: false };
    heap.add(job.entry);
    if (stage === 'running' || job.dueAt > this.#clock.monotonic()) this.timedJobs.add(job);
    else this.timedJobs.delete(job);
  }
}
