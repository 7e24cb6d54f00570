/**
 * Stores the timers of runs that have both a key and a deadline. No worker can claim a run while it waits for its key,
 * so a separate delayed job enforces the deadline. `deadline-timers.ts` handles those jobs.
 */

import { Batcher } from '@quorate/env/async';
import type { NewQueueJob, QueueStore } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { Queue } from '../../queue/queue.ts';
import { Companions, companionQueueOf } from '../../queue-jobs/companion-queues.ts';
import { newJob } from '../../queue-jobs/new-jobs.ts';
import { BATCH } from './format/records.ts';
import { payloadOf } from './format/run.ts';

export const DEADLINE_QUEUE_PREFIX = 'quorate/deadlines/';

/** The payload of a timer. */
export interface Timer {
  readonly jobId: string;
  readonly atMs: number;
}

type Run = Pick<NewQueueJob, 'id' | 'key' | 'data'>;

/** The part of `RunStore` that the deadline timers use. */
interface Store {
  readonly context: Context<unknown>;
  readonly workflow: string;
  readonly timeoutMs: number;
  readonly port: QueueStore<unknown>;
  request<T>(send: () => Promise<T>): Promise<T>;
}

export const deadlineQueueOf = (workflow: string): string => companionQueueOf(DEADLINE_QUEUE_PREFIX, workflow);

export class DeadlineTimers {
  readonly #store: Store;
  readonly #queue: Queue<unknown, unknown, unknown>;
  readonly #removals: Batcher<string, void>;

  constructor(store: Store) {
    const { context, workflow, timeoutMs, port } = store;
    const name = deadlineQueueOf(workflow);
    this.#store = store;
    this.#queue = new Queue(context, name, { timeoutMs });
    const send = async (ids: readonly string[]): Promise<undefined[]> => {
      const distinct = [...new Set(ids)];
      if ((await store.request(() => port.cancel(name, distinct))) > 0)
        await store.request(() => port.delete(name, distinct));
      return ids.map(() => undefined);
    };
    this.#removals = new Batcher({ ...BATCH, concurrentMax: 2, send });
  }

  /** Adds a delayed job that enforces the deadline for each of `runs` that has both a key and a deadline. */
  async add(runs: readonly Run[], tx?: unknown): Promise<void> {
    const timers = runs.flatMap((run) => this.#timerOf(run) ?? []);
    if (timers.length === 0) return;
    await this.#queue.addJobs(timers, tx);
    this.#store.context.state(Companions).wake(this.#queue.name);
  }

  addWithin(tx: unknown, run: Run): void {
    const timer = this.#timerOf(run);
    if (timer !== undefined) this.#queue.addJobsWithin(tx, [timer]);
  }

  /**
   * Removes the deadline timer of `run`, if it has one. Never rejects, because a leftover timer has no effect.
   *
   * @param stored The payload of an existing run with the same id, if that run has kept `run` from being added. If both
   * runs have the same timer, the timer is kept.
   */
  async remove(run: Run, stored?: string): Promise<void> {
    const id = this.#timerOf(run)?.id;
    if (id === undefined || (stored !== undefined && id === this.#timerOf({ ...run, data: stored })?.id)) return;
    await this.#removals.add(id).catch(() => {});
  }

  #timerOf({ id: jobId, key, data }: Run): NewQueueJob | undefined {
    if (key === undefined) return undefined;
    const { deadline, token } = payloadOf({ data });
    if (deadline === undefined) return undefined;
    const timer: Timer = { jobId, atMs: deadline.atMs };
    const id = fingerprintOf([`${jobId} ${token} ${deadline.atMs}`]).slice(0, 24);
    return { ...newJob(this.#store.context.env, JSON.stringify(timer), {}), id, isNamed: true, runAtMs: deadline.atMs };
  }
}
