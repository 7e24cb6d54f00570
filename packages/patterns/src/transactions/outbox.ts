/**
 * A transactional outbox. Messages are stored in the same transaction as the state change that they describe, and sent
 * afterwards, so that neither exists without the other. This class is the stored state, and `outbox-relay.ts` does the
 * sending. Richardson, "Microservices Patterns", 2018, section 3.3.7.
 *
 *     append --> stored --(delivered, and all before it: acknowledge; alone: remove)--> (gone)
 *                  | park                 ^
 *                  v                      | unpark: at the end, in order
 *                parked ------------------+
 *
 * Messages with the same key are sent in order. Receivers deduplicate by a message's id. Its position is its place in
 * the send order, and changes if it is parked (dead-lettered) and later requeued.
 *
 * The state depends only on the order of the calls. Appending is O(1), and parking a key is O(stored messages).
 */
import { assert } from '../base/index.ts';

export interface OutboxEntry<M> {
  /** The place in the send order. Starts at 1, and increases in commit order. */
  readonly position: number;
  /** The message's permanent id, for deduplication. */
  readonly id: number;
  readonly key: string;
  readonly message: M;
  /** The failed attempts of earlier relays, which count towards the next one's `attemptsMax`. Default 0. */
  readonly attempts?: number;
}

export interface OutboxOptions {
  /** Maximum number of unsent messages, excluding parked ones. Beyond it, `append` refuses. Default 100,000. */
  readonly entriesMax?: number;
  /**
   * Maximum number of parked messages. Beyond it, `park` refuses. Default 10,000. New messages for a held key count
   * towards neither limit, and are refused only when the outbox holds `entriesMax + parkedMax` in total.
   */
  readonly parkedMax?: number;
}

/** The parked (dead-lettered) messages of one key. */
export interface ParkedKey<M> {
  readonly key: string;
  /** Whether later messages of the key are parked too, to preserve their order. */
  readonly isHeld: boolean;
  readonly why: string;
  /** Grows while the key is held. */
  readonly entries: readonly OutboxEntry<M>[];
  /** How many of the entries were appended while the key was already held. Default 0. */
  readonly later?: number;
}

interface MutableParkedKey<M> extends ParkedKey<M> {
  readonly entries: OutboxEntry<M>[];
  later: number;
}

export interface FrozenOutbox<M> {
  readonly acknowledgedTo: number;
  readonly lastPosition: number;
  readonly entries: readonly OutboxEntry<M>[];
  readonly parked: readonly ParkedKey<M>[];
}

/** The stored state of a transactional outbox. */
export class Outbox<M> {
  readonly #entriesMax: number;
  readonly #parkedMax: number;
  /** By position, ascending. */
  readonly #entries = new Map<number, OutboxEntry<M>>();
  readonly #parked = new Map<string, MutableParkedKey<M>>();
  #parkedSize = 0;
  /** The number of parked messages that were appended while their key was already held. */
  #laterSize = 0;
  #acknowledgedTo = 0;
  #lastPosition = 0;

