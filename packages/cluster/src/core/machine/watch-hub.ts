/** Watches on the key space: the State Watch pattern with etcd's filters and previous values. */
import { assert, bytesFromBinary } from '@quorate/patterns/base';
import { type CancelReason, StateWatch, type Watcher, type WatchNotice } from '@quorate/patterns/leases';
import { versionBefore } from '@quorate/patterns/transactions';
import { errorText } from '../../protocol/messages.ts';
import type { WatchEvent, WatchMessage, WatchRequest } from '../../protocol/requests.ts';
import type { WatchHandle } from '../core.ts';
import { keyRange } from './keys/key-range.ts';
import type { KeySpace } from './keys/key-space.ts';
import { plainKeyValue, type StoredVersion } from './keys/stored-version.ts';
import { Cost, runToEnd, SLICE_UNITS, type Sliced, unitsOfBytes, WorkMeter } from './work-meter.ts';

const PREV_KV = 1;
const WITHOUT_PUTS = 2;
const WITHOUT_DELETES = 4;
const VARIANTS = 8;

/** etcd's messages for each reason. */
const REASONS: Readonly<Record<CancelReason, string>> = {
  compacted: errorText('compacted'),
  'too-many-watchers': errorText('too-many-requests'),
  'empty-range': 'mvcc: watcher range is empty',
};

const NO_BYTES = new Uint8Array(0);

type Notice = WatchNotice<StoredVersion>;

/** One watch, with the options that shape its messages. */
interface Subscriber {
  readonly variant: number;
  readonly requiresPrevKv: boolean;
  readonly deliver: (message: WatchMessage) => void;
  watcher: Watcher<StoredVersion> | undefined;
  /** The revision delivered so far while events are in the backlog, and otherwise `undefined`. */
  deliveredRevision: number | undefined;
  isCanceled: boolean;
}

/** An event's share of a notice: 1, plus 1 for each KiB of its key and values. */
function weightOf(version: StoredVersion): number {
  return 1 + ((version.sizeBytes + (version.previous?.length ?? 0)) >>> 10);
}

function copyCost(version: StoredVersion): number {
  return 2 * Cost.copy + unitsOfBytes(version.sizeBytes + (version.previous?.length ?? 0));
}

export class WatchHub {
  readonly #watch: StateWatch<StoredVersion>;
  readonly #wake: () => void;
  #space: KeySpace;
  /**
   * Versions before this revision may have been pruned. It follows the compact revision with a delay, because pruning
   * happens only after delivery.
   */
  #prunedTo: number;
  /**
   * The last notice, and its message for each combination of watch options. Caching one is enough, because all watchers
   * of a range receive the same notice consecutively.
   */
  #rendered: Notice | undefined;
  readonly #forms: (WatchMessage | undefined)[] = new Array<undefined>(VARIANTS).fill(undefined);
  /** The last notice that was small enough to render in one piece. */
  #small: Notice | undefined;
  /** A notice that is being rendered in slices, and all notices after it. */
  #backlog: { readonly subscriber: Subscriber; readonly notice: Notice }[] = [];
  #draining: Sliced<void> | undefined;
  readonly #meter: WorkMeter;

