/**
 * The journal and the inbox of a workflow run. Both are stored as JSON, so a field never changes its meaning. `E` is
 * the stored form of an error.
 */
import type { WorkflowCallType } from './call-types.ts';

/** Identifies a call within its run. A compensation has the name and occurrence of the call that it undoes. */
export interface WorkflowCallId {
  readonly type: WorkflowCallType;
  readonly name: string;
  /** The number of earlier calls with this name, of any type. Left out if there are none. */
  readonly occurrence?: number | undefined;
}

/** The events that a `waitFor` looks at. */
export interface WorkflowEventSource {
  /** The name of their stream. */
  readonly stream: string;
  /** Their key. */
  readonly key: string;
}

/** A call as the workflow function makes it. */
export interface WorkflowCall {
  readonly type: Exclude<WorkflowCallType, 'compensation'>;
  readonly name: string;
  /** The duration of a `sleep`, or the timeout of a `receive` or a `waitFor`, in milliseconds. */
  readonly waitMs?: number | undefined;
  /** The end of a `sleep` that has no duration. */
  readonly endMs?: number | undefined;
  /** The workflow that a `child` runs. */
  readonly workflow?: string | undefined;
  /** What a `waitFor` waits for. */
  readonly event?: WorkflowEventSource | undefined;
  /** Whether the call has a compensation. */
  readonly compensates?: boolean | undefined;
  /** Whether the call goes ahead after the run has been cancelled, or its function has ended. */
  readonly isCleanup?: boolean | undefined;
  /** Whether it comes from a part of the function that has been cancelled, so that it must be rejected. */
  readonly isCancelled?: boolean | undefined;
}

/** How a call, a function or a run has ended. */
export type WorkflowOutcome<E = unknown> =
  | { readonly kind: 'done'; readonly value?: unknown }
  /** `isRefused` means that the call certainly had no effect, so it is not compensated. */
  | { readonly kind: 'failed'; readonly error: E; readonly isRefused?: boolean | undefined };

/** What can happen to one call. */
export type WorkflowCallEvent<E = unknown> =
  | WorkflowOutcome<E>
  /** A wait has begun, a child has been started, or a limit has refused a step. */
  | { readonly kind: 'waiting'; readonly untilMs?: number | undefined; readonly workflow?: string | undefined }
  /** An attempt is taking long. This is optional, and only informs people. */
  | { readonly kind: 'running' }
  /** An attempt has failed. Without `untilMs`, the run is stuck, and the call gets new attempts when it is resumed. */
  | {
      readonly kind: 'retry';
      readonly error: E;
      readonly untilMs?: number | undefined;
      /** The attempt does not count, because the failure says nothing about the call itself. */
      readonly isDeferred?: boolean | undefined;
    }
  /** The call was cancelled, and has ended without a result. `error` is that of its last attempt, or of its child. */
  | { readonly kind: 'abandoned'; readonly error?: E; readonly isRefused?: boolean | undefined };

/** An entry of the journal that concerns one call. */
export type WorkflowCallEntry<E = unknown> = WorkflowCallEvent<E> & {
  readonly call: WorkflowCallId;
  readonly atMs: number;
  /** How long the attempt took. */
  readonly tookMs?: number | undefined;
  /** Set if progress was reported from a step during the attempt. */
  readonly hasReported?: true;
  /** The position in the inbox of the message that ended the call. A receive that is done without one has timed out. */
  readonly message?: number | undefined;
  /** The `replyTo` of that message. */
  readonly replyTo?: string | undefined;
  /**
   * What a `waitFor` waits for, or with `position` what it has got. One that is done without it has timed out.
   * `passedOver` is the position of a match that the run had received before the call.
   */
  readonly event?: (WorkflowEventSource & { readonly position?: number; readonly passedOver?: number }) | undefined;
  /** Set for a step, a transaction or a child that cleans up. */
  readonly isCleanup?: true | undefined;
  /** The number of outcomes that the function had seen when it made the call. Left out if those are all so far. */
  readonly after?: number | undefined;
  /** In place of `after`, earlier releases have set this for a failure while other calls had not ended. */
  readonly isConcurrent?: true | undefined;
  /** For a child, the epoch in its id. Left out if it is 0. */
  readonly epoch?: number | undefined;
};

