/** Moves the jobs that `quorate_add_job()` has stored into their queue. Each has an id, so a repeat adds nothing. */
import { reasonOf } from '@quorate/patterns/base';
import { INTAKE_PREFIX, type IntakeRequest } from '../../ports/queue-intake.ts';
import type { NewQueueJob, QueueOutcome } from '../../ports/queue-store.ts';
import type { Context } from '../../runtime/context.ts';
import { isCallbackFailure } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { HeldJob } from './attempt.ts';
import { type Companion, companionQueueOf } from './companions.ts';
import { newJob, VALUE_MAX_BYTES } from './new-jobs.ts';
import { withContent } from './used-ids.ts';

const JOBS_AT_ONCE = 200;
const RETRY_MS = 1000;

export function intakeCompanion(
  context: Context<unknown>,
  queue: string,
  add: (job: NewQueueJob) => Promise<unknown>,
): Companion {
  const { env, values, warnings } = context;
  const intake = companionQueueOf(INTAKE_PREFIX, queue);

  const reject = (id: string, error: unknown): QueueOutcome => {
    const message = `queue ${queue} has rejected a job from SQL, which is now dead letter ${id} of queue ${intake}: ${reasonOf(error)}`;
    warnings.emit('QUORATE_QUEUE', message, error);
    return { kind: 'fail', error: values.encodeText(reasonOf(error)) };
  };

  const retry = (attempt: number, error: unknown): QueueOutcome => {
    if (isCallbackFailure(error))
      warnings.once('QUORATE_QUEUE', `queue ${queue} keeps retrying a job from SQL: ${reasonOf(error)}`, { error });
    return { kind: 'retry', error: values.encodeText(reasonOf(error)), delayMs: RETRY_MS * Math.min(attempt, 60) };
  };

  const move = async ({ job: { id: ownId, data, key, attempt } }: HeldJob): Promise<QueueOutcome> => {
    let job: NewQueueJob;
    try {
      const { id, payload, runAtMs, whenUsed }: IntakeRequest = JSON.parse(data);
      const runAt = runAtMs === null ? undefined : new Date(runAtMs);
      job = newJob(env, values.encode('payload', payload, VALUE_MAX_BYTES), { id, key, runAt }, queue);
      if (id !== ownId) job = withContent(values, job, payload, { whenUsed });
    } catch (error) {
      return isCallbackFailure(error) ? retry(attempt, error) : reject(ownId, error);
    }
    try {
      // A repeat must not bring back a job that has been cancelled meanwhile.
      await add({ ...job, replacesCancelled: attempt === 1 });
      return { kind: 'complete', result: undefined };
    } catch (error) {
      const isStopping = error instanceof EngineError && error.reason === 'job-stopping';
      if (isStopping) return { kind: 'release', delayMs: RETRY_MS };
      if (error instanceof EngineError && (error.code === 'mismatch' || error.reason === 'too-large'))
        return reject(ownId, error);
      return retry(attempt, error);
    }
  };

  return { queue: intake, concurrentMax: JOBS_AT_ONCE, handler: () => move };
}
