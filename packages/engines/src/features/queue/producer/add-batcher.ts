/**
 * Merges concurrent calls that each add one small job. It comes before the limiter, the timeout and the retries, which
 * therefore cost the same for a hundred calls as for one. See docs/internals/queues.md#merged-adds.
 */
import { Batcher } from '@quorate/env/async';
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { afterMicrotasks } from '../../../runtime/process/microtasks.ts';

/** The number of add requests that one queue may have in flight. Further jobs wait, and are then sent together. */
const IN_FLIGHT_MAX = 2;
/** The longest time that a job waits for earlier add requests to finish, in case they hang. */
const WAIT_MAX_MS = 50;
/** The same within a burst on a pool, whose order would be lost. */
const BURST_WAIT_MAX_MS = 1000;
const JOBS_MAX = 100;
const DATA_MAX_LENGTH = 4096;
/** Idle lanes are kept for the next call while there are no more lanes than this. */
const KEPT_LANES_MAX = 64;

/** Sends the batches of one queue. Several `Queue` objects may have the same name, and each has its own sender. */
export interface BatchSender {
  readonly name: string;
  readonly timeoutMs: number;
  /** Returns a result for each job, like that of adding it alone. A rejected promise fails only its job. */
  sendBatch(jobs: readonly NewQueueJob[]): Promise<readonly (AddedIds | Promise<AddedIds>)[]>;
}

export interface AddBatcherContext {
  readonly env: EngineEnv;
  readonly backend: { readonly meters?: { readonly pool?: unknown } | undefined };
}

export const isMergeable = (jobs: readonly NewQueueJob[]): boolean =>
  jobs.length === 1 && jobs[0]!.dedupeKey === undefined && jobs[0]!.data.length <= DATA_MAX_LENGTH;

/** The calls of one tick share a request, and the jobs of a queue are sent in the order of their calls. */
export class AddBatcher {
  readonly #env: EngineEnv;
  readonly #isPool: boolean;
  /** By queue, and then by the route of the jobs. */
  readonly #lanes = new Map<string, Map<number, Lane>>();

  constructor({ env, backend }: AddBatcherContext) {
    this.#env = env;
    this.#isPool = backend.meters?.pool !== undefined;
  }

  /** @param route Only jobs with the same route share a request. See `QueueStore.routeOf`. */
  add(sender: BatchSender, job: NewQueueJob, route: number): Promise<AddedIds> {
    const lane = this.#lanes.get(sender.name)?.get(route) ?? this.#open(sender.name, route);
    return lane.add(sender, job);
  }

  /** Sends the waiting jobs of a queue now, so that a call that is not merged cannot overtake them. */
  flush(queue: string): void {
    for (const lane of this.#lanes.get(queue)?.values() ?? []) lane.flush();
  }

  #open(queue: string, route: number): Lane {
    const lanes = this.#lanes.getOrInsertComputed(queue, () => new Map());
    const lane = new Lane(this.#env, this.#isPool, () => {
      if (this.#lanes.size * lanes.size <= KEPT_LANES_MAX) return;
      lanes.delete(route);
      if (lanes.size === 0) this.#lanes.delete(queue);
    });
    lanes.set(route, lane);
    return lane;
  }
}

class Lane {
  readonly #batcher: Batcher<NewQueueJob, AddedIds>;
  readonly #isPool: boolean;
  readonly #onIdle: () => void;
  /** The ids of the latest queued jobs, including all that could share a request with the next one. */
  #latestIds: string[] = [];
  /** The sender of the latest call. Undefined while the lane is idle. */
  #sender: BatchSender | undefined;
  /** The jobs that are queued or in flight. */
  #jobs = 0;
  /** Whether more jobs than fit into a request have been waiting since the lane was last idle. */
  #isBurst = false;

  constructor(env: EngineEnv, isPool: boolean, onIdle: () => void) {
    this.#isPool = isPool;
    this.#onIdle = onIdle;
    this.#batcher = new Batcher({
      concurrentMax: () => this.#concurrentMax,
      defer: afterMicrotasks,
      itemsMax: JOBS_MAX,
      waitMax: { env, ms: () => (isPool && this.#isBurst ? BURST_WAIT_MAX_MS : WAIT_MAX_MS) },
      send: (jobs) => this.#send(jobs),
    });
  }

  add(sender: BatchSender, job: NewQueueJob): Promise<AddedIds> {
    // A request has one timeout, and must not contain an id twice.
    if (this.#latestIds.includes(job.id) || (this.#sender ?? sender).timeoutMs !== sender.timeoutMs) this.flush();
    this.#sender = sender;
    if (this.#latestIds.push(job.id) > JOBS_MAX) this.#latestIds.shift();
    this.#jobs += 1;
    this.#isBurst ||= this.#batcher.queued >= JOBS_MAX;
    return this.#batcher.add(job);
  }

  flush(): void {
    this.#batcher.flush();
  }

  /** The connections of a pool would store the requests of a burst in any order, and leave none to the application. */
  get #concurrentMax(): number {
    if (this.#isPool) return this.#isBurst ? 1 : IN_FLIGHT_MAX;
    return this.#batcher.queued >= JOBS_MAX ? Number.POSITIVE_INFINITY : IN_FLIGHT_MAX;
  }

  #send(jobs: readonly NewQueueJob[]): ReturnType<BatchSender['sendBatch']> {
    if (this.#batcher.queued === 0) this.#latestIds = [];
    const results = this.#sender!.sendBatch(jobs);
    const ended = (): void => {
      this.#jobs -= jobs.length;
      if (this.#jobs > 0) return;
      this.#sender = undefined;
      this.#isBurst = false;
      this.#onIdle();
    };
    results.then(ended, ended);
    return results;
  }
}
