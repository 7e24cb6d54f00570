/**
 * Leaves a run to other workers if it does not match this worker's code after a patch that the code does not know.
 * During a rolling deployment, a worker with the new code then continues it.
 */
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { shown } from '../../../runtime/errors/engine-error.ts';
import type { HeldJob } from '../../queue/worker/attempt.ts';
import { postponement, stuckOutcome } from './endings.ts';
import { type Defect, describeDefect } from './function/function-host.ts';
import type { ClaimedRun, Journal } from './journal/journal.ts';

/** If no worker with the patch has claimed the run for this long, the run is stuck. */
const LEFT_MAX_MS = 3_600_000;
const CODE = 'unknown-patch';

/**
 * Returns the outcome of such a mismatch. The job's last error says since when the run has been left. Any claim that
 * ends otherwise replaces that error.
 */
export function unknownPatchOutcome(
  run: ClaimedRun & { readonly journal: Journal },
  { history }: HeldJob,
  defect: Defect,
): QueueOutcome {
  const { context, name } = run.definition;
  const nowMs = context.serverClock.now();
  const sinceMs = history.lastError?.code === CODE ? history.lastErrorAtMs! : nowMs;
  const patch = `the patch ${shown(defect.unknownPatch)}`;
  if (nowMs - sinceMs >= LEFT_MAX_MS) {
    history.setRetried(nowMs, undefined);
    const why = `${defect.why}. No worker whose code asks for ${patch} has continued the run for an hour`;
    return { ...stuckOutcome(run, { ...defect, why }), follows: run.journal.follows };
  }
  const message = `it waits for a worker whose code asks for ${patch}: ${describeDefect(defect)}`;
  history.setRetried(sinceMs, { name: 'Error', code: CODE, message });
  const warning = `run ${run.id} of workflow ${name} is left to other workers, because ${message}`;
  context.warnings.once('QUORATE_WORKFLOW', warning, {
    key: `patch ${name} ${defect.unknownPatch}`,
    work: context.hooks.fieldsOf(run.describe()),
  });
  return postponement(run.journal, nowMs - sinceMs);
}
