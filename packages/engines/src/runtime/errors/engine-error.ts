import { BrandedError, fieldOf } from '@quorate/patterns/base';
import type { Fence } from '../../ports/record-store.ts';

/**
 * The stable code of an {@link EngineError}.
 *
 * - `invalid-argument`: an argument or option is wrong.
 * - `not-prepared`: the schema is missing. Call `prepare()`.
 * - `unsupported`: the backend lacks this feature.
 * - `refused`: the server rejected the request, and a retry will not help.
 * - `unavailable`: the server is unreachable or temporarily unable to serve.
 * - `timed-out`: a timeout expired.
 * - `lease-lost`: the caller no longer holds the lock.
 * - `in-progress`: another call is running the work for this key.
 * - `mismatch`: the key was used for a different request.
 * - `rate-limited`: a rate limit is exhausted.
 * - `closed`: the coordinator is closing or closed.
 */
export type EngineErrorCode =
  | 'invalid-argument'
  | 'not-prepared'
  | 'unsupported'
  | 'refused'
  | 'unavailable'
  | 'timed-out'
  | 'lease-lost'
  | 'in-progress'
  | 'mismatch'
  | 'rate-limited'
  | 'closed';

/**
 * The cause of an {@link EngineError}, where `code` is not specific enough. Backends set it, and Quorate uses it to
 * decide whether to retry. More values may be added.
 *
 * - `permission-denied`: the user lacks a privilege.
 * - `permission-pending`: the same, from a server that also reports it while it is still loading its policies.
 * - `login-rejected`: the server did not accept the credentials, or closed the session.
 * - `password-expired`: the connection refuses every request, and keeps doing so after the password has been changed.
 * - `tls`: the TLS handshake or configuration failed.
 * - `too-large`: the request exceeds a size limit.
 * - `no-space`: the cluster has reached its storage quota, Redis its `maxmemory`, or SQLite a limit on its size.
 * - `possibly-transient`: an unspecific refusal, which a restart or a failover can also cause.
 * - `scripts-unsupported`: the Redis server cannot run Lua scripts.
 * - `schema-outdated`: the feature needs a table that a later migration adds.
 * - `nested-transaction`: work inside `once()` tried to begin or end a transaction.
 * - `serialization-failure`: the database rolled back a transaction because it conflicted with another.
 * - `not-found`: there is no cron job, saga or run with that name or id.
 * - `job-failed`: the queue's job has been dead-lettered.
 * - `job-cancelled`: the queue's job has been cancelled.
 * - `run-failed`, `run-cancelled`, `run-stuck`: the workflow's run has no result. Terminated runs count as cancelled.
 * - `run-finished`: the workflow's run has ended, so it cannot receive a signal.
 * - `run-unfinished`: the run or job has to end before it can be deleted, or before its schedule can run again.
 * - `request-rejected`, `request-unanswered`: the run has rejected the request, or has restarted without replying.
 * - `redrive-undecided`: a redrive would keep calls that may no longer hold, or overwrite a later run's work.
 * - `job-postponed`: thrown by `job.postpone()`, to end the handler.
 * - `job-stopping`: a cancelled job with this id is still running. Add the job again when its handler has stopped.
 * - `trimmed`: the events of a stream, or the chunks of a run's output, that the reader needs next are gone.
 * - `version-conflict`: the key of a stream no longer has the expected version.
 * - `group-stopped`: a consumer group cannot catch up, because a partition waits for an operator.
 * - `seek-skips-events`: a seek would replay some partitions, and pass over unhandled events in others.
 * - `no-instances`: the service has no healthy instance.
 * - `circuit-open`: all instances of the service are failing, so requests are refused for a while.
 * - `call-cycle`: an actor call would wait for itself, or its chain of calls is too long.
 * - `unknown-method`: the process that owns the actor has no such method.
 * - `newer-state`: the actor's state was stored by code with a higher `version`.
 * - `unreachable`: the other processes of the actors cannot connect to this one.
 * - `no-response`: the server did not respond in time.
 * - `connection-closed`: the connection was closed or reset.
 * - `schema-mismatch`: a payload does not match the schema of its queue or stream. The `cause` lists the issues.
 * - `schema-failed`: a schema has thrown instead of returning issues. The `cause` is its exception.
 * - `hook-failed`: the coordinator's option `context` or `around` has thrown, or `around` has not called `next`.
 * - `unencodable`, `undecodable`: the `codec` has failed, or is missing for a value that was stored with one.
 * - `codec-required`: a coordinator without the application's codec would store a value in plain text.
 * - `overloaded`: the request waited too long behind others in this process, or too many are pending. The server may be healthy.
 */
export type EngineErrorReason =
  | 'permission-denied'
  | 'permission-pending'
  | 'login-rejected'
  | 'password-expired'
  | 'tls'
  | 'too-large'
  | 'no-space'
  | 'possibly-transient'
  | 'scripts-unsupported'
  | 'schema-outdated'
  | 'nested-transaction'
  | 'serialization-failure'
  | 'not-found'
  | 'job-failed'
  | 'job-cancelled'
  | 'run-failed'
  | 'run-cancelled'
  | 'run-stuck'
  | 'run-unfinished'
  | 'run-finished'
  | 'redrive-undecided'
  | 'request-rejected'
  | 'request-unanswered'
  | 'job-postponed'
  | 'job-stopping'
  | 'trimmed'
  | 'version-conflict'
  | 'group-stopped'
  | 'seek-skips-events'
  | 'no-instances'
  | 'circuit-open'
  | 'schema-mismatch'
  | 'schema-failed'
  | 'hook-failed'
  | 'unencodable'
  | 'undecodable'
  | 'codec-required'
  | 'call-cycle'
  | 'unknown-method'
  | 'newer-state'
  | 'unreachable'
  | 'no-response'
  | 'overloaded'
  | 'connection-closed';