  constructor(options: OutboxOptions = {}) {
    this.#entriesMax = options.entriesMax ?? 100_000;
    this.#parkedMax = options.parkedMax ?? 10_000;
    assert(this.#entriesMax >= 1, `entriesMax must be >= 1, not ${this.#entriesMax}`);
    assert(this.#parkedMax >= 0, `parkedMax must be >= 0, not ${this.#parkedMax}`);
  }

  /** The number of messages waiting to be sent. */
  get size(): number {
    return this.#entries.size;
  }

  /** The number of parked messages. */
  get parkedSize(): number {
    return this.#parkedSize;
  }

  get parked(): ReadonlyMap<string, ParkedKey<M>> {
    return this.#parked;
  }

  /** Everything up to this position has been delivered, or parked. */
  get acknowledgedTo(): number {
    return this.#acknowledgedTo;
  }

  /**
   * Adds a message. Returns undefined if the outbox is full; the caller must then abort its transaction and retry
   * later.
   */
  append(key: string, message: M): OutboxEntry<M> | undefined {
    const parked = this.#parked.get(key);
    const held = parked?.isHeld === true ? parked : undefined;
    const isFull =
      held === undefined
        ? this.#entries.size >= this.#entriesMax
        : this.#entries.size + this.#parkedSize >= this.#entriesMax + this.#parkedMax;
    if (isFull) return undefined;
    this.#lastPosition += 1;
    const entry = { position: this.#lastPosition, id: this.#lastPosition, key, message };
    if (held === undefined) this.#entries.set(entry.position, entry);
    else {
      held.entries.push(entry);
      held.later += 1;
      this.#parkedSize += 1;
      this.#laterSize += 1;
    }
    return entry;
  }

  /**
   * Returns up to `limit` messages after `position`, in order, optionally only those of the given keys. O(limit +
   * messages skipped).
   */
  after(position: number, limit: number, key?: string | readonly string[]): OutboxEntry<M>[] {
    const keys = key === undefined ? undefined : new Set([key].flat());
    const found: OutboxEntry<M>[] = [];
    for (const entry of this.#entries.values()) {
      if (!(found.length < limit)) break;
      if (entry.position > position && keys?.has(entry.key) !== false) found.push(entry);
    }
    return found;
  }

  /** Removes the messages up to and including `position`, which have been delivered or parked. */
  acknowledge(position: number): void {
    assert(position <= this.#lastPosition, 'cannot acknowledge a position beyond the last stored message');
    for (const each of this.#entries.keys()) {
      if (each > position) break;
      this.#entries.delete(each);
    }
    this.#acknowledgedTo = Math.max(this.#acknowledgedTo, position);
  }

  /** Removes one delivered message, regardless of earlier ones. Returns false if it is no longer stored. */
  remove(position: number): boolean {
    return this.#entries.delete(position);
  }

  /**
   * Parks a message and, with `holdsKey`, all later and future messages of its key. Returns false if `parkedMax` is
   * reached or the message is no longer stored. Returns true if it is already parked, so that the call can be retried.
   */
  park(position: number, holdsKey: boolean, why: string): boolean {
    const entry = this.#entries.get(position);
    if (entry === undefined) return this.#isParked(position);
    if (this.#parkedSize - this.#laterSize >= this.#parkedMax) return false;
    const { key } = entry;
    const moved = holdsKey ? this.after(position - 1, this.size).filter((each) => each.key === key) : [entry];
    for (const each of moved) this.#entries.delete(each.position);
    const { isHeld = false, entries = [], later = 0 } = this.#parked.get(key) ?? {};
    this.#parked.set(key, { key, why, isHeld: holdsKey || isHeld, entries: [...entries, ...moved], later });
    this.#parkedSize += moved.length;
    return true;
  }

  /** Requeues a key's parked messages at the end of the outbox, in order, and returns their number. */
  unpark(key: string): number {
    const parked = this.#parked.get(key);
    if (parked === undefined) return 0;
    this.#discard(parked);
    for (const entry of parked.entries) {
      this.#lastPosition += 1;
      this.#entries.set(this.#lastPosition, { ...entry, position: this.#lastPosition });
    }
    return parked.entries.length;
  }

  /** Deletes a key's parked messages, and returns their number. */
  discardParked(key: string): number {
    const parked = this.#parked.get(key);
    if (parked === undefined) return 0;
    this.#discard(parked);
    return parked.entries.length;
  }

  /** Returns a snapshot of the outbox. O(messages). */
  freeze(): FrozenOutbox<M> {
    const [acknowledgedTo, lastPosition] = [this.#acknowledgedTo, this.#lastPosition];
    const parked = Array.from(this.#parked.values(), (each) => ({ ...each, entries: each.entries.slice() }));
    return { acknowledgedTo, lastPosition, entries: [...this.#entries.values()], parked };
  }

  /** Loads a snapshot from `freeze` into an empty outbox with the same options. */
  load(frozen: FrozenOutbox<M>): void {
    assert(this.#lastPosition === 0, 'only an empty outbox can be loaded');
    assert(frozen.acknowledgedTo <= frozen.lastPosition, 'acknowledgedTo must be a position up to lastPosition');
    this.#acknowledgedTo = frozen.acknowledgedTo;
    this.#lastPosition = frozen.lastPosition;
    for (const entry of frozen.entries) this.#entries.set(entry.position, entry);
    for (const { later = 0, ...parked } of frozen.parked) {
      this.#parked.set(parked.key, { ...parked, entries: parked.entries.slice(), later });
      this.#parkedSize += parked.entries.length;
      this.#laterSize += later;
    }
  }

  /** Whether the message at this position is parked. O(parked messages). */
  #isParked(position: number): boolean {
    for (const { entries } of this.#parked.values())
      if (entries.some((entry) => entry.position === position)) return true;
    return false;
  }

  #discard(parked: MutableParkedKey<M>): void {
    this.#parked.delete(parked.key);
    this.#parkedSize -= parked.entries.length;
    this.#laterSize -= parked.later;
  }
}
