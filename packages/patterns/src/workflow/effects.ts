/** What a `WorkflowReplay` tells its driver. `E` is the stored form of an error. */
import type { WorkflowCallEntry, WorkflowCallId, WorkflowCauses, WorkflowEntry, WorkflowOutcome } from './journal.ts';

/** What the driver of a `WorkflowReplay` must do. */
export type WorkflowEffect<E = unknown> =
  /** Resolve or reject the promise of a call. */
  | {
      readonly kind: 'deliver';
      readonly call: WorkflowCallId;
      readonly outcome: WorkflowCallEntry<E> & WorkflowOutcome<E>;
    }
  /** Reject the promise of a cancelled call. `error` is set if the whole run was cancelled. */
  | { readonly kind: 'reject'; readonly call: WorkflowCallId; readonly error: E | undefined }
  /** Append the entry, and pass it to `recorded()`. */
  | { readonly kind: 'record'; readonly entry: WorkflowEntry<E> }
  /** Run one attempt, and pass its entry to `attempted()`. */
  | {
      readonly kind: 'run';
      readonly call: WorkflowCallId;
      readonly attempt: number;
      /** How long the call has waited after attempts that did not count, in milliseconds. */
      readonly deferredMs: number;
      /** For a compensation, the result of the call that it undoes. */
      readonly result?: unknown;
      /** Set if the attempt already has a `running` entry. */
      readonly isAnnounced?: true;
      /** The time of the attempt's `waiting` entry, if a limit has refused it before. */
      readonly blockedAtMs?: number;
    }
  /**
   * Look for the first event of each `waitFor`, and pass the results to `events.searched()` before calling `next()`
   * again. They count as no older than `atMs`. This effect comes alone.
   */
  | { readonly kind: 'search'; readonly calls: readonly WorkflowCallId[]; readonly atMs: number }
  /** The attempt that has called `committing()` may now append its own entry. */
  | { readonly kind: 'commit'; readonly call: WorkflowCallId }
  /**
   * Ask a running attempt to stop. It still needs its entry. If it `isDetached`, nothing depends on its end, and the
   * driver may give up on it.
   */
  | {
      readonly kind: 'interrupt';
      readonly call: WorkflowCallId;
      readonly error: E | undefined;
      readonly isDetached: boolean;
    }
  /**
   * Start the child unless it exists, and then append a `waiting` entry for it. If it `isCancelled`, and no earlier
   * activation can have started it, append an `abandoned` entry instead.
   */
  | { readonly kind: 'spawn'; readonly call: WorkflowCallId; readonly workflow: string; readonly isCancelled: boolean }
  /** Cancel the child. If it `isDetached`, nothing waits for its end: append an `abandoned` entry afterwards. */
  | { readonly kind: 'cancel'; readonly call: WorkflowCallId; readonly workflow: string; readonly isDetached: boolean };

/** Why a run cannot continue with this code. */
export interface WorkflowDefect<E = unknown> {
  /** A description for people. */
  readonly why: string;
  /** The error behind it, if there is one. */
  readonly error?: E | undefined;
  /** Set if it is an ordinary failure, at which the run was asked to pause. */
  readonly isPause?: boolean | undefined;
  /** For a mismatch, an earlier patch of the journal that the function has not asked for. Other code may match. */
  readonly unknownPatch?: string | undefined;
  /** For a pause, the calls that have led to the error. */
  readonly causes?: WorkflowCauses | undefined;
}

/** The first event that a `waitFor` can get. */
export interface WorkflowMatch<E = unknown> {
  /** Its position in its stream. */
  readonly position: number;
  /** When it was appended. */
  readonly atMs: number;
  /** What the call returns. */
  readonly value?: unknown;
  /** Set if the call cannot get past this place. The run is stuck, unless something else ends the call earlier. */
  readonly defect?: WorkflowDefect<E> | undefined;
}

/** What a `WorkflowReplay` needs next. */
export type WorkflowProgress<E = unknown> =
  /** Perform the effects, let the function run until it is blocked, and call `next()` again. */
  | { readonly kind: 'effects'; readonly effects: readonly WorkflowEffect<E>[] }
  /**
   * Call `next()` after another input. At `untilMs`, which may have passed, that must be a fresh read of the inbox. A
   * `waiting` run has nothing in flight, and may be dropped from memory.
   */
  | { readonly kind: 'busy' | 'waiting'; readonly untilMs: number | undefined }
  | { readonly kind: 'finished'; readonly outcome: WorkflowOutcome<E>; readonly isCancelled: boolean }
  | ({ readonly kind: 'stuck' } & WorkflowDefect<E>);
