/**
 * How the state and the outcome of a run are stored in its job. A completed job has the function's result. A cancelled
 * job has a {@link RunFailure}, unless it was terminated. A dead letter is a stuck run.
 */
import type { QueueJobState, StoredQueueJob } from '../../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { asciiJson } from '../../../../runtime/values/ascii-json.ts';
import { type Reading, readableError, type Values } from '../../../../runtime/values/values.ts';
import type { WorkflowRunState } from '../../definition/run-state.ts';
import { abortError, type Outcome, type Proof } from './run.ts';

export const JOB_STATES: Readonly<Record<WorkflowRunState, QueueJobState>> = {
  queued: 'waiting',
  running: 'running',
  waiting: 'delayed',
  stuck: 'dead',
  completed: 'completed',
  failed: 'cancelled',
  cancelled: 'cancelled',
  terminated: 'cancelled',
};

export interface RunFailure {
  readonly state: 'failed' | 'cancelled';
  readonly error: ErrorDetails;
  /** Set if the run's deadline has cancelled it. Unlike `error`, it can be read without the application's codec. */
  readonly hasMissedDeadline?: true | undefined;
  /**
   * The `proof` of the cancellation message, if the run was cancelled before any worker had claimed it. The message
   * that reports the run's end to its parent carries the same proof.
   */
  readonly proof?: Proof | undefined;
}

/** Serialises the failure of a failed or cancelled run. The text is stored as the result of the run's job. */
export function failureText(values: Values, failure: RunFailure): string {
  const hasMissedDeadline = (failure.state === 'cancelled' && isMissedDeadline(failure.error)) || undefined;
  return JSON.stringify(values.pack({ ...failure, hasMissedDeadline }, ['error']));
}

/** The `reason` of the error with which a deadline cancels a run. Such a run is reported as a failure. */
export const DEADLINE_MISSED = 'deadline-missed';
export const isMissedDeadline = (error: ErrorDetails): boolean => error.fields?.['reason'] === DEADLINE_MISSED;

/**
 * Serialises the reason why a run is stuck. The text is stored as the error of the run's job. It is ASCII, so that a
 * database accepts it whatever its encoding.
 */
export const stuckText = (why: string, error: ErrorDetails | undefined): string => asciiJson({ stuck: why, error });

/** The inverse of `stuckText`. It also accepts a plain reason, which the queue itself and earlier releases store. */
export const stuckOf = (text: string | undefined): { stuck: string | undefined; error?: ErrorDetails } =>
  text?.startsWith('{"stuck":') ? JSON.parse(text) : { stuck: text };

type Ended = Pick<StoredQueueJob, 'state' | 'result'>;

/**
 * Reads the failure of a run without decoding its error. It has no fields unless the run has failed or was cancelled.
 */
export const failureOf = ({ state, result }: Ended): Partial<RunFailure> =>
  state === 'cancelled' ? JSON.parse(result ?? '{}') : {};

export function stateOf({ state, result }: Ended): WorkflowRunState {
  if (state === 'cancelled') return failureOf({ state, result }).state ?? 'terminated';
  return (
    { waiting: 'queued', delayed: 'waiting', running: 'running', dead: 'stuck', completed: 'completed' } as const
  )[state];
}

export const isFinished = ({ state }: Pick<StoredQueueJob, 'state'>): boolean =>
  state === 'completed' || state === 'cancelled';

/** Returns how a run has ended, or undefined if it has not. */
export function outcomeOf(
  values: Values,
  workflow: string,
  id: string,
  { state, result }: StoredQueueJob,
  reading: Reading = 'inspect',
): Outcome | undefined {
  if (state === 'completed') return { kind: 'done', value: values[reading](result) };
  if (state !== 'cancelled') return undefined;
  const { error } = values.unpack(failureOf({ state, result }), ['error'], reading);
  return { kind: 'failed', error: error === undefined ? abortError('terminated', workflow, id) : readableError(error) };
}
