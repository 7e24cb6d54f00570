/** Answers a run's first reads from what its claim has returned, which saves a request. */
import type { ClaimedLists, JournalRead } from '../../../ports/journal-store.ts';
import type { Context } from '../../../runtime/context.ts';
import type { HeldJob } from '../../queue/attempt.ts';
import type { Records } from '../storage/run-batches.ts';

/**
 * A run that has waited longer for a slot reads its inbox again, because it may have been cancelled meanwhile. The time
 * counts from the claim's response, because that of a read would be delayed just as much. Only the holder of the claim
 * can change the journal.
 */
const WAIT_MAX_MS = 20;

export class ListsAtClaim {
  readonly #context: Context<unknown>;
  readonly #claim: Pick<HeldJob, 'claimedAt' | 'receivedAt'>;
  #lists: ClaimedLists | undefined;
  readonly #taken = new Set<JournalRead['list']>();

  constructor(context: Context<unknown>, claim: Pick<HeldJob, 'job' | 'claimedAt' | 'receivedAt'>) {
    this.#context = context;
    this.#claim = claim;
    this.#lists = claim.job.lists;
  }

  /** How much older than a new request the next read of the inbox may be. */
  get inboxAgeMs(): number {
    return this.#has('inbox') ? this.#now - this.#claim.claimedAt : 0;
  }

  /** Call this when the lists are known to have changed. */
  discard(): void {
    this.#lists = undefined;
  }

  /** Returns undefined if the store must be asked. It answers only the first read of each list. */
  take(list: 'journal' | 'inbox', from: number): Records | undefined {
    if (!this.#has(list)) return undefined;
    this.#taken.add(list);
    const { [list]: end, isWithoutKeyJobs } = this.#lists!;
    if (from >= end.length) return { records: [], isComplete: true, isWithoutKeyJobs };
    if (from < end.length - 1 || end.last === undefined) return undefined;
    return { records: [end.last], isComplete: true, isWithoutKeyJobs };
  }

  #has(list: JournalRead['list']): boolean {
    if (this.#lists === undefined || this.#taken.has(list)) return false;
    return list === 'journal' || this.#now - this.#claim.receivedAt <= WAIT_MAX_MS;
  }

  get #now(): number {
    return this.#context.env.clock.monotonic();
  }
}
