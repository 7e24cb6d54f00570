/**
 * Indexes the runs that were stored before the index existed. The first worker or query of a workflow reads all its
 * runs once, and then writes a record which marks the index as complete.
 */

import type { JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import type { QueueJobState, StoredQueueJob } from '../../../ports/queue-store.ts';
import { readRecords } from '../../../runtime/async/read-records.ts';
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import { stateOf } from '../storage/format/outcome.ts';
import { fieldsIn, isRun } from '../storage/format/run.ts';
import { termsOf } from '../storage/format/terms.ts';
import type { RunStore } from '../storage/run-store.ts';
import { phaseOf } from './filter.ts';
import { withValues } from './large-jobs.ts';

const PAGE = 1000;
/**
 * The job states, in the order in which `#fill` lists and indexes their runs. An unclaimed run can only move to a later
 * state in this list, so `#fill` cannot miss it. A claimed run can move to a state that `#fill` has already listed. The
 * run's worker therefore indexes that run with `addClaimed`.
 */
const STATES: readonly QueueJobState[] = ['dead', 'delayed', 'waiting', 'running', 'completed', 'cancelled'];

type Job = Pick<StoredQueueJob, 'id' | 'data' | 'key'>;

const recordKeyOf = ({ workflow }: RunStore): string => `workflow-index/${fingerprintOf([workflow])}`;

function unindexed({ id, data, key }: Job, phase: JobPhase): UnindexedJob {
  const run = fieldsIn(data);
  return { id, phase, terms: termsOf(isRun(run) ? run : { id }, key) };
}

export class Backfills {
  readonly #context: Context<unknown>;
  readonly #running = new Map<string, Promise<void>>();
  readonly #complete = new Set<string>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Resolves once every run of the workflow is in the index. */
  async ensure(store: RunStore): Promise<void> {
    const { workflow } = store;
    if (this.#complete.has(workflow)) return;
    await this.#running.getOrInsertComputed(workflow, () =>
      this.#fill(store).finally(() => this.#running.delete(workflow)),
    );
  }

  /** Like `ensure`, for several workflows. It uses one batched read to find out whose indexes are already complete. */
  async ensureEach(stores: readonly RunStore[], timeoutMs: number | undefined): Promise<void> {
    const { env, backend } = this.#context;
    const unknown = stores.filter(({ workflow }) => !this.#complete.has(workflow));
    const found = await readRecords(withTimeouts(env, backend.records, timeoutMs), unknown.map(recordKeyOf));
    for (const store of unknown) {
      if (found.has(recordKeyOf(store))) this.#complete.add(store.workflow);
      else await this.ensure(store);
    }
  }

  /**
   * Adds a claimed run to the index, unless the index is known to be complete. `#fill` lists runs state by state, and
   * would miss this run if it moved to a state that has already been listed.
   */
  async addClaimed(store: RunStore, job: Job): Promise<void> {
    if (!this.#complete.has(store.workflow))
      await store.request(() => store.port.addToIndex(store.queue, [unindexed(job, 'open')]));
  }

  async #fill(store: RunStore): Promise<void> {
    const { records } = this.#context.backend;
    const key = recordKeyOf(store);
    if ((await store.call(() => records.get(key))) === undefined) {
      const counts = await store.call(() => store.port.counts(store.queue, 1));
      if (STATES.some((state) => counts[state] > 0)) for (const state of STATES) await this.#fillState(store, state);
      const value = new TextEncoder().encode(JSON.stringify({ workflow: store.workflow }));
      // This record marks the index as complete, so that other processes need not list the runs again. A failure to
      // write it is ignored, because this process may have read-only access.
      await store.call(() => records.put(key, value, 0n)).catch(() => {});
    }
    this.#complete.add(store.workflow);
  }

  async #fillState(store: RunStore, state: QueueJobState): Promise<void> {
    const { port, queue } = store;
    for await (const page of store.pages(state, PAGE, 4096)) {
      this.#context.shutdown.closing.throwIfAborted();
      const missing = page.filter(({ index }) => index === undefined);
      const jobs: UnindexedJob[] = [];
      for await (const job of withValues(store, missing)) jobs.push(unindexed(job, phaseOf(stateOf(job))));
      if (jobs.length > 0) await store.call(() => port.addToIndex(queue, jobs));
    }
  }
}
