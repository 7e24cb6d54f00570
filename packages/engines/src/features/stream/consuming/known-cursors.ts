/**
 * The cursors of a group as one consumer last saw them. A round loads only the few that it is likely to write. The
 * others may be outdated, which is safe, because every write is conditional.
 */
import type { StreamSelection } from '../../../ports/stream-store.ts';
import {
  type Cursor,
  cursorsOf,
  type Group,
  inEpoch,
  renewalsOf,
  type Snapshot,
  type Versioned,
} from '../storage/records.ts';
import { byLastServed, claimableAtMs } from './claims.ts';

/**
 * Limits how many cursors a round reloads for partitions that it cannot claim yet, because they are claimed, stopped or
 * waiting for a retry. The round picks those that were loaded longest ago.
 */
const WAITING_MAX = 16;

/**
 * Which cursors the next round loads: `likely` for those that it will probably write, `unread` for those of all
 * partitions with unread events, or `all`.
 */
type Scope = 'likely' | 'unread' | 'all';

export class KnownCursors {
  readonly #group: string;
  readonly #consumer: string;
  #stored: Versioned<Cursor | undefined>[] = [];
  /** The number of the round in which each cursor was loaded. */
  readonly #loadedIn: number[] = [];
  /** The partitions whose writes have conflicted. */
  readonly #suspects = new Set<number>();
  #round = 0;
  #scope: Scope = 'all';
  /** The group and the last offset of each partition, as of the latest round. */
  #last: { readonly group: Group; readonly offsets: readonly number[] } | undefined;

  constructor(group: string, consumer: string) {
    this.#group = group;
    this.#consumer = consumer;
  }

  /**
   * The sum of the cursors' versions. The shared poller (`WaitLoop`) detects changes by comparing it with the sum in
   * the store.
   */
  get versions(): number {
    return this.#stored.reduce((sum, { version }) => sum + version, 0);
  }

  /** Whether the known cursors may be outdated, so that the next round must load them before it plans its writes. */
  get isInDoubt(): boolean {
    return this.#scope !== 'likely';
  }

  /** Notes that a round has begun without loading cursors. `isFresh` then returns false for all of them. */
  age(): void {
    this.#round += 1;
  }

  /** Widens the set of cursors that the next round loads, because the known ones may be outdated. */
  doubt(scope: Exclude<Scope, 'likely'>): void {
    if (this.#scope !== 'all') this.#scope = scope;
  }

  /**
   * Notes that a write of this cursor has conflicted. The next round loads it, and also the cursors of all partitions
   * with unread events, because another consumer has probably changed those too.
   */
  suspect(slot: number): void {
    this.#suspects.add(slot);
    this.doubt('unread');
  }

  /** Returns the partitions to load, or undefined for all. */
  choose(held: Iterable<number>, room: number, nowMs: number): number[] | undefined {
    const scope = this.#scope;
    const slots = new Set([...held, ...this.#suspects]);
    this.#scope = 'likely';
    this.#suspects.clear();
    if (scope === 'all' || this.#last === undefined) return undefined;
    const { group, offsets } = this.#last;
    const unread = this.all(group).filter(({ slot, value }) => value.offset < offsets[slot]! && !slots.has(slot));
    const isReady = ({ value }: Versioned<Cursor>): boolean => claimableAtMs(value, this.#consumer) <= nowMs;
    const waiting = unread
      .filter((cursor) => !isReady(cursor))
      .sort((a, b) => this.#loadedIn[a.slot]! - this.#loadedIn[b.slot]!);
    const likely = [...byLastServed(unread.filter(isReady)).slice(0, room + 1), ...waiting.slice(0, WAITING_MAX)];
    return [...slots, ...(scope === 'unread' ? unread : likely).map(({ slot }) => slot)];
  }

  /**
   * Returns what to load from the store: the cursors and claim renewals of the partitions in `slots`, or of all
   * partitions if it is undefined. The result also selects the group's `Request` record, in which a consumer asks the
   * others to leave it a partition. That record is in the renewals' set, in the slot after the last partition.
   */
  selections(slots: readonly number[] | undefined): StreamSelection[] {
    return [
      { set: cursorsOf(this.#group), slots },
      { set: renewalsOf(this.#group), slots: slots && [...slots, this.#stored.length] },
    ];
  }

  /**
   * Replaces the known cursors of `slots` with those of the snapshot. Returns false if the stream has been created
   * again with another partition count. The caller must then load all cursors.
   */
  update(snapshot: Snapshot, group: Group, slots: readonly number[] | undefined): boolean {
    const offsets = snapshot.plannedOffsets;
    if (slots === undefined) this.#stored = [];
    else if (offsets.length !== this.#stored.length) return false;
    this.#round += 1;
    this.#last = { group, offsets };
    for (const slot of slots ?? offsets.keys()) this.set(snapshot.storedCursor(this.#group, slot));
    return true;
  }

  set(cursor: Versioned<Cursor | undefined>): void {
    this.#stored[cursor.slot] = cursor;
    this.#loadedIn[cursor.slot] = this.#round;
  }

  /**
   * Whether this round has loaded the cursor of `slot`. If so, it has also loaded the record in which the partition's
   * holder renews its claim.
   */
  isFresh(slot: number): boolean {
    return this.#loadedIn[slot] === this.#round;
  }

  all(group: Group): Versioned<Cursor>[] {
    return this.#stored.map((stored) => inEpoch(group, stored));
  }
}