  /** `wake` is called when there is something to deliver although nothing was applied. Call `flush` later. */
  constructor(space: KeySpace, wake: () => void, sliceUnits: number = SLICE_UNITS) {
    this.#space = space;
    this.#wake = wake;
    this.#meter = new WorkMeter(sliceUnits);
    this.#prunedTo = space.compactRevision;
    this.#watch = new StateWatch<StoredVersion>(space, {
      keyOf: (version) => version.cell.key,
      weigh: weightOf,
      sliceEventsMax: sliceUnits,
    });
  }

  /** The number of active watchers. */
  get size(): number {
    return this.#watch.size;
  }

  /** Whether changes are waiting for delivery to watchers that keep up. Nothing may be pruned until they are sent. */
  get holdsVersions(): boolean {
    return this.#backlog.length > 0 || this.#watch.told < this.#space.revision;
  }

  /**
   * Starts a watch. Messages are delivered only during `flush`. Watchers with the same range and options share one
   * message object, which must not be modified.
   */
  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle {
    const variant =
      (request.prevKv === true ? PREV_KV : 0) |
      (request.withoutPuts === true ? WITHOUT_PUTS : 0) |
      (request.withoutDeletes === true ? WITHOUT_DELETES : 0);
    const subscriber: Subscriber = {
      variant,
      requiresPrevKv: request.prevKv === true && request.requirePrevKv === true,
      deliver,
      watcher: undefined,
      deliveredRevision: undefined,
      isCanceled: false,
    };
    const range = keyRange(request.key, request.rangeEnd);
    subscriber.watcher = this.#watch.watch(range, request.startRevision ?? 0, (notice) => {
      this.#notified(subscriber, notice);
    });
    this.#wake();
    return new HubHandle(subscriber, subscriber.watcher, this.#wake);
  }

  /** Delivers one slice of pending events. Returns whether more remain. */
  flush(): boolean {
    if (this.#backlog.length > 0) {
      // If a watcher throws, the generator ends, and the next flush continues with the rest of the backlog.
      const draining = this.#draining ?? this.#drain();
      this.#draining = undefined;
      if (draining.next().done !== true) this.#draining = draining;
      if (!this.holdsVersions) this.#prunedTo = this.#space.compactRevision;
      return true;
    }
    const more = this.#watch.flush();
    if (this.holdsVersions) return true;
    this.#prunedTo = this.#space.compactRevision;
    return more;
  }

  /** Continues all watches on the key space loaded from a snapshot. */
  rebase(space: KeySpace): void {
    this.#watch.rebase(space);
    this.#space = space;
    this.#prunedTo = space.compactRevision;
  }

  #notified(subscriber: Subscriber, notice: Notice): void {
    if (this.#backlog.length === 0 && this.#isSmall(notice)) {
      const message = this.#cached(subscriber, notice) ?? runToEnd(this.#render(subscriber, notice));
      return this.#deliver(subscriber, message);
    }
    if (notice.kind === 'events') subscriber.deliveredRevision ??= notice.events[0]!.revision - 1;
    this.#backlog.push({ subscriber, notice });
  }

  #isSmall(notice: Notice): boolean {
    if (notice.kind !== 'events' || notice === this.#small) return true;
    let left = 2 * this.#meter.sliceUnits;
    for (const version of notice.events) {
      left -= copyCost(version);
      if (left < 0) return false;
    }
    this.#small = notice;
    return true;
  }

  *#drain(): Sliced<void> {
    const backlog = this.#backlog;
    let next = 0;
    try {
      while (next < backlog.length) {
        const { subscriber, notice } = backlog[next++]!;
        if (subscriber.isCanceled) continue;
        const message = this.#cached(subscriber, notice) ?? (yield* this.#render(subscriber, notice));
        if (notice.kind === 'events') subscriber.deliveredRevision = notice.revision;
        this.#deliver(subscriber, message);
        if (this.#meter.spend(Cost.write)) yield this.#meter.nextSlice();
      }
    } finally {
      this.#backlog = backlog.slice(next);
      if (this.#backlog.length === 0) for (const { subscriber } of backlog) subscriber.deliveredRevision = undefined;
      // Do not keep a large message alive until the next event.
      this.#rendered = undefined;
      this.#forms.fill(undefined);
    }
  }

  #deliver(subscriber: Subscriber, message: WatchMessage): void {
    if (subscriber.isCanceled || (message.kind === 'events' && message.events.length === 0)) return;
    if (message.kind === 'canceled') cancel(subscriber);
    subscriber.deliver(message);
  }

  /** Returns the message for a notice, unless its events have to be rendered first. */
  #cached({ variant, requiresPrevKv, watcher }: Subscriber, notice: Notice): WatchMessage | undefined {
    if (notice.kind === 'canceled') return this.#canceled(notice, watcher?.next ?? 0);
    if (notice.kind !== 'events') return notice;
    if (requiresPrevKv && this.#lacksPrevious(notice.events, variant)) {
      // The first revision whose events still have their previous versions.
      const compactRevision = this.#space.compactRevision + 1;
      return { kind: 'canceled', revision: this.#watch.told, reason: REASONS.compacted, compactRevision };
    }
    return this.#rendered === notice ? this.#forms[variant] : undefined;
  }

  /** Whether an event replaces a version that a compaction has removed. Only the oldest revision's events can. */
  #lacksPrevious(events: readonly StoredVersion[], variant: number): boolean {
    for (const version of events) {
      if (version.revision > this.#prunedTo) return false;
      if (passes(version, variant) && version.createRevision !== version.revision) return true;
    }
    return false;
  }

  *#render({ variant }: Subscriber, notice: Notice): Sliced<WatchMessage> {
    assert(notice.kind === 'events', 'only events need rendering');
    const events: WatchEvent[] = [];
    // A snapshot may replace the key space between slices, but the old versions stay as they are.
    const previousFrom = (variant & PREV_KV) === 0 ? Number.POSITIVE_INFINITY : this.#prunedTo + 1;
    for (const version of notice.events) {
      if (passes(version, variant)) events.push(eventOf(version, version.revision >= previousFrom));
      if (this.#meter.spend(copyCost(version))) yield this.#meter.nextSlice();
    }
    if (this.#rendered !== notice) {
      this.#rendered = notice;
      this.#forms.fill(undefined);
    }
    const message: WatchMessage = { kind: 'events', revision: notice.revision, events };
    this.#forms[variant] = message;
    return message;
  }

  #canceled(notice: Notice & { kind: 'canceled' }, next: number): WatchMessage {
    const { revision, why } = notice;
    const compactRevision = why === 'compacted' ? this.#space.firstKeptFrom(next) : undefined;
    return { kind: 'canceled', revision, reason: REASONS[why], compactRevision };
  }
}

