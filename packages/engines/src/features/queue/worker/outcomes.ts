/** Turns the result or the error of an attempt into the outcome to store. */

import { reasonOf } from '@quorate/patterns/base';
import type { ClaimedQueueJob, QueueOutcome } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError, truncate } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../runtime/errors/retry-decision.ts';
import { guardedDelay } from '../../../runtime/handlers/listeners.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { awaitCodec } from '../../../runtime/values/await-codec.ts';
import type { JobHistory } from '../history.ts';
import type { WorkSettings } from '../options.ts';

/** The part of an attempt that decides its outcome. */
interface Attempt<Tx> {
  readonly config: {
    readonly context: Context<Tx>;
    readonly name: string;
    readonly handler: { readonly kind: string };
    readonly settings: WorkSettings;
  };
  readonly id: string;
  readonly job: ClaimedQueueJob;
  readonly attemptsMax: number;
  readonly history: JobHistory;
  error: unknown;
  describe(): StoredWork;
  resultText(result: unknown): string | undefined;
}

const ERROR_MAX_LENGTH = 2000;

const completion = (result: string | undefined): QueueOutcome => ({ kind: 'complete', result });

/** Returns a promise only if the codec fails at first. */
export function completionWith<Tx>(attempt: Attempt<Tx>, result: unknown): QueueOutcome | Promise<QueueOutcome> {
  const { context } = attempt.config;
  const text = awaitCodec(context, () => attempt.resultText(result));
  if (!(text instanceof Promise)) return completion(text);
  return text.catch((error) => context.values.encodeRefusal(error)).then(completion);
}

/** Decides between a retry and a dead letter. */
export function failureOf<Tx>(attempt: Attempt<Tx>, error: unknown): QueueOutcome {
  const { context, name } = attempt.config;
  record(attempt, error);
  const failures = attempt.job.attempt - attempt.job.crashes;
  const text = truncate(reasonOf(error), ERROR_MAX_LENGTH);
  const decision = decideRetry(error, {
    hasAttemptsLeft: failures < attempt.attemptsMax,
    delayMs: () => retryDelayOf(attempt.config, failures, error),
  });
  if (decision.kind === 'give-up') return deadLetter(attempt, text, error);
  const message = `job ${attempt.id} of queue ${name} failed and will be retried: ${text}`;
  context.warnings.once('QUORATE_QUEUE', message, {
    key: `retry ${name} ${text}`,
    error,
    work: context.hooks.fieldsOf(attempt.describe()),
  });
  return { kind: 'retry', error: context.values.encodeText(text), delayMs: decision.delayMs };
}

/** Returns the outcome that dead-letters a job which has been found to crash its workers. */
export function crashFailureOf<Tx>(attempt: Attempt<Tx>): QueueOutcome {
  const text = `its worker crashed or stalled ${attempt.job.crashes} times`;
  if (attempt.config.handler.kind !== 'outcome')
    record(attempt, new EngineError('refused', text, { reason: 'job-failed' }));
  attempt.history.isolation = undefined;
  return deadLetter(attempt, text);
}

function record<Tx>(attempt: Attempt<Tx>, error: unknown): void {
  attempt.error = error;
  attempt.history.fail(attempt.job.attempt, attempt.config.context.env.clock.wall(), errorDetailsOf(error));
}

function deadLetter<Tx>(attempt: Attempt<Tx>, error: string, thrown?: unknown): QueueOutcome {
  const { context, name } = attempt.config;
  const work = attempt.describe();
  const message = `job ${attempt.id} of queue ${name} is being dead-lettered: ${error}`;
  const fields = context.hooks.fieldsOf(work, work.kind === 'queue' ? 'dead' : 'stuck');
  context.warnings.emit('QUORATE_QUEUE', message, thrown, fields);
  return { kind: 'fail', error: context.values.encodeText(error) };
}

function retryDelayOf<Tx>(
  { context, name, settings }: Attempt<Tx>['config'],
  failures: number,
  error: unknown,
): number {
  const { retryDelayMs, defaultDelayMs } = settings;
  const delayMs = guardedDelay(context.warnings, 'QUORATE_QUEUE', `queue ${name}`, retryDelayMs, defaultDelayMs);
  return delayMs(failures, error);
}