/** Continues a run that had ended or was paused. `continuedJournal()` applies it, so a replay never sees it. */
export interface WorkflowRedrive {
  readonly kind: 'redriven';
  readonly atMs: number;
  /** The calls that must not be taken for their earlier executions get this number. */
  readonly epoch: number;
  /**
   * `cut` is the number of entries that are replayed, and `actions` has a letter for each call that says what becomes
   * of it. `spent` has the indexes of the calls whose signal or event the run does not get again.
   */
  readonly plan?: { readonly cut: number; readonly actions: string; readonly spent?: readonly number[] } | undefined;
  /** In place of a plan, earlier releases have stored the call that had failed, and the first that was rewound. */
  readonly failed?: WorkflowCallId | undefined;
  readonly rewound?: WorkflowCallId | undefined;
}

/** The failed calls whose errors are part of the error that a function has thrown. */
export interface WorkflowCauses {
  /** The places of their outcomes among all outcomes, from 1. */
  readonly outcomes: readonly number[];
  /** Whether the function has collected errors, as in an `AggregateError`, instead of passing one on. */
  readonly isCollected: boolean;
}

/** What a function has thrown. Earlier releases have not stored the causes. */
export interface WorkflowFailure<E = unknown> {
  readonly error: E;
  readonly causes?: WorkflowCauses | undefined;
}

/** An entry of the journal. */
export type WorkflowEntry<E = unknown> =
  | WorkflowCallEntry<E>
  | WorkflowRedrive
  /** Precedes all other entries, if the function depends on the time of its start, or on a `value` of the driver. */
  | { readonly kind: 'begun'; readonly atMs: number; readonly value?: unknown }
  /** The function has taken the changed code behind `patched(name)`. It precedes all entries of that code. */
  | { readonly kind: 'patched'; readonly name: string; readonly atMs: number }
  /** The function has thrown, and the run is stuck instead of being compensated. It only informs a redrive. */
  | ({ readonly kind: 'paused'; readonly atMs: number } & WorkflowFailure<E>)
  /** With `cancelling` a cancellation takes effect. With `aborted` the function has ended, and will be compensated. */
  | ({ readonly kind: 'cancelling' | 'aborted'; readonly atMs: number } & WorkflowFailure<E>)
  /** A cancellation in the first format. It rejects all calls together, and lets the function run further steps. */
  | { readonly kind: 'cancelled'; readonly error: E; readonly atMs: number }
  /** The function has returned, and a cancellation comes too late. A run that can finish at once may omit this. */
  | { readonly kind: 'returned'; readonly atMs: number }
  /** The receive that has taken the signal at this position of the inbox has lost a race, or may have. */
  | { readonly kind: 'unread'; readonly signal: number; readonly atMs: number }
  /** The same for the event of the `waitFor` with this key. */
  | { readonly kind: 'untaken'; readonly waitFor: string; readonly atMs: number }
  /** The `defect` message at this position of the inbox has stopped the run. */
  | { readonly kind: 'stuck'; readonly message: number; readonly atMs: number };

/** A message in the inbox. Senders may repeat it: only the first message with an `id` counts. */
export type WorkflowMessage<E = unknown> = { readonly id: string; readonly atMs: number } & (
  | {
      readonly kind: 'signal';
      readonly name: string;
      readonly value?: unknown;
      /** It reached the inbox only after a commit, so `atMs` gives its place among the others. */
      readonly isTransactional?: boolean | undefined;
      /** The id of the restart that has copied it. It comes before all signals that were not copied. */
      readonly carriedBy?: string | undefined;
      /** Where its sender expects a reply. */
      readonly replyTo?: string | undefined;
      /** The {@link workflowCallKey} of the only receive that may take it. If that ends without it, it stays unread. */
      readonly wait?: string | undefined;
    }
  /** Takes the position of a message that the run must not see. */
  | { readonly kind: 'ignored' }
  | {
      readonly kind: 'result';
      readonly call: WorkflowCallId;
      readonly outcome: WorkflowOutcome<E>;
      /** That of the child's `waiting` entry. */
      readonly epoch?: number | undefined;
    }
  | { readonly kind: 'cancel'; readonly error: E }
  /** The function has misbehaved while the run was waiting. */
  | { readonly kind: 'defect'; readonly error: E; readonly why: string }
);

/** Returns a string that is equal for two ids exactly if they identify the same call. */
export const workflowCallKey = ({ type, name, occurrence = 0 }: WorkflowCallId): string =>
  `${type} ${occurrence} ${name}`;

/** Describes a call for people, such as `step "reserve"` or `sleep "poll" #3`. */
export const describeWorkflowCall = ({ type, name, occurrence }: WorkflowCallId): string =>
  `${type} ${JSON.stringify(name)}${occurrence === undefined ? '' : ` #${occurrence + 1}`}`;

/** Returns when the work behind an entry began. */
export const startOf = (entry: WorkflowEntry): number => entry.atMs - ('call' in entry ? (entry.tookMs ?? 0) : 0);