function passes(version: StoredVersion, variant: number): boolean {
  return (variant & (version.deleted ? WITHOUT_DELETES : WITHOUT_PUTS)) === 0;
}

function eventOf(version: StoredVersion, withPrevious: boolean): WatchEvent {
  const before = withPrevious ? versionBefore<string, StoredVersion>(version) : undefined;
  const prevKv = before === undefined ? undefined : plainKeyValue(before);
  if (!version.deleted) return { type: 'put', kv: plainKeyValue(version), prevKv };
  const key = bytesFromBinary(version.cell.key);
  const kv = { key, value: NO_BYTES, createRevision: 0, modRevision: version.revision, version: 0, lease: 0 };
  return { type: 'delete', kv, prevKv };
}

function cancel(subscriber: Subscriber): void {
  subscriber.isCanceled = true;
  subscriber.watcher?.cancel();
}

class HubHandle implements WatchHandle {
  readonly #subscriber: Subscriber;
  readonly #watcher: Watcher<StoredVersion>;
  readonly #wake: () => void;

  constructor(subscriber: Subscriber, watcher: Watcher<StoredVersion>, wake: () => void) {
    this.#subscriber = subscriber;
    this.#watcher = watcher;
    this.#wake = wake;
  }

  get revision(): number {
    return this.#subscriber.deliveredRevision ?? this.#watcher.revision;
  }

  requestProgress(): void {
    this.#watcher.requestProgress();
    this.#wake();
  }

  pause(): void {
    this.#watcher.pause();
  }

  resume(): void {
    this.#watcher.resume();
    this.#wake();
  }

  [Symbol.dispose](): void {
    cancel(this.#subscriber);
  }
}
