/** The state of one call of a workflow function, or of one compensation. */
import { workflowTraitsOf } from './call-types.ts';
import { type WorkflowCall, type WorkflowCallEntry, type WorkflowCallId, workflowCallKey } from './journal.ts';

/** A moment of a run: its place among those that matter for races, and its turn. */
export interface Mark {
  readonly at: number;
  readonly turn: number;
}

export interface Call<E> extends Pick<WorkflowCall, 'waitMs' | 'endMs' | 'event' | 'compensates' | 'isCleanup'> {
  readonly id: WorkflowCallId;
  /** The {@link workflowCallKey} of `id`. */
  readonly key: string;
  /** Its place among the calls of the run. */
  readonly sequence: number;
  /** The number of calls that had ended when it was made. */
  after: number;
  workflow?: string | undefined;
  /** `new`: it has not begun. `busy`: the driver is working on it. `waiting`: for a time or a message. */
  phase: 'new' | 'busy' | 'waiting' | 'over';
  /** The deadline of a call that is waiting. */
  untilMs?: number | undefined;
  failures: number;
  deferredMs: number;
  /** The turn of the function in which it was made, and the last in which its promise was awaited or passed on. */
  readonly turn: number;
  usedInTurn: number | undefined;
  /** True while the function is known to have no use for the outcome, as after a lost race. */
  hasLost: boolean;
  /** Whether its promise was last used by passing a callback to `then()`. */
  hasCallback: boolean;
  /** True while it may belong to the loser of a race whose members are not all calls. */
  mayHaveLost: boolean;
  /** When it was made or adopted, and when the possible loser was from which it follows. */
  mark: Mark;
  root: Mark | undefined;
  /** True while it must not begin, because such a loser may have made it. */
  isHeld: boolean;
  isAnnounced?: boolean;
  /** For a `waitFor`, the position of a match that the run had received before the call. */
  passedOver?: number | undefined;
  /** When a limit first refused the coming attempt. */
  blockedAtMs?: number | undefined;
  /** Set once it has been cancelled. `error` is set if the whole run was. */
  cancellation?: { readonly error: E | undefined };
  /** Whether the driver has been told to stop its attempt or its child. */
  isInterrupted?: boolean;
  /** Whether its promise was rejected before it had ended, as the first format did. */
  isRejected?: boolean;
  /** The entry that ended it, if it has a compensation. */
  outcome?: WorkflowCallEntry<E>;
}

export const isWait = (id: WorkflowCallId): boolean => workflowTraitsOf(id).work === 'wait';
export const isChild = (id: WorkflowCallId): boolean => workflowTraitsOf(id).work === 'child';
export const takesSignal = (id: WorkflowCallId): boolean => workflowTraitsOf(id).takesSignal;
export const takesEvent = (id: WorkflowCallId): boolean => workflowTraitsOf(id).takesEvent;
/** Whether the call takes something that it must leave to others while it is not awaited. */
export const receives = (id: WorkflowCallId): boolean => takesSignal(id) || takesEvent(id);

export const newCall = <E>(
  id: WorkflowCallId,
  sequence: number,
  turn: number,
  call: Partial<WorkflowCall> = {},
): Call<E> => ({
  id,
  key: workflowCallKey(id),
  sequence,
  after: 0,
  turn,
  waitMs: call.waitMs,
  endMs: call.endMs,
  workflow: call.workflow,
  event: call.event,
  compensates: call.compensates,
  isCleanup: call.isCleanup,
  phase: 'new',
  untilMs: undefined,
  failures: 0,
  deferredMs: 0,
  usedInTurn: undefined,
  hasLost: false,
  hasCallback: false,
  mayHaveLost: false,
  mark: { at: 0, turn },
  root: undefined,
  isHeld: false,
});

/** Whether the end of the function would cancel a step or a child that nothing shows to have lost a race. */
export const isNeededWork = <E>({ id, isCleanup, cancellation, hasLost, mayHaveLost }: Call<E>): boolean =>
  !isWait(id) && isCleanup !== true && cancellation === undefined && !hasLost && !mayHaveLost;

/** Whether an aborted run must undo the call. */
export function needsUndo<E>({ id, outcome }: Call<E>): boolean {
  if (outcome?.kind === 'done') return true;
  const isRefused = outcome !== undefined && 'isRefused' in outcome && outcome.isRefused === true;
  return workflowTraitsOf(id).isUndoneAfterFailure && !isRefused;
}
