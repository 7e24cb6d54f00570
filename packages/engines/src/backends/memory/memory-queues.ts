import type { Clock } from '@quorate/env';
import type {
  FinishedJobState,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobState,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StoredQueueJob,
} from '../../ports/queue-store.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import { invalidCursor } from '../support/queue-limits.ts';
import { isFinished } from '../support/queue-stages.ts';
import { type Job, MemoryQueue } from './memory-queue.ts';

/** Job queues within one process. */
export class MemoryQueues implements QueueStore {
  readonly #clock: Clock;
  readonly #queues = new Map<string, MemoryQueue>();
  readonly #notifier = new Notifier();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async add(name: string, jobs: readonly NewQueueJob[]): Promise<readonly string[]> {
    const queue = this.#open(name);
    this.#notifier.notify(name);
    return jobs.map((job) => queue.add(job));
  }

  async exchange(
    name: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    const queue = this.#find(name);
    const rejected = settlements.filter((each) => !queue.settle(each)).map(({ id }) => id);
    const jobs = claim === undefined ? [] : queue.claim(claim).map((job) => queue.snapshot(job));
    if (settlements.length > 0 && claim === undefined) this.#notifier.notify(name);
    return { jobs, rejected, dueInMs: queue.dueInMs };
  }

  async extend(name: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const queue = this.#find(name);
    const [lost, cancelled]: [string[], string[]] = [[], []];
    for (const claim of claims) {
      const job = queue.fence(claim);
      if (job === undefined) lost.push(claim.id);
      else queue.extend(job, ttlMs);
      if (job?.isCancelling) cancelled.push(claim.id);
    }
    return { lost, cancelled };
  }

  async maintain(name: string, { keepMs, keepDeadMs }: QueueRetention): Promise<boolean> {
    const queue = this.#find(name);
    if (queue.advance()) this.#notifier.notify(name);
    queue.purge('completed', Number.POSITIVE_INFINITY, keepMs);
    queue.purge('cancelled', Number.POSITIVE_INFINITY, keepMs);
    queue.purge('dead', Number.POSITIVE_INFINITY, keepDeadMs);
    if (queue.jobs.size === 0 && !queue.isPaused) this.#queues.delete(name);
    return false;
  }

  async cancel(name: string, ids: readonly string[]): Promise<number> {
    this.#notifier.notify(name);
    return ids.filter((id) => this.#find(name).cancel(id)).length;
  }

  async redrive(name: string, which: readonly string[] | number): Promise<number> {
    const queue = this.#find(name);
    const dead = [...queue.finished.dead];
    const jobs = typeof which === 'number' ? dead.slice(0, which) : dead.filter(({ spec }) => which.includes(spec.id));
    queue.redrive(jobs);
    this.#notifier.notify(name);
    return jobs.length;
  }

  async purge(name: string, state: FinishedJobState, limit: number): Promise<number> {
    return this.#find(name).purge(state, limit, 0);
  }

  async setPaused(name: string, isPaused: boolean): Promise<void> {
    this.#open(name).isPaused = isPaused;
    this.#notifier.notify(name);
  }

  async get(name: string, ids: readonly string[]): Promise<readonly StoredQueueJob[]> {
    const queue = this.#find(name);
    return ids.flatMap((id) => queue.jobs.get(id) ?? []).map((job) => queue.snapshot(job));
  }

  async list(name: string, state: QueueJobState, limit: number, cursor?: string): ReturnType<QueueStore['list']> {
    const queue = this.#find(name);
    const after = cursor === undefined ? Number.NEGATIVE_INFINITY : Number(cursor);
    if (Number.isNaN(after)) throw invalidCursor(cursor);
    const now = this.#clock.monotonic();
    const found: Job[] = [];
    // Both are in the order of their positions.
    for (const job of isFinished(state) ? [...queue.finished[state]].reverse() : queue.jobs.values()) {
      if (job.position > after && queue.stateOf(job, now) === state) found.push(job);
      if (found.length > limit) break;
    }
    const next = found.length > limit ? String(found[limit - 1]!.position) : undefined;
    return { jobs: found.slice(0, limit).map((job) => queue.snapshot(job)), next };
  }

  async counts(name: string, limit: number): Promise<QueueCounts> {
    const queue = this.#find(name);
    const { completed, dead, cancelled } = queue.finished;
    const now = this.#clock.monotonic();
    let [delayed, running] = [0, 0];
    for (const job of queue.timedJobs) {
      if (job.stage === 'running') running += 1;
      else if (job.dueAt > now) delayed += 1;
    }
    return {
      waiting: Math.min(limit, queue.jobs.size - delayed - running - completed.size - dead.size - cancelled.size),
      delayed: Math.min(limit, delayed),
      running: Math.min(limit, running),
      completed: Math.min(limit, completed.size),
      dead: Math.min(limit, dead.size),
      cancelled: Math.min(limit, cancelled.size),
      isPaused: queue.isPaused,
    };
  }

  async names(): Promise<readonly string[]> {
    return [...this.#queues].filter(([, { jobs, isPaused }]) => jobs.size > 0 || isPaused).map(([name]) => name);
  }

  wakeups(name: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#notifier.listen(name, signal);
  }

  /** Does not store a queue that is only read. */
  #find(name: string): MemoryQueue {
    return this.#queues.get(name) ?? new MemoryQueue(this.#clock);
  }

  #open(name: string): MemoryQueue {
    const queue = this.#find(name);
    this.#queues.set(name, queue);
    return queue;
  }
}
