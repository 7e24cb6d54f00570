/**
 * A fully replicated expiring store. See `expiring-record.ts` for the layout.
 *
 * The expiry is a separate cell, so a touch neither undoes a concurrent set nor revives a concurrently deleted value.
 */
import { Instant, wellFormedKey } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import { sameBytes } from '@quorate/patterns/integrity';
import { hashKey } from '@quorate/patterns/partitioning';
import { type CellEdit, CellStore, type Cells } from '../api/cell-store.ts';
import { runSliced, SLICE_KEYS, type Sliced } from '../api/slices.ts';
import {
  type ListOptions,
  type ReadOptions,
  type StoreOptions,
  sessionGuardOf,
  type WriteOptions,
} from '../api/store-options.ts';
import type { Follower } from '../partitions/changes/change-subscription.ts';
import type { States } from '../records/kinds.ts';
import { catchUp, hasReceived } from '../sessions/catch-up.ts';
import { type ObservedState, observedStateOf } from '../sessions/observed-state.ts';
import type { FollowedKey } from '../sessions/session.ts';
import type { KeyListing, ListKeys } from '../sessions/session-keys.ts';
import type { StoreHost } from '../store-host.ts';
import { excerptOf, isExpired, keysOf } from './expiring-record.ts';
import { type ExpiringValues, NEVER } from './expiring-values.ts';

/** The number of records. It must never change, because it locates the keys. */
const RECORDS = 1024;
/** At this rate, the sweep visits every record once a minute. */
const RECORDS_PER_SWEEP = 17;
const SWEEP_MS = 1000;

const VALUE = 'v';
const END = 'e';
const encoder: TextEncoder = new TextEncoder();
const decoder: TextDecoder = new TextDecoder();

/** Records are left out of the hot-key statistics, which count the application's keys instead. */
class SharedRecords extends CellStore {
  protected override readonly copyPlace = 'anywhere';

  protected override note(): void {}

  /** Returns the writes that a record has received. */
  seen(record: string): ObservedState {
    return observedStateOf('cells', this.state(record));
  }

  /** Returns the part of a key's record that concerns the key. */
  excerpt(key: string): States['cells'] {
    return excerptOf(this.state(recordOf(key)), [key]);
  }
}

export class ReplicatedExpiringValues implements ExpiringValues {
  readonly #host: StoreHost;
  readonly #cells: SharedRecords;

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    this.#host = host;
    this.#cells = new SharedRecords(host, name, { ...options, waitForPeers: options?.waitForPeers ?? true });
    host.whileThere(name, () => new Sweep(host, this.#cells));
  }

  get(key: string, options?: ReadOptions): Promise<Json | undefined> {
    return this.#inSession('read', key, options, async () => {
      const cells = this.#cells.read(recordOf(key));
      const bytes = isExpired(cells.state, key, this.#host.wallMs()) ? undefined : cells.get(VALUE + key);
      return bytes && JSON.parse(decoder.decode(bytes));
    });
  }

  set(key: string, value: Json, endMs: number, options?: WriteOptions): Promise<void> {
    const bytes = encoder.encode(JSON.stringify(value));
    const write = (edit: CellEdit): void => {
      edit.set(VALUE + key, bytes);
      edit.set(END + key, endOf(endMs));
    };
    return this.#inSession('write', key, options, () => this.#cells.edit(recordOf(key), write, options));
  }

  putOff(key: string, endMs: number, options?: WriteOptions): Promise<boolean> {
    return this.#inSession('write', key, options, async () => {
      const record = recordOf(key);
      const cells = this.#cells.read(record);
      if (isExpired(cells.state, key, this.#host.wallMs()) || !cells.has(VALUE + key)) return false;
      await this.#cells.edit(record, (edit) => edit.set(END + key, endOf(endMs)), options);
      return true;
    });
  }

