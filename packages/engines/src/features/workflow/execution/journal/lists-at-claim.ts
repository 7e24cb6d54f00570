/**
 * The response to a claim includes the length and the last record of the run's journal and inbox. `ListsAtClaim` serves
 * the first read of each list from that response if it can, which saves a request.
 */
import type { ClaimedLists } from '../../../../ports/journal-store.ts';
import type { Context } from '../../../../runtime/context.ts';
import type { HeldJob } from '../../../queue/worker/attempt.ts';
import type { Records } from '../../storage/run-batches.ts';

/**
 * The longest time for which the inbox data in a claim's response is used, counted from the response's arrival. If a
 * run waits longer for a worker slot, the worker reads the inbox from the store, because a cancellation may have
 * arrived meanwhile. The journal data needs no such limit, because only the claim's holder can change the journal.
 */
const WAIT_MAX_MS = 20;

export class ListsAtClaim {
  readonly #context: Context<unknown>;
  readonly #claim: Pick<HeldJob, 'claimedAt' | 'receivedAt'>;
  #lists: ClaimedLists | undefined;
  readonly #isTaken = { journal: false, inbox: false };

  constructor(context: Context<unknown>, claim: Pick<HeldJob, 'job' | 'claimedAt' | 'receivedAt'>) {
    this.#context = context;
    this.#claim = claim;
    this.#lists = claim.job.lists;
  }

  /**
   * How old the result of the next read of the inbox will be. It is the time since the claim if the claim's response
   * will serve that read, and 0 if the store will.
   */
  get inboxAgeMs(): number {
    return this.#has('inbox') ? this.#now - this.#claim.claimedAt : 0;
  }

  /**
   * Drops the data from the claim's response, so that all reads go to the store. Call this when the run's journal or
   * inbox is known to have changed.
   */
  discard(): void {
    this.#lists = undefined;
  }

  /**
   * Returns the records of a list from position `from`, or undefined if the caller must read them from the store. Only
   * the first read of each list is served.
   */
  take(list: 'journal' | 'inbox', from: number): Records | undefined {
    if (!this.#has(list)) return undefined;
    this.#isTaken[list] = true;
    const { [list]: end, isWithoutKeyJobs } = this.#lists!;
    if (from >= end.length) return { records: [], isComplete: true, isWithoutKeyJobs };
    if (from < end.length - 1 || end.last === undefined) return undefined;
    return { records: [end.last], isComplete: true, isWithoutKeyJobs };
  }

  #has(list: 'journal' | 'inbox'): boolean {
    if (this.#lists === undefined || this.#isTaken[list]) return false;
    return list === 'journal' || this.#now - this.#claim.receivedAt <= WAIT_MAX_MS;
  }

  get #now(): number {
    return this.#context.env.clock.monotonic();
  }
}
