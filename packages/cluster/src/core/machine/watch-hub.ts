/** Watches on the key space: the State Watch pattern with etcd's filters and previous values. */
import { bytesFromBinary } from '@quorate/patterns/base';
import { type CancelReason, StateWatch, type Watcher, type WatchNotice } from '@quorate/patterns/leases';
import { versionBefore } from '@quorate/patterns/transactions';
import { errorText } from '../../protocol/messages.ts';
import type { WatchEvent, WatchMessage, WatchRequest } from '../../protocol/requests.ts';
import type { WatchHandle } from '../core.ts';
import { keyRange } from './key-range.ts';
import type { KeySpace } from './key-space.ts';
import { plainKeyValue, type StoredVersion } from './stored-version.ts';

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

export class WatchHub {
  readonly #watch: StateWatch<StoredVersion>;
  readonly #wake: () => void;
  #space: KeySpace;
  /**
   * Versions before this revision may have been pruned. It follows the compact revision one flush late, because pruning
   * happens only after delivery.
   */
  #prunedTo: number;
  /**
   * The last notice, and its message for each combination of watch options. Caching one is enough, because all watchers
   * of a range receive the same notice consecutively.
   */
  #rendered: WatchNotice<StoredVersion> | undefined;
  readonly #forms: (WatchMessage | undefined)[] = new Array<undefined>(VARIANTS).fill(undefined);

  /** `wake` is called when there is something to deliver although nothing was applied. Call `flush` later. */
  constructor(space: KeySpace, wake: () => void) {
    this.#space = space;
    this.#wake = wake;
    this.#prunedTo = space.compactRevision;
    this.#watch = new StateWatch<StoredVersion>(space, { keyOf: (version) => version.cell.key });
  }

  /** The number of active watchers. */
  get size(): number {
    return this.#watch.size;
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
    const range = keyRange(request.key, request.rangeEnd);
    const watcher = this.#watch.watch(range, request.startRevision ?? 0, (notice) => {
      const message = this.#render(notice, variant);
      if (message !== undefined) deliver(message);
    });
    this.#wake();
    return new HubHandle(watcher, this.#wake);
  }

  /** Delivers one slice of pending events. Returns whether more remain. */
  flush(): boolean {
    const more = this.#watch.flush();
    this.#prunedTo = this.#space.compactRevision;
    return more;
  }

  /** Continues all watches on the key space loaded from a snapshot. */
  rebase(space: KeySpace): void {
    this.#watch.rebase(space);
    this.#space = space;
    this.#prunedTo = space.compactRevision;
  }

  #render(notice: WatchNotice<StoredVersion>, variant: number): WatchMessage | undefined {
    if (notice.kind === 'canceled') return this.#canceled(notice);
    if (notice.kind !== 'events') return notice;
    if (this.#rendered !== notice) {
      this.#rendered = notice;
      this.#forms.fill(undefined);
    }
    let message = this.#forms[variant];
    if (message === undefined) {
      const events: WatchEvent[] = [];
      for (const version of notice.events) {
        if ((variant & (version.deleted ? WITHOUT_DELETES : WITHOUT_PUTS)) === 0) {
          events.push(this.#event(version, (variant & PREV_KV) !== 0));
        }
      }
      message = { kind: 'events', revision: notice.revision, events };
      this.#forms[variant] = message;
    }
    return message.kind === 'events' && message.events.length === 0 ? undefined : message;
  }

  #event(version: StoredVersion, withPrevious: boolean): WatchEvent {
    const known = withPrevious && version.revision - 1 >= this.#prunedTo;
    const before = known ? versionBefore<string, StoredVersion>(version) : undefined;
    const prevKv = before === undefined ? undefined : plainKeyValue(before);
    if (!version.deleted) return { type: 'put', kv: plainKeyValue(version), prevKv };
    const key = bytesFromBinary(version.cell.key);
    const kv = { key, value: NO_BYTES, createRevision: 0, modRevision: version.revision, version: 0, lease: 0 };
    return { type: 'delete', kv, prevKv };
  }

  #canceled(notice: WatchNotice<StoredVersion> & { kind: 'canceled' }): WatchMessage {
    const { revision, why } = notice;
    const compactRevision = why === 'compacted' ? this.#space.compactRevision : undefined;
    return { kind: 'canceled', revision, reason: REASONS[why], compactRevision };
  }
}

class HubHandle implements WatchHandle {
  readonly #watcher: Watcher<StoredVersion>;
  readonly #wake: () => void;

  constructor(watcher: Watcher<StoredVersion>, wake: () => void) {
    this.#watcher = watcher;
    this.#wake = wake;
  }

  get revision(): number {
    return this.#watcher.revision;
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
    this.#watcher.cancel();
  }
}
