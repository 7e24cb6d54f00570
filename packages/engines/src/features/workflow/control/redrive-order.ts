/** Keeps a redrive from overwriting the work of a later run with the same ordered key. */

import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { EngineError, shown } from '../../../runtime/errors/engine-error.ts';
import { type RunQuery, timeDigits } from '../queries/filter.ts';
import { jobsOf } from '../queries/queries.ts';
import { stateOf } from '../storage/format/outcome.ts';
import { payloadOf, runIdOf } from '../storage/format/run.ts';
import { keyTerm } from '../storage/format/terms.ts';
import type { RunStore } from '../storage/run-store.ts';
import type { Proposal } from './redrive-plan.ts';

/** Adds to a proposal the later run that it could overwrite, and refuses it unless the caller accepts that. */
export async function withLaterRun(store: RunStore, proposal: Proposal, isAccepted: boolean): Promise<Proposal> {
  const { job, plan } = proposal;
  const later = await laterRunOf(store, job);
  if (later === undefined) return proposal;
  const laterRun = { id: runIdOf(later), state: stateOf(later) };
  if (isAccepted) return { ...proposal, plan: { ...plan, laterRun } };
  const subject = `run ${runIdOf(job)} of workflow ${store.workflow}`;
  const why = `could overwrite the work of run ${laterRun.id}, which has the same key ${shown(job.key)}, was started later and is ${laterRun.state}. Set outOfOrder to redrive it anyway`;
  const message = plan.refusal === undefined ? `${subject} ${why}` : `${plan.refusal}. It also ${why}`;
  const error = new EngineError('refused', message, { reason: proposal.error?.reason ?? 'redrive-undecided' });
  return { ...proposal, plan: { ...plan, laterRun, refusal: message }, error };
}

/** Returns a later run with the job's ordered key that has completed, or that would end before the redriven run. */
async function laterRunOf(store: RunStore, job: StoredQueueJob): Promise<StoredQueueJob | undefined> {
  const { isOrdered, parent, origin } = payloadOf(job);
  // No run can have overtaken a stuck run that holds its key.
  if (isOrdered !== true || parent !== undefined || job.holdsKey === true) return undefined;
  // A run that `startWith` has begun reuses the job of an earlier run, and with it that run's position.
  const hasOwnPosition = job.index !== undefined && (origin?.atMs ?? 0) <= job.addedAtMs;
  const after = hasOwnPosition ? job.index!.position : timeDigits(Math.max(job.addedAtMs, origin?.atMs ?? 0) + 1);
  const first = async (query: Pick<RunQuery, 'phase' | 'after'>): Promise<StoredQueueJob | undefined> => {
    for await (const each of jobsOf(store, { ...query, terms: [keyTerm(job.key!)], isReversed: false }, 2))
      if (each.id !== job.id) return each;
    return undefined;
  };
  // Read in the order in which a run passes through the phases, so that one that moves on meanwhile is still found.
  const open = await first({ phase: 'open', after });
  const ended = (await first({ phase: 'dead', after })) ?? (await first({ phase: 'completed', after }));
  if (ended !== undefined || open === undefined || open.startedAtMs !== undefined) return ended ?? open;
  // The redriven run goes ahead of a run that has not begun, unless that run is already first in the key's line.
  const earlier = [await first({ phase: 'open' }), await first({ phase: 'dead' })];
  return earlier.some((each) => each !== undefined && each.index!.position < after) ? undefined : open;
}
