/** Cancels or redrives the runs that match a filter. */
import { type EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkFunction } from '../../../runtime/validation/arguments.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import type { WorkflowRedriveOptions } from '../definition/options.ts';
import { isUnfiltered, queryOf, type WorkflowRunFilter } from '../queries/filter.ts';
import { changeAll } from '../queries/queries.ts';
import { startAllCommitted } from '../storage/committed-starts.ts';
import { jobIdOf } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import { applyProposal, checkRedrive, proposalFor } from './redrive.ts';

/**
 * Cancels the matching runs, newest first. If the oldest run of a key were cancelled first, the next would start just
 * before its own cancellation.
 */
export async function cancelRuns(
  store: RunStore,
  filter: WorkflowRunFilter,
  schema: QueueSchema | undefined,
  cancel: (id: string) => Promise<boolean>,
): Promise<number> {
  const query = queryOf(filter);
  if (isUnfiltered(query))
    throw invalid(
      'cancelAll() needs a state, key, tag, idPrefix or time: to cancel every run, set since to new Date(0)',
    );
  if (store.seen === undefined) await startAllCommitted(store, schema);
  if (query.phase === 'open' || query.phase === 'dead') return changeAll(store, query, cancel);
  if (query.phase !== undefined)
    throw invalid(`state must be queued, running, waiting or stuck, not ${shown(filter.state)}`);
  // Cancel the runs that are not stuck, and then the stuck ones. A run can become stuck after its cancellation and be
  // listed a second time, so `seen` ensures that it counts only once.
  const seen = new Set<string>();
  const cancelOnce = async (id: string): Promise<boolean> => seen.size < seen.add(id).size && cancel(id);
  const count = await changeAll(store, { ...query, phase: 'open' }, cancelOnce);
  return count + (await changeAll(store, { ...query, phase: 'dead' }, cancelOnce));
}

/** Options of {@link WorkflowRuns.redriveAll}, besides its filter. */
export interface WorkflowRedriveAllOptions
  extends Pick<WorkflowRedriveOptions, 'afterUndone' | 'calls' | 'outOfOrder'> {
  /** Called for each run that is skipped, with the error of its `redrive()`. By default, each causes a warning. */
  readonly onSkipped?: ((id: string, error: EngineError) => void) | undefined;
}

/** Redrives the matching runs, oldest first, so that the runs of a key continue in their order. */
export async function redriveRuns(
  store: RunStore,
  filter: WorkflowRunFilter,
  options: WorkflowRedriveAllOptions,
): Promise<number> {
  const { state = 'stuck' } = filter;
  if (state !== 'stuck' && state !== 'failed') throw invalid(`state must be stuck or failed, not ${shown(state)}`);
  const warn = (_: string, { message }: EngineError): void => store.context.warnings.emit('QUORATE_WORKFLOW', message);
  const { onSkipped = warn, ...choices } = options;
  checkFunction('onSkipped', onSkipped);
  checkRedrive(choices);
  return changeAll(store, { ...queryOf({ ...filter, state }), isReversed: false }, async (id) => {
    const proposal = await proposalFor(store, jobIdOf(store.workflow, id), { ...choices, state });
    if (proposal?.error === undefined) return proposal !== undefined && applyProposal(store, proposal);
    onSkipped(id, proposal.error);
    return false;
  });
}
