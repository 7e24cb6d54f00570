/** The requests that an actor's owner handles, and its responses. They cross the network as JSON. */

import type { ErrorDetails } from '@quorate/engines';
import { EngineError, type EngineErrorCode, type EngineErrorReason } from '@quorate/engines';
import { errorDetailsOf, errorFromDetails, parseErrorDetails } from '@quorate/engines/internal';
import type { CallChain } from '@quorate/patterns/actors';
import { deserialise, toAscii } from './values.ts';

export type TraceContext = Readonly<Record<string, string>>;

export interface MethodCall {
  readonly method: string;
  /** See `serialiseArguments`. */
  readonly args: string;
  /** From `WorkHooks.capture`. Like `args`, it is encoded by the codec only where it is stored. */
  readonly context?: string | undefined;
  /** The context of the span that made the call. */
  readonly trace?: TraceContext | undefined;
}

/** Identifies a call across its retries. See `host/turns/receipts.ts`. */
export interface CallId {
  readonly caller: string;
  readonly sequence: number;
  /** The lowest sequence number for which the caller still awaits a response from this actor. */
  readonly floor: number;
  /** The latest earlier call that the caller still awaits from this actor, or 0. */
  readonly after?: number | undefined;
  /** The caller's deadline on the server's clock. */
  readonly expiresAt: number;
  /** Whether an earlier attempt may have arrived, or may still arrive. */
  readonly isRetry: boolean;
}

/** Identifies a call, an alarm or a message across the runs of its handler, and so the calls that the handler makes. */
export interface Origin {
  readonly id: string;
  /**
   * Changes only after a failure that was reported or stored. An alarm or a message counts its failures. A call that
   * the application repeats with its key has another string each time.
   */
  readonly attempt: number | string;
  /** The server's time until which the handler may run again. */
  readonly until: number;
}

export interface CallRequest extends MethodCall {
  readonly kind: 'call';
  readonly actor: string;
  readonly id: CallId;
  /** The application's idempotency key, or the one that is derived for a handler's call. */
  readonly key: string | undefined;
  /** Set if the key is a derived one. */
  readonly outer?: Omit<Origin, 'id'> | undefined;
  readonly chain: CallChain | undefined;
}

/** Makes a read wait until its result changes. */
export interface Poll {
  /** A later poll with the same id replaces this one. */
  readonly id: string;
  /** The digest of the outcome that the subscriber has, if any. */
  readonly digest: string | undefined;
  /** The `version` of the response that had this outcome. */
  readonly version: string | undefined;
  readonly waitMs: number;
}

export interface ReadRequest extends MethodCall {
  readonly kind: 'read';
  readonly actor: string;
  /** The same in each retry. */
  readonly origin?: string | undefined;
  readonly poll?: Poll | undefined;
}

/** A message from `self.send`. Positions of one sender increase in string order. */
export interface SentMessage extends MethodCall {
  readonly position: string;
}

/** Its result is the position of the last message that the actor has handled or deferred. */
export interface DeliverRequest {
  readonly kind: 'deliver';
  readonly actor: string;
  readonly sender: string;
  readonly messages: readonly SentMessage[];
}

/** An operator's command. Sent only within a process. */
export interface CommandRequest {
  readonly kind: 'command';
  readonly actor: string;
  readonly id: CallId;
  readonly action: 'delete' | 'drop';
  /** The ids of the messages to drop. */
  readonly messages: readonly string[];
}

export type Request =
  | CallRequest
  | ReadRequest
  | DeliverRequest
  | CommandRequest
  /** A row of the actor is due. Sent only within a process. */
  | { readonly kind: 'wake'; readonly actor: string; readonly row: string }
  /** The actor's messages to `to` have been handled up to `position`. Sent only within a process. */
  | { readonly kind: 'ack'; readonly actor: string; readonly to: string; readonly position: string };

/** How a handler ended: `=` and the JSON of its result, or `!` and the JSON of its error. */
export type Outcome = string;

/** The outcome of a poll whose result has not changed. */
export const UNCHANGED: Outcome = '';

/** The outcome is final, whatever has become of earlier attempts. */
export interface Done {
  readonly kind: 'done';
  readonly outcome: Outcome;
  /** For a poll: identifies the state that was read. Undefined if the owner holds too many polls to hold this one. */
  readonly version?: string | undefined;
}

export type Response =
  | Done
  /** This attempt has had no effect, and the caller must not retry. */
  | { readonly kind: 'refused'; readonly outcome: Outcome }
  /** The caller should look up the owner and try again. */
  | { readonly kind: 'retry'; readonly why: string; readonly mayHaveRun: boolean };

export type Respond = (response: Response) => void;

export const success = (json: string): Outcome => `=${json}`;

export const isSuccess = (outcome: Outcome): boolean => outcome.startsWith('=');

export const failure = (error: unknown): Outcome => `!${toAscii(JSON.stringify(errorDetailsOf(error)))}`;

export const done = (outcome: Outcome): Response => ({ kind: 'done', outcome });

export const OK: Response = done(success(''));

export const refused = (error: unknown): Response => ({ kind: 'refused', outcome: failure(error) });

export const retryLater = (why: string, mayHaveRun: boolean = false): Response => ({ kind: 'retry', why, mayHaveRun });

export const resultOf = (outcome: Outcome): unknown => deserialise(outcome.slice(1));

/** Rebuilds the error of a failure for the caller. `applied` describes the caller's call, not one that it made. */
export function errorOf(outcome: Outcome, applied: 'not-applied' | 'unknown'): Error {
  const details = detailsIn(outcome);
  const error = errorFromDetails(details);
  if (details.name !== 'EngineError') return Object.assign(error, { outcome: applied });
  const { reason, retryable, retryAfterMs } = details.fields ?? {};
  const engineError = new EngineError(details.code as EngineErrorCode, details.message, {
    reason: reason as EngineErrorReason | undefined,
    retryable: retryable === true,
    outcome: applied,
    cause: error.cause,
    ...(typeof retryAfterMs === 'number' && { retryAfterMs }),
  });
  if (details.stack !== undefined) engineError.stack = details.stack;
  return engineError;
}

/** Earlier releases stored the error's own fields side by side, and the JSON of its details as `stack`. */
function detailsIn(outcome: Outcome): ErrorDetails {
  const stored = resultOf(outcome) as ErrorDetails;
  const details = errorDetailsOf(stored);
  const earlier = parseErrorDetails(stored.stack);
  return earlier === undefined ? details : { ...details, ...earlier };
}
