/** Limits a bulk change to the runs that an operator was shown, for example in a confirmation prompt. */
import type { Context } from '../../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import type { Seen } from '../../queue/management/seen-jobs.ts';
import { deleteRuns } from '../control/deletion.ts';
import { queryOf, type WorkflowRunFilter } from '../queries/filter.ts';
import { groupsOf } from '../queries/queries.ts';
import { WorkflowRuns } from './runs.ts';

/** A `WorkflowRuns` that cancels, redrives and deletes only the runs that `seen` selects. */
export class SeenRuns extends WorkflowRuns {
  constructor(context: Context<unknown>, name: string, seen: Seen) {
    super(context, name, REQUEST_TIMEOUT_MS, undefined, seen);
  }

  /** Deletes the runs that both `seen` and `filter` select, in groups. Yields the number deleted in each group. */
  async *deleteAll(filter: WorkflowRunFilter): AsyncGenerator<number, void> {
    for await (const group of groupsOf(this.store, queryOf(filter))) yield await deleteRuns(this.store, group);
  }
}
