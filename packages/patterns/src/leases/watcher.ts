/** A watcher and its notices. See `state-watch.ts`. */
/** The key `low` if `single` is set, or else the keys in [low, high). An undefined `high` means no upper bound. */
export interface WatchRange {
  readonly low: string;
  readonly high: string | undefined;
  readonly single: boolean;
}

export type CancelReason = 'compacted' | 'too-many-watchers' | 'empty-range';

/** A notice to a watcher. `created` is always the first, and `canceled` the last. */
export type WatchNotice<E> =
  | { readonly kind: 'created'; readonly revision: number }
  /** The range's undelivered changes up to and including `revision`. All watchers of a group share this object. */
  | { readonly kind: 'events'; readonly revision: number; readonly events: readonly E[] }
  | { readonly kind: 'progress'; readonly revision: number }
  | { readonly kind: 'canceled'; readonly revision: number; readonly why: CancelReason };

/** The synced watchers of one key or range. */
export interface WatchGroup<E> extends WatchRange {
  readonly watchers: Watcher<E>[];
  /** The group's changes in the batch that is being delivered. */
  batch: E[];
}

/** The handle of one watch, returned by `StateWatch.watch`. */
export class Watcher<E> {
  readonly range: WatchRange;
  readonly #hub: WatcherHost<E>;
  readonly #deliver: (notice: WatchNotice<E>) => void;
  /**
   * The first undelivered revision, or a lower bound on it for a synced watcher. This field and the following ones are
   * for use by `StateWatch` only.
   */
  next: number;
  state: 'waiting' | 'behind' | 'resting' | 'synced' | 'canceled' = 'waiting';
  paused = false;
  progressWanted = false;
  group: WatchGroup<E> | undefined = undefined;
  /** The watcher's index in the list for its `state`. */
  place = -1;

  constructor(hub: WatcherHost<E>, range: WatchRange, next: number, deliver: (notice: WatchNotice<E>) => void) {
    this.#hub = hub;
    this.range = range;
    this.next = next;
    this.#deliver = deliver;
  }

  /** All changes up to and including this revision have been delivered. */
  get revision(): number {
    return (this.state === 'synced' ? Math.max(this.next, this.#hub.told + 1) : this.next) - 1;
  }

  /** Requests a `progress` notice, which is delivered once the watcher has caught up. */
  requestProgress(): void {
    if (this.state !== 'canceled') this.#hub.wantsProgress(this);
  }

  /** Nothing is delivered until `resume`. */
  pause(): void {
    if (this.paused) return;
    this.paused = true;
    this.#hub.fallBehind(this);
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.#hub.wake(this);
  }

  /** Cancels the watcher. Nothing more is delivered, not even `canceled`. */
  cancel(): void {
    this.#hub.remove(this);
  }

  /** Delivers a notice. For use by `StateWatch` only. */
  tell(notice: WatchNotice<E>): void {
    this.#deliver(notice);
  }
}

/** The part of `StateWatch` that a watcher calls. */
export interface WatcherHost<E> {
  readonly told: number;
  wantsProgress(watcher: Watcher<E>): void;
  fallBehind(watcher: Watcher<E>): void;
  wake(watcher: Watcher<E>): void;
  remove(watcher: Watcher<E>): void;
}

export function covers(range: WatchRange, key: string): boolean {
  if (range.single) return key === range.low;
  return key >= range.low && (range.high === undefined || key < range.high);
}

/** Removes an element in O(1) by moving the last one into its position. */
export function removeAt<T extends { place: number }>(list: T[], place: number): void {
  const last = list.pop()!;
  if (place >= list.length) return;
  list[place] = last;
  last.place = place;
}
