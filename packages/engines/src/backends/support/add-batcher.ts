import { Instant } from '@quorate/patterns/base';
import type { NewQueueJob } from '../../ports/queue-store.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';

/** The requests that a queue has in flight before further jobs wait for one of them. */
const IN_FLIGHT_MAX = 2;
/** Jobs wait at most this long, in case those requests hang. */
const WAIT_MAX_MS = 50;
const JOBS_MAX = 100;
const DATA_MAX_LENGTH = 4096;

type Send = (queue: string, jobs: readonly NewQueueJob[]) => Promise<readonly string[]>;

interface Waiter {
  readonly job: NewQueueJob;
  resolve(ids: readonly string[] | Promise<readonly string[]>): void;
  reject(error: unknown): void;
}

interface Lane {
  inFlight: number;
  waiters: Waiter[];
  timer: Disposable | undefined;
}

/**
 * Merges concurrent calls that each add one small job into one request. A lone call is sent immediately, and jobs are
 * sent in the order of their calls.
 */
export class AddBatcher {
  readonly #env: EngineEnv;
  readonly #send: Send;
  /** Only queues with a request in flight have an entry. */
  readonly #lanes = new Map<string, Lane>();

  constructor(env: EngineEnv, send: Send) {
    this.#env = env;
    this.#send = send;
  }

  add(queue: string, jobs: readonly NewQueueJob[]): Promise<readonly string[]> {
    const [job] = jobs;
    const lane = this.#lanes.get(queue) ?? { inFlight: 0, waiters: [], timer: undefined };
    if (job === undefined || jobs.length > 1 || job.dedupeKey !== undefined || job.data.length > DATA_MAX_LENGTH) {
      this.#flush(queue, lane);
      return this.#send(queue, jobs);
    }
    this.#lanes.set(queue, lane);
    // A repeated call must not put its job into a request twice.
    if (lane.waiters.some((waiter) => waiter.job.id === job.id)) this.#flush(queue, lane);
    return new Promise((resolve, reject) => {
      lane.waiters.push({ job, resolve, reject });
      if (lane.inFlight < IN_FLIGHT_MAX || lane.waiters.length === JOBS_MAX) return this.#flush(queue, lane);
      const { clock, timers } = this.#env;
      lane.timer ??= timers.at(Instant.add(clock.monotonic(), WAIT_MAX_MS), () => this.#flush(queue, lane));
    });
  }

  #flush(queue: string, lane: Lane): void {
    lane.timer?.[Symbol.dispose]();
    lane.timer = undefined;
    if (lane.waiters.length > 0) void this.#sendFor(queue, lane, lane.waiters.splice(0));
  }

  async #sendFor(queue: string, lane: Lane, waiters: readonly Waiter[]): Promise<void> {
    const jobs = waiters.map(({ job }) => job);
    lane.inFlight += 1;
    try {
      await this.#send(queue, jobs);
      for (const { job, resolve } of waiters) resolve([job.id]);
    } catch (error) {
      // A job that the server refuses must not fail the others.
      if (jobs.length > 1 && !isTransient(error))
        for (const { job, resolve } of waiters) resolve(this.#send(queue, [job]));
      else for (const { reject } of waiters) reject(error);
    }
    lane.inFlight -= 1;
    this.#flush(queue, lane);
    if (lane.inFlight === 0) this.#lanes.delete(queue);
  }
}
