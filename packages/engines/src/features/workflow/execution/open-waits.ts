/** Follows the sleeps and receives of a run, to recognise the entries that a late signal could have prevented. */
import { workflowCallKey } from '@quorate/patterns/transactions';
import type { Entry } from '../storage/format.ts';

export class OpenWaits {
  /** The deadlines of the sleeps and of the receives, by call. */
  readonly #deadlines = {
    sleep: new Map<string, number | undefined>(),
    receive: new Map<string, number | undefined>(),
  };

  add(entry: Entry): void {
    if (!('call' in entry) || (entry.call.type !== 'sleep' && entry.call.type !== 'receive')) return;
    const deadlines = this.#deadlines[entry.call.type];
    if (entry.kind === 'waiting') deadlines.set(workflowCallKey(entry.call), entry.untilMs);
    else deadlines.delete(workflowCallKey(entry.call));
  }

  /** Returns the deadline of a receive that times out with this entry, or of a sleep that ends beside a receive. */
  deadlinePassedBy(entry: Entry): number | undefined {
    if (!('call' in entry) || entry.kind !== 'done' || entry.message !== undefined) return undefined;
    const { type } = entry.call;
    if (type !== 'receive' && !(type === 'sleep' && this.#deadlines.receive.size > 0)) return undefined;
    return this.#deadlines[type].get(workflowCallKey(entry.call)) ?? entry.atMs;
  }
}