  delete(key: string, options?: WriteOptions): Promise<boolean> {
    const remove = (edit: CellEdit): void => {
      edit.remove(VALUE + key);
      edit.remove(END + key);
    };
    return this.#inSession('write', key, options, async () => {
      const record = recordOf(key);
      const cells = this.#cells.read(record);
      const isKept = cells.has(VALUE + key);
      const wasThere = isKept && !isExpired(cells.state, key, this.#host.wallMs());
      // Write even if the key is gone. This may be the retry of a delete that missed its quorum, and must reach the
      // quorum itself.
      await this.#cells.edit(record, isKept ? remove : () => {}, options);
      return wasThere;
    });
  }

  listing(options?: ListOptions): ListKeys {
    return (followed) => {
      const list = () => runSliced(this.#list(followed), () => this.#host.nextTurn());
      return this.#host.whenReadable(this.#cells.name, options?.timeoutMs)?.then(list) ?? list();
    };
  }

  follow({ changed }: Follower): Disposable {
    return this.#cells.onChange((record, { before, names }) => {
      const after = this.#cells.read(record);
      const touched = names ?? [...before.names, ...after.names].filter((name) => !isSame(before, after, name));
      for (const key of new Set(touched.map((name) => name.slice(1)))) changed(key);
    });
  }

  describe(): string[] {
    return this.#cells.describe();
  }

  *#list(followed: readonly FollowedKey[]): Sliced<KeyListing> {
    // Decide this before listing. A write that arrives meanwhile can be missed, and would then look like a deletion.
    const received = followed.filter(({ hash, wanted }) =>
      hasReceived(this.#host, wanted, [this.#cells.seen(String(hash % RECORDS))]),
    );
    const keys: string[] = [];
    let examined = 0;
    for (const record of this.#cells.names) {
      const { state, size } = this.#cells.read(record);
      for (const [key, isLive] of keysOf(state, this.#host.wallMs())) if (isLive) keys.push(key);
      examined += size;
      if (examined < SLICE_KEYS) continue;
      examined = 0;
      yield;
    }
    return { keys, isDeleted: (each) => received.includes(each) };
  }

  /** Runs `call` once the session allows it. `call` must read and change the key before its first `await`. */
  async #inSession<T>(
    kind: 'read' | 'write',
    key: string,
    options: ReadOptions | undefined,
    call: () => Promise<T>,
  ): Promise<T> {
    const { name: namespace } = this.#cells;
    const sight = sessionGuardOf(options, namespace, key);
    const seen = (): ObservedState => observedStateOf('cells', this.#cells.excerpt(key));
    const awaited = { namespace, key, timeoutMs: options?.timeoutMs };
    const forSession = (): Promise<void> | undefined =>
      sight && catchUp(this.#host, { ...awaited, record: recordOf(key) }, sight, seen);
    const behind = this.#host.whenReadable(namespace, options?.timeoutMs)?.then(forSession) ?? forSession();
    const turn = this.#host.waitingWrites.turn(kind, awaited, behind);
    if (turn !== undefined) await turn;
    if (sight === undefined) return call();
    const done = call();
    sight.saw(seen());
    this.#host.times.saw('cells', this.#cells.excerpt(key), options?.session);
    return done;
  }
}

function isSame(before: Cells, after: Cells, name: string): boolean {
  const [was, is] = [before.get(name), after.get(name)];
  return was === undefined || is === undefined ? was === is : sameBytes(was, is);
}

const endOf = (endMs: number): Uint8Array => (endMs === NEVER ? new Uint8Array(0) : encoder.encode(String(endMs)));

/**
 * Removes expired values to free their memory. Every process sweeps independently, and concurrent removals do not
 * conflict.
 */
class Sweep implements Disposable {
  readonly #host: StoreHost;
  readonly #cells: CellStore;
  #next: number;
  #timer: Disposable;

  constructor(host: StoreHost, cells: CellStore) {
    this.#host = host;
    this.#cells = cells;
    // Vary the starting point, because a program may never run for a full round.
    this.#next = Math.floor(host.wallMs() / SWEEP_MS) * RECORDS_PER_SWEEP;
    host.horizon.heardUntilMs();
    this.#timer = this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #schedule(): Disposable {
    return this.#host.timers.at(Instant.add(this.#host.monotonic(), SWEEP_MS), () => {
      const untilMs = this.#host.horizon.heardUntilMs();
      for (let i = 0; i < RECORDS_PER_SWEEP; i++) this.#sweep(String(this.#next++ % RECORDS), untilMs);
      this.#timer = this.#schedule();
    });
  }

  #sweep(record: string, untilMs: number): void {
    const cells = this.#cells.read(record);
    const expired = cells.names.filter((name) => isExpired(cells.state, name.slice(1), untilMs));
    if (expired.length === 0) return;
    const remove = (edit: CellEdit): void => {
      for (const name of expired) edit.remove(name);
    };
    const edited = this.#cells.edit(record, remove, { waitForPeers: false });
    // An unreachable peer removes the keys in its own sweep.
    edited.catch(() => {});
  }
}

export const recordOf = (key: string): string => String(hashKey(wellFormedKey(key, 'a key')) % RECORDS);
