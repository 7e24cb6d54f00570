/**
 * Deletes the expired runs of a workflow if some of its runs are children or have failed. The store's own retention
 * considers only a run's age. This sweeper keeps a child while a redrive of its parent may need it, and a failed run
 * while signals with `startWith` wait for it.
 */

import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import type { Sweeper } from '../../queue/options.ts';
import { queryOf } from '../queries/filter.ts';
import { withValues } from '../queries/large-jobs.ts';
import { groupsOf } from '../queries/queries.ts';
import { jobIdOf, payloadOf } from '../storage/format/run.ts';
import { PARENT_PREFIX } from '../storage/format/terms.ts';
import { markRun, unmarkRun } from '../storage/held-runs.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';

const FINISHED = ['completed', 'failed', 'cancelled', 'terminated'] as const;
/**
 * The pause between two passes that delete expired runs. It is the largest of `minMs`, `fraction` times `keepMs`, and
 * `multiple` times the duration of the previous pass.
 */
const PAUSE = { fraction: 0.01, multiple: 10, minMs: 1000 };
const RETRY_MS = 10_000;

export class RunSweeper implements Sweeper {
  isActive = true;
  readonly #store: RunStore;
  #nextAt: number = Number.NEGATIVE_INFINITY;
  /** When a pass last found that no run of this workflow is a child or has failed. */
  #unneededAt: number = Number.NEGATIVE_INFINITY;
  #pass: AsyncGenerator<void> | undefined;

  constructor(store: RunStore) {
    this.#store = store;
  }

  get dueAt(): number {
    return this.isActive ? this.#nextAt : Number.POSITIVE_INFINITY;
  }

  async sweep(keepMs: number): Promise<void> {
    const { clock } = this.#store.context.env;
    // While the sweeper is inactive, the store deletes runs by age, and could delete one that must be kept. There
    // was no such run at `#unneededAt`, so none is old enough before `#unneededAt + keepMs`. The sweeper becomes active
    // again halfway to that time, as a safety margin.
    this.isActive = clock.monotonic() >= this.#unneededAt + keepMs / 2;
    if (clock.monotonic() < this.dueAt) return;
    try {
      this.#pass ??= this.#deleteOld(keepMs);
      if (!(await this.#pass.next()).done) return;
    } catch {
      // Retry later without a warning, because the worker already reports a failing backend.
      this.#nextAt = clock.monotonic() + RETRY_MS;
    }
    this.#pass = undefined;
  }

  /**
   * Makes one pass that deletes the expired runs. It yields after each batch of runs, so that one call of `sweep()`
   * does little work.
   */
  async *#deleteOld(keepMs: number): AsyncGenerator<void> {
    const store = this.#store;
    const { context, port, queue } = store;
    const startedAt = context.env.clock.monotonic();
    const hasChild = (await store.request(() => port.search(queue, { prefix: PARENT_PREFIX }, 1))).length > 0;
    if (!hasChild && (await store.request(() => port.countPhase(queue, 'failed', 1))) === 0) {
      this.#unneededAt = startedAt;
      this.isActive = false;
      return;
    }
    await context.serverClock.refresh();
    const untilMs = Math.max(0, Math.floor(context.serverClock.now() - keepMs));
    for (const state of FINISHED)
      for await (const group of groupsOf(store, queryOf({ state, until: new Date(untilMs) }))) {
        const old = group.filter(({ finishedAtMs }) => finishedAtMs! <= untilMs);
        const needed = await neededChildren(store, old);
        let expired = old.filter((job) => !needed.has(job));
        const expire = async (job: StoredQueueJob) =>
          (await markRun(store, job.id, payloadOf(job), 'expired')) ? job : undefined;
        if (state === 'failed') expired = await readEach(expired, expire);
        const ids = expired.map(({ id }) => id);
        const jobState = state === 'completed' ? state : 'cancelled';
        // The condition spares a run that has replaced an expired one meanwhile, and has already ended.
        const condition = { states: [jobState], addedUntilMs: untilMs, finishedUntilMs: untilMs } as const;
        if (ids.length > 0) await store.request(() => port.delete(queue, ids, jobState, condition));
        await readEach(expired, (job) => unmarkRun(store, job));
        yield;
      }
    const now = context.env.clock.monotonic();
    this.#nextAt = now + Math.ceil(Math.max(PAUSE.minMs, PAUSE.fraction * keepMs, PAUSE.multiple * (now - startedAt)));
  }
}

/** Returns the jobs that a redrive of their parent may need. */
async function neededChildren({ context }: RunStore, jobs: readonly StoredQueueJob[]): Promise<Set<StoredQueueJob>> {
  const children = jobs.flatMap((job) => {
    const { parent } = payloadOf(job);
    return parent === undefined ? [] : { job, ...parent, parentId: jobIdOf(parent.workflow, parent.id) };
  });
  const needed = new Set<StoredQueueJob>();
  for (const [workflow, group] of Map.groupBy(children, (child) => child.workflow)) {
    const store = context.state(RunStores).of(workflow);
    const byParent = Map.groupBy(group, ({ parentId }) => parentId);
    const parents = await store.request(() => store.port.get(store.queue, [...byParent.keys()], 0));
    for await (const parent of withValues(store, parents)) {
      const { restart } = payloadOf(parent);
      for (const { job, epoch = 0 } of byParent.get(parent.id)!) {
        // `isCurrent` is false if the parent's id now belongs to a newer run, or if the parent has restarted since it
        // started this child.
        const isCurrent = parent.addedAtMs <= job.addedAtMs && epoch >= (restart?.epoch ?? 0);
        // A completed child of a completed parent is not needed. A redrive takes its result from the parent's journal,
        // or starts a new child.
        if (isCurrent && !(parent.state === 'completed' && job.state === 'completed')) needed.add(job);
      }
    }
  }
  return needed;
}
