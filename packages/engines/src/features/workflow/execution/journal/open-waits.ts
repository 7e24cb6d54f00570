/**
 * Tracks the open sleeps and receives of a run, to recognise the entries that record a timeout. Before one is written,
 * the journal checks that no signal from a transaction was committed before the deadline.
 */
import { type WorkflowCallId, workflowCallKey, workflowTraitsOf } from '@quorate/patterns/workflow';
import type { Entry } from '../../storage/format.ts';

export class OpenWaits {
  /** The deadlines of the waits, by call. */
  readonly #sleeps = new Map<string, number | undefined>();
  readonly #receives = new Map<string, number | undefined>();

  add(entry: Entry): void {
    if (!('call' in entry)) return;
    if (entry.kind === 'waiting') this.#deadlinesOf(entry.call)?.set(workflowCallKey(entry.call), entry.untilMs);
    else this.#deadlinesOf(entry.call)?.delete(workflowCallKey(entry.call));
  }

  /**
   * Returns the deadline of a receive that times out with this entry, or of a sleep that ends while a receive is open.
   * Returns undefined for any other entry.
   */
  deadlinePassedBy(entry: Entry): number | undefined {
    if (!('call' in entry) || entry.kind !== 'done' || entry.message !== undefined) return undefined;
    const deadlines = this.#deadlinesOf(entry.call);
    if (deadlines === undefined || (deadlines === this.#sleeps && this.#receives.size === 0)) return undefined;
    return deadlines.get(workflowCallKey(entry.call)) ?? entry.atMs;
  }

  #deadlinesOf(call: WorkflowCallId): Map<string, number | undefined> | undefined {
    const { work, takesSignal } = workflowTraitsOf(call);
    if (work !== 'wait') return undefined;
    return takesSignal ? this.#receives : this.#sleeps;
  }
}
