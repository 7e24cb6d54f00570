/** Enforces `entriesMax` and `sizeMaxBytes` on the journal and the signals of a run. */
import type { QueueOutcome } from '../../../../ports/queue-store.ts';
import type { ExecutingRun } from '../effects.ts';

/** Halts a run that has exceeded a limit, and warns of one that has used half of it. */
export function checkLimits(run: ExecutingRun): void {
  const { context, name } = run.definition;
  if (run.journal.usage > 1) run.work.halt ??= () => oversizedOutcome(run);
  else if (run.journal.usage > 0.5) {
    const message = `run ${run.id} of workflow ${name} has used half of its ${describeLimit(run)}: call wf.restart(), split it into child workflows, or return smaller results`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `limit ${name}/${run.id}` });
  }
}

function describeLimit(run: ExecutingRun): string {
  const { entriesMax, sizeMaxBytes } = run.definition;
  const isCount = run.journal.count / entriesMax >= run.journal.sizeBytes / sizeMaxBytes;
  return isCount ? `entriesMax of ${entriesMax}` : `sizeMaxBytes of ${sizeMaxBytes}`;
}

export function oversizedOutcome(run: ExecutingRun): QueueOutcome {
  const why = `its journal and signals exceed the ${describeLimit(run)}: raise that limit, or terminate the run`;
  return run.stuck({ why });
}