const RETRYABLE: readonly EngineErrorCode[] = ['unavailable', 'timed-out', 'in-progress', 'rate-limited'];

/** The application's codec or schema has failed, or is missing. That says nothing about the value, so the same call may succeed. */
export const isCallbackReason = (reason: unknown): boolean =>
  reason === 'unencodable' ||
  reason === 'codec-required' ||
  reason === 'undecodable' ||
  reason === 'schema-failed' ||
  reason === 'hook-failed';

/**
 * The error of every coordinator call. Branch on `code` and `reason`, never on the message.
 *
 * @example
 * try {
 *   await shared.once(key, work);
 * } catch (error) {
 *   if (!(error instanceof EngineError && error.code === 'in-progress')) throw error;
 * }
 */
export class EngineError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.EngineError';
  override readonly name = 'EngineError';
  /** What kind of failure this is. */
  readonly code: EngineErrorCode;
  /** A more specific cause than `code`, if known. */
  readonly reason: EngineErrorReason | undefined;
  /** Whether the same call may succeed later. */
  readonly retryable: boolean;
  /** Whether the operation took effect. `unknown` means that it may have, or still may. */
  readonly outcome: 'not-applied' | 'applied' | 'unknown';
  /** The minimum useful delay before a retry, in milliseconds. Undefined if unknown. */
  readonly retryAfterMs: number | undefined;

  /**
   * By default, `retryable` is true for `unavailable`, `timed-out`, `in-progress` and `rate-limited`, and `outcome`
   * is then `unknown`. Otherwise `outcome` is `not-applied`, and only the failure of a codec or schema is retryable.
   */
  constructor(
    code: EngineErrorCode,
    message: string,
    details: {
      reason?: EngineErrorReason | undefined;
      retryable?: boolean;
      outcome?: 'not-applied' | 'applied' | 'unknown';
      retryAfterMs?: number;
      cause?: unknown;
    } = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.reason = details.reason;
    const isTransient = details.retryable ?? RETRYABLE.includes(code);
    this.retryable = details.retryable ?? (isTransient || isCallbackReason(details.reason));
    this.outcome = details.outcome ?? (isTransient ? 'unknown' : 'not-applied');
    this.retryAfterMs = details.retryAfterMs;
  }
}

/** Returns the `name` of any thrown value, or `Error`. */
export function nameOf(error: unknown): string {
  const name = fieldOf(error, 'name');
  return typeof name === 'string' ? name : 'Error';
}

/** An `instanceof` that never throws. The operator throws on a revoked proxy, such as an Immer draft. */
export function isInstance<T>(kind: abstract new (...parameters: never[]) => T, error: unknown): error is T {
  try {
    return error instanceof kind;
  } catch {
    return false;
  }
}

/** Also recognises errors from another copy of this package, which bundlers can create. */
export const isEngineError = (error: unknown): error is EngineError => fieldOf(error, 'name') === 'EngineError';

/** Marks the outcome as unknown. Used when a retry fails and an earlier attempt may have taken effect. */
export function asUnknown(error: EngineError): EngineError {
  const { code, reason, message, cause, retryable, outcome } = error;
  return outcome === 'unknown'
    ? error
    : new EngineError(code, message, { reason, cause, retryable, outcome: 'unknown' });
}

export function invalid(message: string): EngineError {
  return new EngineError('invalid-argument', message);
}

/** The error for a write by a former holder. `advice` is appended to the message. */
export function leaseLost({ name, token }: Fence, advice: string = '', cause?: unknown): EngineError {
  return new EngineError('lease-lost', `${name} is no longer held with token ${token}${advice}`, { cause });
}

/** Truncates without splitting a surrogate pair, which JSON columns and `encodeURIComponent` would reject. */
export const truncate = (text: string, length: number): string => text.slice(0, length).replace(/\p{Surrogate}$/u, '');

/** Describes a value briefly for an error message. Credentials in a URL are removed. */
export function shown(value: unknown): string {
  if (typeof value === 'string') {
    const text = value.replace(/^([a-z\d+]+:\/\/).*@/is, '$1…@').replace(/(password=).*/is, '$1…');
    return text.length > 40 ? `'${truncate(text, 40)}…'` : `'${text}'`;
  }
  if (typeof value === 'function') return value.name === '' ? 'a function' : `the function ${value.name}`;
  return typeof value === 'object' && value !== null ? (value.constructor?.name ?? 'an object') : String(value);
}

/** Like `shown`, but also removes credentials from an address that has no scheme. */
export function shownAddress(address: unknown): string {
  return shown(typeof address === 'string' ? address.replace(/^([a-z]*:?\/+)?.*@/is, '$1…@') : address);
}

/**
 * Returns the message of a driver's error. An `AggregateError` from connecting to several addresses has none of its
 * own.
 */
export function messageOf(error: unknown): string {
  const { message, errors, code } = (error ?? {}) as { message?: unknown; errors?: unknown; code?: unknown };
  if (typeof message === 'string' && message !== '') return message;
  if (Array.isArray(errors) && errors.length > 0) return errors.map(messageOf).join(', ');
  const text = String(code ?? error);
  return text === '[object ErrorEvent]' ? 'the WebSocket connection failed' : text;
}

/** The advice that a failed fencing check passes to `leaseLost`. */
export const ROLL_BACK = ': roll back this transaction';

export function inProgress(key: string): EngineError {
  const message = `${key} is in progress: retry shortly to get its result`;
  return new EngineError('in-progress', message, { outcome: 'not-applied' });
}
