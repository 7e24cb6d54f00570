/** Chooses the version of a run that was started by a process without the workflow's code. */

import { reasonOf } from '@quorate/patterns/base';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { checkSize } from '../../../runtime/values/size.ts';
import { VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { Definition } from '../definition/options.ts';
import { MissingVersions } from '../queries/missing-versions.ts';
import { ANY_VERSION, type RunData, storedLimits } from '../storage/format/run.ts';
import { type RunCode, replacementOf } from '../storage/next-run.ts';

const CODEC_RETRY_MS = 5000;
const TOTAL_MAX = 2 ** 30;

/**
 * Returns the newest version of a workflow. The candidates are this process's own `version` and the versions of the
 * running workers. A worker's version is ignored if this process also has a function for it. Never rejects.
 */
export async function newestVersion({ context, name, version, functions }: Definition): Promise<number> {
  const running = await context.state(MissingVersions).versionsOf(name);
  return Math.max(version, ...running.filter((each) => !functions.has(each)));
}

export const newestCode = async (definition: Definition): Promise<RunCode> => ({
  version: await newestVersion(definition),
  limits: storedLimits(definition),
});

/**
 * Prepares a run for execution if it has `ANY_VERSION`, or if it replaces a finished run with the same id. Returns the
 * outcome for the current claim, which normally releases the job to the workers of the run's version. That release
 * stores the version, the limits and the encoded input, and drops the journal and inbox records of a replaced run.
 */
export async function completeStart(definition: Definition, { replacing, ...data }: RunData): Promise<QueueOutcome> {
  const { values, warnings } = definition.context;
  const { version, limits } = data.version === ANY_VERSION ? await newestCode(definition) : data;
  try {
    // An input that cannot be decoded stays as it is.
    const run = { ...values.unpack(data, ['input'], 'inspect'), version, limits };
    const text = checkSize('the input', JSON.stringify(values.pack(run, ['input'])), VALUE_MAX_BYTES);
    const { journal = 0, inbox = 0 } = data.restart ?? {};
    // The store counts the number and size of each job's signals. A new run must not inherit the totals of the run that
    // it replaces. The store subtracts `signals` from the totals and stops at 0, so `TOTAL_MAX` resets them.
    const dropped = replacing === undefined ? 0 : TOTAL_MAX;
    const signals = { count: dropped, sizeBytes: dropped };
    const restart = { data: text, journalFrom: Math.max(0, journal - 1), inboxFrom: inbox, signals };
    const claim = replacing && replacementOf(replacing.context);
    return { kind: 'release', delayMs: 0, version, follows: { journal }, restart, ...claim };
  } catch (error) {
    if (isCallbackFailure(error)) {
      const message = `workflow ${definition.name} cannot encode an input, and keeps trying: ${reasonOf(error)}`;
      warnings.once('QUORATE_WORKFLOW', message, { error });
      return { kind: 'release', delayMs: CODEC_RETRY_MS };
    }
    return { kind: 'fail', error: values.encodeText(reasonOf(error)) };
  }
}
