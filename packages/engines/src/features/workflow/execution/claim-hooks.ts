/** Applies the hooks `around` and `onFailed`, which are options of `Coordinator`, to the claims of runs. */

import { reasonOf } from '@quorate/patterns/base';
import type { ClaimedQueueJob, QueueOutcome } from '../../../ports/queue-store.ts';
import type { Work } from '../../../runtime/handlers/work.ts';
import type { HeldJob } from '../../queue/worker/attempt.ts';
import { FINAL_ERROR, type WithFinalError } from '../../queue/worker/hooks.ts';
import type { Definition } from '../definition/options.ts';
import { runIdOf } from '../storage/format/run.ts';
import { callbackOutcome } from './endings.ts';

type Outcome = (QueueOutcome & WithFinalError) | undefined;

export function identifyRun(name: string, job: ClaimedQueueJob): Pick<Work, 'kind' | 'name' | 'id'> {
  return { kind: 'workflow', name, id: runIdOf(job) };
}

/**
 * Runs one claim of a run, inside the `around` hook if there is one. The hook's `next()` lasts until the run waits or
 * ends, and rejects if the run has failed or is stuck.
 *
 * @param activate Executes the run. It never rejects.
 */
export async function runClaim(
  definition: Definition,
  claim: HeldJob,
  id: string,
  activate: () => Promise<Outcome>,
): Promise<Outcome> {
  const outcome = await (definition.context.hooks.hasAround ? around(definition, claim, id, activate) : activate());
  if (outcome?.kind === 'release' && outcome.restart !== undefined) claim.history.resealContext();
  return outcome;
}

async function around(
  definition: Definition,
  claim: HeldJob,
  id: string,
  activate: () => Promise<Outcome>,
): Promise<Outcome> {
  const { context, name } = definition;
  const { job, caller } = claim;
  let ended: { readonly outcome: Outcome } | undefined;
  try {
    await context.hooks.around(
      { kind: 'workflow', name, id, attempt: job.attempt, context: caller.context },
      async () => {
        ended = { outcome: await activate() };
        if (ended.outcome !== undefined && FINAL_ERROR in ended.outcome) throw ended.outcome[FINAL_ERROR];
      },
    );
  } catch (error) {
    if (ended === undefined) return callbackOutcome({ definition, id, describe: () => claim.describe() }, job, error);
    // The hook has thrown after the run was executed. The run's outcome stands, because a retry would replay the same
    // journal and reach the same outcome. So the hook's own error only causes a warning.
    if (error !== ended.outcome?.[FINAL_ERROR])
      context.warnings.once('QUORATE_LISTENER', `run ${id} has continued, but ${reasonOf(error)}`, {
        key: reasonOf(error),
        error,
      });
  }
  return ended!.outcome;
}
