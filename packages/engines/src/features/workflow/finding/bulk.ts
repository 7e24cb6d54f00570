/** Cancels or redrives the runs that match a filter. */
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkKnown } from '../../../runtime/validation/arguments.ts';
import { redriveRun } from '../redrive.ts';
import { jobIdOf } from '../storage/format.ts';
import type { RunStore } from '../storage/run-store.ts';
import { CONDITIONS, isUnfiltered, queryOf, type WorkflowRunFilter } from './filter.ts';
import { changeAll } from './queries.ts';

/** It goes newest first, so that no run gets its key only to be cancelled. */
export async function cancelRuns(
  store: RunStore,
  filter: WorkflowRunFilter,
  cancel: (id: string) => Promise<boolean>,
): Promise<number> {
  checkKnown('workflow.cancelAll', filter, { ...CONDITIONS, state: true });
  const query = queryOf(filter);
  if (isUnfiltered(query))
    throw invalid(
      'cancelAll() needs a state, key, tag, idPrefix, since or until: to cancel every run, set since to new Date(0)',
    );
  if (query.phase === 'open' || query.phase === 'dead') return changeAll(store, query, cancel);
  if (query.phase !== undefined)
    throw invalid(`state must be queued, running, waiting or stuck, not ${shown(filter.state)}`);
  // A run that is cancelled in the first pass may be stuck by the second.
  const seen = new Set<string>();
  const cancelOnce = async (id: string): Promise<boolean> => seen.size < seen.add(id).size && cancel(id);
  const count = await changeAll(store, { ...query, phase: 'open' }, cancelOnce);
  return count + (await changeAll(store, { ...query, phase: 'dead' }, cancelOnce));
}

/** It goes oldest first, so that the runs of a key continue in their order. */
export async function redriveRuns(store: RunStore, filter: WorkflowRunFilter): Promise<number> {
  checkKnown('workflow.redriveAll', filter, { ...CONDITIONS, state: true });
  const { state = 'stuck' } = filter;
  if (state !== 'stuck' && state !== 'failed') throw invalid(`state must be stuck or failed, not ${shown(state)}`);
  const query = { ...queryOf({ ...filter, state }), isReversed: false };
  return changeAll(store, query, (id) => redriveRun(store, jobIdOf(store.workflow, id), { state }));
}
