/**
 * Tracks a run's unfinished sleeps and `wf.receive()` calls, to recognise the journal entries that record a timeout.
 * Before the journal writes such an entry, it checks that no transaction committed a signal before the deadline.
 */
import { type WorkflowCallId, workflowCallKey, workflowTraitsOf } from '@quorate/patterns/workflow';
import type { Entry } from '../../storage/format/run.ts';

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
   * Returns the deadline of the call that `entry` ends, if that call is a `wf.receive()` that has timed out, or a sleep
   * that has ended while a `wf.receive()` is waiting. Returns undefined for any other entry.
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
