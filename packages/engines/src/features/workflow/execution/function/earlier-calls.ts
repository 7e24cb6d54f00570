/**
 * Decides `wf.isReplaying`. A function is replaying while its journal has calls that this execution has not made yet.
 */
import type { WorkflowCallId } from '@quorate/patterns/workflow';
import type { Entry } from '../../storage/format.ts';

/** Identifies a call without its type, so that a compensation counts as the call that it undoes. */
const keyOf = ({ name, occurrence = 0 }: WorkflowCallId): string => `${occurrence} ${name}`;

export class EarlierCalls {
  readonly #unmade = new Set<string>();
  #hasEnded = false;
  #hasStarted = false;

  /**
   * Adds an entry of the journal. Does nothing once the function has started, because later entries come from this
   * execution.
   */
  add(entry: Entry): void {
    if (this.#hasStarted) return;
    if ('call' in entry) this.#unmade.add(keyOf(entry.call));
    else this.#hasEnded ||= entry.kind === 'returned' || entry.kind === 'aborted';
  }

  made(call: WorkflowCallId): void {
    if (this.#unmade.size > 0) this.#unmade.delete(keyOf(call));
  }

  /**
   * Call this when a turn of the function begins. Returns whether the turn is a replay: the journal has calls that this
   * execution has not made yet, or records the end of the function.
   */
  beginTurn(): boolean {
    this.#hasStarted = true;
    return this.#hasEnded || this.#unmade.size > 0;
  }
}
