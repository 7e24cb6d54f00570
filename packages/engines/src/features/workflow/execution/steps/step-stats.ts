/** Records the statistics of steps. */
import type { WorkflowCallEvent } from '@quorate/patterns/workflow';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { Meter } from '../../../stats/meter.ts';
import { jobIdOf } from '../../storage/format/run.ts';
import type { StepRequest } from '../function/function-host.ts';
import type { ClaimedRun } from '../journal/journal.ts';

/** Records one attempt of a step in the statistics. `failure` is undefined if the attempt has succeeded. */
export function recordStep(
  { definition: { context, name }, id }: Pick<ClaimedRun, 'definition' | 'id'>,
  { call, attempt }: StepRequest,
  tookMs: number,
  failure?: WorkflowCallEvent<ErrorDetails>,
): void {
  // Replies are not counted, because they run no code of the application. A cancelled step does not count as failed.
  if (call.type === 'reply' || failure?.kind === 'abandoned') return;
  const step = call.type === 'compensation' ? `${call.name} (compensation)` : call.name;
  const meter = Meter.of(context, `workflow/${name}`, step);
  if (meter === undefined) return;
  const tally = meter.tally();
  const jobId = failure && jobIdOf(name, id);
  tally.run.add(tookMs);
  if (failure?.kind === 'retry' && failure.untilMs !== undefined)
    for (const each of [meter, Meter.of(context, `workflow/${name}`)!])
      each.failure({
        outcome: 'retried',
        error: failure.error,
        jobId,
        attempt,
        step,
        delayMs: failure.untilMs - context.serverClock.now(),
      });
  else if (failure?.kind === 'retry' || failure?.kind === 'failed')
    meter.failure({ outcome: 'failed', error: failure.error, jobId, attempt });
  else tally.completed++;
}
