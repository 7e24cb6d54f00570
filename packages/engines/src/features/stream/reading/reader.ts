/** Reads the events of all partitions, or of one key, by position. It throws if an event is missing. */
import { STREAM_PAGE_MAX, type StoredStreamEvent } from '../../../ports/stream-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { type Log, trimmedError } from '../storage/log.ts';
import type { Snapshot } from '../storage/records.ts';
import { eventsAt, positionsOfKey } from '../storage/search.ts';

/**
 * A reader's position in a stream. `id` is the id of the event at that position. It lets the reader notice if a
 * failover has given the position to another event.
 */
export interface Mark {
  readonly position: number;
  readonly id?: string | undefined;
}

export class Reader<Tx> {
  head = 0;
  readonly #log: Log<Tx>;
  readonly #key: string | undefined;
  /**
   * The last event that was read, or at first the mark after which the caller wants to start. Undefined if the reader
   * starts at the earliest event and has read none yet.
   */
  #last: Mark | undefined;
  /** The position up to which a reader of one key has searched. It has no unread events up to this position. */
  #searched = 0;
  #trimmed = 0;

  constructor(log: Log<Tx>, after: Mark | undefined, key?: string) {
    this.#log = log;
    this.#last = after;
    this.#key = key;
  }

  get #position(): number {
    return Math.max(this.#searched, this.#last?.position ?? this.#trimmed);
  }

  /** The reader's current position. The next read starts after it. */
  get mark(): Mark {
    return this.#last?.position === this.#position ? this.#last : { position: this.#position };
  }

  get hasMore(): boolean {
    return this.#position < this.head;
  }

  /** Updates `head` and the trimmed position from the store, so that all committed events can be read. */
  async refresh(): Promise<Snapshot> {
    const snapshot = await this.#log.loadLatest();
    this.head = snapshot.state.head;
    this.#trimmed = snapshot.header.value.trimmed;
    if (this.#position > this.head) throw this.#diverged(`ends at position ${this.head}, before ${this.#position}`);
    return snapshot;
  }

  /**
   * Makes sure that the mark has the id of the event at its position. A waiting reader needs the id to notice that the
   * stream was deleted and created again. Otherwise it would skip the new stream's first events. If the event has been
   * trimmed, the mark gets an empty id, which matches no event.
   */
  async anchor(): Promise<void> {
    const { position, id } = this.mark;
    if (position === 0 || id !== undefined) return;
    const [event] = await this.#log.peek([{ after: position - 1 }]);
    this.#last = { position, id: event?.id ?? '' };
  }

  /** Advances the reader past `events`, which directly follow `mark`. Returns them, filtered by the key if set. */
  accept(events: readonly StoredStreamEvent[]): readonly StoredStreamEvent[] {
    const { position, id } = events.at(-1)!;
    this.#last = { position, id };
    return this.#key === undefined ? events : events.filter(({ key }) => key === this.#key);
  }

  /** Returns the next events, which may be none. */
  async next(): Promise<readonly StoredStreamEvent[]> {
    const after = this.#position;
    const last = this.#last;
    const [page, [previous]] = await Promise.all([
      this.#key === undefined ? this.#nextOfAll(after) : this.#nextOfKey(this.#key, after),
      this.#log.peek(last?.id === undefined ? [] : [{ after: last.position - 1 }]),
    ]);
    if (previous !== undefined && previous.id !== last!.id)
      throw this.#diverged(`has another event at position ${last!.position}`);
    if (page !== undefined) {
      this.#searched = page.searched;
      return page.events.length === 0 ? [] : this.accept(page.events);
    }
    await this.refresh();
    // The next event was missing. That is not an error if the reader starts at the earliest event and has read none
    // yet, because `refresh` has just moved such a reader past the trimmed events. For any other reader, it means that
    // events were trimmed or lost before they were read.
    if (this.#position !== after || !this.hasMore) return [];
    if (after < this.#trimmed) throw trimmedError(this.#log.name, `position ${after + 1}`, this.#trimmed + 1);
    throw this.#diverged(`has lost the events after position ${after}`);
  }

  /** Reads the next page of events of all keys. Returns undefined if the event directly after `after` is missing. */
  async #nextOfAll(after: number): Promise<Page | undefined> {
    const found = await this.#log.read([{ after, limit: Math.min(STREAM_PAGE_MAX, this.head - after) }]);
    const events = consecutive(found, ({ position }) => position - after);
    return events.length === 0 ? undefined : { events, searched: 0 };
  }

  async #nextOfKey(key: string, after: number): Promise<Page | undefined> {
    const log = this.#log;
    const found = await positionsOfKey(log, { key, beyond: after, isReversed: false, limit: STREAM_PAGE_MAX });
    const positions = found.filter((position) => position <= this.head);
    const events = await eventsAt(log, positions);
    if (
      events.some(({ position }, index) => position !== positions[index]) ||
      (events.length === 0 && positions.length > 0)
    )
      return undefined;
    // The positions of one key are not consecutive, so a trimmed event leaves no visible gap. To detect one, compare
    // `after` with the trimmed position in the stream's header.
    const mayBeTrimmed = this.#last !== undefined && log.keepMs < Infinity;
    if (after < (mayBeTrimmed ? (await log.load()).header.value.trimmed : this.#trimmed)) return undefined;
    const isComplete = events.length === positions.length && positions.length < STREAM_PAGE_MAX;
    return { events, searched: isComplete ? this.head : 0 };
  }

  #diverged(finding: string): EngineError {
    const message = `stream ${this.#log.name} ${finding}: a failover or a restore has lost events, or it was deleted, so read it again`;
    return new EngineError('mismatch', message);
  }
}

interface Page {
  readonly events: readonly StoredStreamEvent[];
  readonly searched: number;
}

/** Returns the events before the first gap. `numberOf` must return 1 for the first event that is expected. */
export function consecutive(
  events: readonly StoredStreamEvent[],
  numberOf: (event: StoredStreamEvent) => number,
): readonly StoredStreamEvent[] {
  const gap = events.findIndex((event, index) => numberOf(event) !== index + 1);
  return gap < 0 ? events : events.slice(0, gap);
}
