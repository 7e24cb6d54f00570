import { Batcher } from '@quorate/env/async';
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { afterMicrotasks } from '../../../runtime/process/microtasks.ts';

/** The number of add requests that one queue may have in flight. Further jobs wait, and are then sent together. */
const IN_FLIGHT_MAX = 2;
/** The longest time that a job waits for earlier add requests to finish, in case they hang. */
const WAIT_MAX_MS = 50;
const JOBS_MAX = 100;
const DATA_MAX_LENGTH = 4096;

type Send = (queue: string, jobs: readonly NewQueueJob[]) => Promise<AddedIds>;

interface Lane {
  readonly batcher: Batcher<NewQueueJob, AddedIds>;
  /** The ids of the jobs that have not been sent. */
  readonly queuedIds: Set<string>;
  calls: number;
}

/**
 * Merges concurrent calls that each add one small job into one request. The calls of one tick share a request, and jobs
 * are sent in the order of their calls.
 */
export class AddBatcher {
  readonly #env: EngineEnv;
  readonly #send: Send;
  /** The batching state of each queue, by name. An entry exists only while a batched `add` call is in progress. */
  readonly #lanes = new Map<string, Lane>();

  constructor(env: EngineEnv, send: Send) {
    this.#env = env;
    this.#send = send;
  }

  add(queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    const [job] = jobs;
    if (job === undefined || jobs.length > 1 || job.dedupeKey !== undefined || job.data.length > DATA_MAX_LENGTH) {
      this.#lanes.get(queue)?.batcher.flush();
      return this.#send(queue, jobs);
    }
    const lane = this.#lanes.get(queue) ?? this.#open(queue);
    // A request must not contain an id twice. If a job with this id is still waiting to be sent, send that one now.
    if (lane.queuedIds.has(job.id)) lane.batcher.flush();
    lane.queuedIds.add(job.id);
    lane.calls += 1;
    const added = lane.batcher.add(job);
    const ended = (): void => void (--lane.calls === 0 && this.#lanes.delete(queue));
    added.then(ended, ended);
    return added;
  }

  #open(queue: string): Lane {
    const queuedIds = new Set<string>();
    const batcher = new Batcher<NewQueueJob, AddedIds>({
      concurrentMax: IN_FLIGHT_MAX,
      defer: afterMicrotasks,
      itemsMax: JOBS_MAX,
      waitMax: { env: this.#env, ms: WAIT_MAX_MS },
      send: async (jobs) => {
        for (const { id } of jobs) queuedIds.delete(id);
        return (await this.#send(queue, jobs)).map((id) => [id]);
      },
      // After a permanent error, each job is sent again alone, so that one refused job does not fail the others.
      isolates: (error) => !isTransient(error),
    });
    const lane = { batcher, queuedIds, calls: 0 };
    this.#lanes.set(queue, lane);
    return lane;
  }
}
