/**
 * Tracks which writes have been requested and which are durable. The leader writes its log in parallel with its
 * followers (thesis 10.2.1), so an entry can be in its log without yet counting towards a quorum.
 *
 * Each step emits at most one `persist` effect, which batches all of the step's writes under a ticket (a sequence
 * number). Tickets complete in order, so one number describes the disk's progress. There is an ABA hazard: a ticket for
 * an entry that has since been truncated must not mark the replacement entry as durable. Truncation therefore lowers
 * the `lastIndex` of every outstanding ticket.
 */
import { assert } from '../../../base/index.ts';
import type { Entry, HardState, RaftEffect, SnapshotMark } from '../types.ts';

type OpenPersist = { kind: 'persist'; ticket: number; state: HardState | undefined; entries: Entry[] };

/** A pending write. Once `ticket` is durable, so is the log up to `lastIndex` (0 if it writes no entries). */
interface Outstanding {
  readonly ticket: number;
  lastIndex: number;
}

export class Durability {
  #lastTicket = 0;
  #durableIndex: number;
  /** Invariant: in ascending ticket order. Bounded by the leader's in-flight window and `uncommittedBytesMax`. */
  readonly #outstanding: Outstanding[] = [];
  #open: OpenPersist | undefined;
  /** The ticket of the latest change of term or vote. */
  #stateTicket = 0;

  constructor(durableIndex: number) {
    this.#durableIndex = durableIndex;
  }

  /** The highest log index that is on this node's disk. */
  get durableIndex(): number {
    return this.#durableIndex;
  }

  /** The ticket to wait for until all writes so far are durable, or 0 if they already are. */
  get barrier(): number {
    return this.#outstanding.length === 0 ? 0 : this.#lastTicket;
  }

  /** The ticket to wait for until the term and vote are durable, or 0 if they already are. */
  get stateBarrier(): number {
    return this.isDurable(this.#stateTicket) ? 0 : this.#stateTicket;
  }

  /** Persists a new term or vote. */
  state(state: HardState, out: RaftEffect[]): void {
    const open = this.#persist(out);
    open.state = state;
    this.#stateTicket = open.ticket;
  }

  /** Persists entries that were appended to the log. Takes ownership of the array. */
  appended(entries: Entry[], out: RaftEffect[]): void {
    const open = this.#persist(out);
    if (open.entries.length === 0) open.entries = entries;
    else open.entries.push(...entries);
    this.#outstanding[this.#outstanding.length - 1]!.lastIndex = entries[entries.length - 1]!.index;
  }

  /** Records that the log was truncated from `index`. Outstanding writes of the removed entries no longer count. */
  truncatedFrom(index: number): void {
    this.#durableIndex = Math.min(this.#durableIndex, index - 1);
    for (const each of this.#outstanding) each.lastIndex = Math.min(each.lastIndex, index - 1);
  }

  /** Persists a received snapshot that replaces the log. Returns the write's ticket. */
  restored(mark: SnapshotMark, out: RaftEffect[]): number {
    this.#open = undefined;
    this.truncatedFrom(1);
    const ticket = this.#issue(mark.index);
    out.push({ kind: 'restore', ticket, state: undefined, mark });
    return ticket;
  }

  /** Records that all writes up to and including `ticket` are durable. */
  persisted(ticket: number): void {
    assert(ticket <= this.#lastTicket, `ticket ${ticket} was never issued`);
    let done = 0;
    for (; done < this.#outstanding.length && this.#outstanding[done]!.ticket <= ticket; done++) {
      this.#durableIndex = Math.max(this.#durableIndex, this.#outstanding[done]!.lastIndex);
    }
    this.#outstanding.splice(0, done);
  }

  /** Whether the write with this ticket has completed. */
  isDurable(ticket: number): boolean {
    return this.#outstanding.length === 0 || ticket < this.#outstanding[0]!.ticket;
  }

  /** Closes this step's `persist` effect. The driver now owns it, so later writes start a new one. */
  close(): void {
    this.#open = undefined;
  }

  #persist(out: RaftEffect[]): OpenPersist {
    if (this.#open === undefined) {
      this.#open = { kind: 'persist', ticket: this.#issue(0), state: undefined, entries: [] };
      out.push(this.#open);
    }
    return this.#open;
  }

  #issue(lastIndex: number): number {
    this.#lastTicket += 1;
    this.#outstanding.push({ ticket: this.#lastTicket, lastIndex });
    return this.#lastTicket;
  }
}
