/** Limits a bulk change to the runs that an operator was shown, for example in a confirmation prompt. */
import type { Context } from '../../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { PAGE_MAX } from '../../queue/management/bulk.ts';
import type { Seen } from '../../queue/management/seen-jobs.ts';
import { WorkflowRuns } from '../runs.ts';
import { Backfills } from './backfill.ts';
import { deleteRuns } from './deletion.ts';
import { queryOf, type WorkflowRunFilter } from './filter.ts';
import { groupsOf } from './queries.ts';
import { search } from './search.ts';

/** A `WorkflowRuns` that cancels, redrives and deletes only the runs that `seen` selects. */
export class SeenRuns extends WorkflowRuns {
  constructor(context: Context<unknown>, name: string, seen: Seen) {
    super(context, name, REQUEST_TIMEOUT_MS, undefined, seen);
  }

  /**
   * Yields the job ids of the runs that both `seen` and `filter` select, in pages and newest first. If `filter` has no
   * state, only unfinished runs are included, and the stuck runs come after the others.
   */
  async *ids(filter: WorkflowRunFilter): AsyncGenerator<readonly string[], void> {
    const { store } = this;
    await store.context.state(Backfills).ensure(store);
    const query = queryOf(filter);
    for (const phase of query.phase === undefined ? (['open', 'dead'] as const) : [query.phase])
      for await (const jobs of search(store, { ...query, phase }, PAGE_MAX, 0))
        yield jobs.filter((job) => store.isSeen(job)).map(({ id }) => id);
  }

  /** Deletes the runs that both `seen` and `filter` select, in groups. Yields the number deleted in each group. */
  async *deleteAll(filter: WorkflowRunFilter): AsyncGenerator<number, void> {
    for await (const group of groupsOf(this.store, queryOf(filter))) yield await deleteRuns(this.store, group);
  }
}
