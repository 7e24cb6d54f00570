/** A notification that a key has changed. */
import { wellFormedKey } from '@quorate/patterns/base';
import { type Causal, frozenJson, type Json, type Page } from '@quorate/patterns/crdt';
import { DISK_TIMEOUT_MS, withDiskTimeout } from '../disk/disk-timeout.ts';
import { encodeState } from '../records/entry.ts';
import { isCausal, type KindName, kinds, type States } from '../records/kinds.ts';
import type { Namespace } from '../records/namespace.ts';
import { onlyCellTimeIn } from '../records/packed-cell.ts';
import { type ChangeListener, type Merged, type PackedShortcut, PRESENCE } from '../records/records.ts';
import type { CopyPlace } from '../replication/replicator.ts';
import { catchUp, hasReceived } from '../sessions/catch-up.ts';
import { expectSessionSupport, observedStateOf, type SessionGuard } from '../sessions/observed-state.ts';
import type { FollowedKey } from '../sessions/session.ts';
import { type KeyListing, keysOf, type ListKeys } from '../sessions/session-keys.ts';
import type { StoreHost } from '../store-host.ts';
import { authorOf, deltaOf, type Edit, needsState } from './edits.ts';
import { describeFullReplication, expectCount, PartitionedAccess } from './partitioned-access.ts';
import { forEachKey, runSliced, type Sliced } from './slices.ts';
import {
  expectCallOptions,
  expectSizeWithinLimit,
  type ListOptions,
  type ReadOptions,
  type StoreOptions,
  sessionGuardOf,
  transferTimeMs,
  type WriteOptions,
} from './store-options.ts';

export interface StoreChange {
  /** The key that changed. Read it to get its value. */
  readonly key: string;
}

/** The operations that stores of all types share. */
export abstract class Store<K extends KindName> {
  /** The store's name. */
  readonly name: string;
  protected readonly copyPlace: CopyPlace = 'anywhere';
  readonly #host: StoreHost;
  readonly #namespace: Namespace<K>;
  readonly #copies: number;
  readonly #waitForDisk: boolean;
  readonly #waitForPeers: boolean;
  /** Undefined for a fully replicated store. */
  readonly #partitioned: PartitionedAccess<K> | undefined;
  #lastWait: WriteWait | undefined;

  constructor(host: StoreHost, name: string, kind: K, options: StoreOptions = {}) {
    this.name = wellFormedKey(name, 'the name of a store');
    this.#host = host;
    if (kind === 'cells' && options.replicas !== undefined)
      throw new TypeError(`store "${name}": values of this type are kept in all processes; remove the replicas option`);
    this.#partitioned = PartitionedAccess.of(host, name, kind, options);
    this.#copies = expectCount('copies', options.copies ?? 1);
    this.#waitForDisk = options.waitForDisk ?? true;
    this.#waitForPeers = options.waitForPeers ?? false;
    this.#namespace = host.records.namespace(name, kind);
    // Advance the clock on each change. Doing it on each read, as other kinds do, would have to visit every cell of the
    // key.
    if (kind === 'cells') host.whileThere(`\0times of ${name}`, () => this.#followTimes());
  }

  /** Returns the keys that have a value and start with `prefix`, sorted. */
  async keys(prefix: string = '', options?: ListOptions): Promise<string[]> {
    const { kind } = this.#namespace;
    expectCallOptions(options);
    if (options?.session !== undefined) expectSessionSupport(this.name, kind);
    if (this.#partitioned !== undefined) this.#host.expectOpen();
    const loading =
      this.#partitioned === undefined ? this.#host.whenReadable(this.name, options?.timeoutMs) : undefined;
    if (loading !== undefined) await loading;
    const list: ListKeys =
      this.#partitioned?.listing(options) ??
      ((followed) => runSliced(this.#listLocal(followed), () => this.nextTurn()));
    const holds = async (key: string): Promise<boolean> =>
      !kinds[kind].isNothing((await this.look(key, options)) as never);
    return keysOf(this.#host, { store: this.name, list, holds }, prefix, options);
  }

  /** Explains in sentences the guarantees and costs of this store's `replicas`, `copies` and `answers`. */
  describe(): string[] {
    return this.#partitioned?.describe() ?? describeFullReplication(this.#copies, this.#waitForPeers);
  }

  /** Deletes a key. A concurrent write by another process survives. */
  async delete(key: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'clear');
  }

  /**
   * Yields each key that any process changes from now on. With `replicas`, a change can be reported more than once
   * after a network partition.
   */
  changes(): AsyncIterableIterator<StoreChange> {
    this.#host.expectOpen();
    const feed = this.#host.feed<StoreChange>(`changes of store "${this.name}"`, () => listening[Symbol.dispose]());
    const changed = (key: string): void => feed.push({ key }, key.length);
    const listening =
      this.#partitioned === undefined
        ? this.listen((key, before) => (this.#isValueUnchanged(key, before) ? undefined : changed(key)))
        : this.#partitioned.follow({ changed, failed: (error) => feed.fail(error) });
    return feed;
  }

  protected listen(listener: ChangeListener<K>, shortcut?: PackedShortcut): Disposable {
    return this.#host.records.onChange(this.name, listener as ChangeListener, shortcut);
  }

  /** The local keys that have a value. */
  protected get held(): string[] {
    return this.#namespace.keys;
  }

  /** Like `held`, in small batches between which the store may change. See `Namespace.keysByBucket`. */
  protected heldInBatches(exceptOnlyCell?: string): Iterable<string[]> {
    return this.#namespace.keysByBucket(exceptOnlyCell);
  }

  protected get heldCount(): number {
    return this.#namespace.held;
  }

  protected heldPage(place: number, count: number): Page<string> {
    return this.#namespace.page(place, count);
  }

  /** Returns a view of a key's packed form, valid until the next change. Undefined if it is missing or cached. */
  protected packed(key: string): Uint8Array | undefined {
    return this.#namespace.packed(this.#namespace.hashOf(key), key);
  }

  /** Returns a key's local state. */
  protected state(key: string): States[K] {
    return this.#host.records.state(this.#namespace, wellFormedKey(key, 'a key'));
  }

  /** Reads a key's state, with the guarantees that the options ask for. */
  protected async look(given: string, options?: ReadOptions): Promise<States[K]> {
    const key = wellFormedKey(given, 'a key');
    const sight = this.#sight(key, options);
    this.note('read', key);
    if (this.#partitioned !== undefined) {
      this.#host.expectOpen();
      return this.#partitioned.read(key, options, sight);
    }
    let waiting = this.#waitFor('read', key, options, sight, true);
    while (waiting !== undefined) {
      await waiting;
      // The key may have changed again while this call was waiting to resume.
      waiting = sight && this.#catchUp(key, options, sight);
    }
    const state = this.state(key);
    this.#host.times.saw(this.#namespace.kind, state, options?.session);
    return state;
  }

  /** Yields to the event loop, between the batches of a call on many keys. */
  protected nextTurn(): Promise<void> {
    return this.#host.nextTurn();
  }

  /** Counts an access for the hot-key statistics of `quorate store hot`. */
  protected note(kind: 'read' | 'write', key: string): void {
    this.#host.heat.note(kind, this.name, key);
  }

  /** Returns the timestamp for a new write. */
  protected timeOf(options: WriteOptions | undefined): number {
    return this.#host.times.ofWrite(options?.session);
  }

  /** Applies an operation from `edits.ts`, locally or at the key's replicas. */
  protected async act(given: string, options: WriteOptions | undefined, name: string, ...args: Json[]): Promise<void> {
    const { kind } = this.#namespace;
    const key = wellFormedKey(given, 'a key');
    const sight = this.#sight(key, options);
    let edit: Edit = { name, args, atMs: this.timeOf(options) };
    if (this.#partitioned !== undefined) {
      this.#host.expectOpen();
      this.note('write', key);
      return void (await this.#partitioned.write(key, edit, { ...options, sight }));
    }
    const waiting = this.#waitFor('write', key, options, sight, needsState(kind, edit));
    // Without a reason to wait, apply the write synchronously, before any later call.
    if (waiting !== undefined) {
      // Copy the arguments, because the caller may modify them in the meantime.
      edit = { ...edit, args: frozenJson(args, 'a value') as readonly Json[] };
      await waiting;
    }
    return this.change(key, options, (state, actor) => {
      const change = deltaOf(kind, edit, state, authorOf(kind, actor, this.name, key));
      return { change, merged: kinds[kind].crdt.merge(state as never, change as never) as States[K], sight };
    });
  }

  /**
   * Derives a change from the local state, stores it and replicates it. If `make` returns a session guard, the guard
   * observes the change unless it is rejected.
   */
  protected async change(
    key: string,
    options: WriteOptions | undefined,
    make: (
      state: States[K],
      actor: string,
    ) => Pick<Merged<States[K]>, 'change' | 'merged'> & { sight?: SessionGuard | undefined },
  ): Promise<void> {
    const { copies = this.#copies, timeoutMs, waitForDisk = this.#waitForDisk } = options ?? {};
    const waitForPeers = (options?.waitForPeers ?? this.#waitForPeers) && this.#host.replicator.reachable.size > 0;
    expectCount('copies', copies);
    this.#host.expectOpen();
    // Presence is not stored on disk.
    if (this.name !== PRESENCE) this.#host.expectDisk();
    this.note('write', key);
    const before = this.state(key);
    const { kind, name: namespace } = this.#namespace;
    const { change, merged, sight } = make(before, this.#host.writers.of(kind, before));
    const bytes = encodeState({ kind, state: change });
    expectSizeWithinLimit('a write to store', namespace, bytes.length);
    sight?.saw(observedStateOf(kind, change));
    this.#host.records.replace(this.#namespace, key, { before, change, merged, bytes });
    const replicated = this.#host.replicator.spread(
      { namespace, kind, key, state: bytes },
      { copies, waitForPeers },
      timeoutMs,
      this.copyPlace,
    );
    const writing = waitForDisk ? this.#host.written() : undefined;
    const written =
      writing && withDiskTimeout(this.#host, writing, timeoutMs ?? DISK_TIMEOUT_MS + transferTimeMs(bytes.length));
    await (replicated && written
      ? this.#combined(replicated, written)
      : (replicated ?? written ?? this.#yieldIfBusy()));
  }

  #followTimes(): Disposable {
    const { times } = this.#host;
    return this.listen(
      (_key, _before, change) => times.saw(this.#namespace.kind, change),
      (packed) => {
        const time = onlyCellTimeIn(packed);
        if (time !== undefined) times.sawTime(time);
        return time !== undefined;
      },
    );
  }

  /** Yields now and then, because a loop of writes that wait for nothing would starve network I/O. */
  #yieldIfBusy(): Promise<void> | undefined {
    return this.#host.replicator.isTurnLong ? this.nextTurn() : undefined;
  }

  #sight(key: string, options: ReadOptions | undefined): SessionGuard | undefined {
    expectCallOptions(options);
    if (options?.session === undefined) return undefined;
    expectSessionSupport(this.name, this.#namespace.kind);
    return sessionGuardOf(options, this.name, key);
  }

  /** Whether only the key's causal context has changed, and not its value. */
  #isValueUnchanged(key: string, before: States[K]): boolean {
    return (
      isCausal(this.#namespace.kind) && (before as Causal<unknown>).store === (this.state(key) as Causal<unknown>).store
    );
  }

  *#listLocal(followed: readonly FollowedKey[]): Sliced<KeyListing> {
    // Decide this before listing. A write that arrives meanwhile can be missed, and would then look like a deletion.
    const received = yield* this.#receivedAmong(followed);
    const keys: string[] = [];
    yield* forEachKey(this.heldInBatches(), (key) => keys.push(key));
    return { keys, isDeleted: (each) => received.includes(each) };
  }

  /** Returns the tracked keys whose writes have all arrived, whether or not they have been deleted since. */
  *#receivedAmong(followed: readonly FollowedKey[]): Sliced<FollowedKey[]> {
    if (followed.length === 0) return [];
    const names = new Map<FollowedKey, string>();
    const match = (key: string): void => {
      for (const each of followed) if (each.is(key)) names.set(each, key);
    };
    yield* forEachKey(this.#namespace.allKeysByBucket(), match, 2);
    return followed.filter((each) => {
      const key = names.get(each);
      const local = key === undefined ? [] : [observedStateOf(this.#namespace.kind, this.state(key))];
      return hasReceived(this.#host, each.wanted, local);
    });
  }

  #waitFor(
    kind: 'read' | 'write',
    key: string,
    options: ReadOptions | undefined,
    sight: SessionGuard | undefined,
    needsData: boolean,
  ): Promise<unknown> | undefined {
    const catchUp = (): Promise<void> | undefined => sight && this.#catchUp(key, options, sight);
    const loading = needsData ? this.#host.whenReadable(this.name, options?.timeoutMs) : undefined;
    const behind = loading?.then(catchUp) ?? catchUp();
    return this.#host.waitingWrites.turn(kind, { namespace: this.name, key, timeoutMs: options?.timeoutMs }, behind);
  }

  #catchUp(key: string, options: ReadOptions | undefined, sight: SessionGuard): Promise<void> | undefined {
    const awaited = { namespace: this.name, key, timeoutMs: options?.timeoutMs };
    return catchUp(this.#host, awaited, sight, () => observedStateOf(this.#namespace.kind, this.state(key)));
  }

  /** The writes of one event-loop iteration wait for the same two promises, so they share the combined one. */
  #combined(replicated: Promise<void>, written: Promise<void>): Promise<unknown> {
    if (this.#lastWait?.replicated !== replicated || this.#lastWait.written !== written)
      this.#lastWait = { replicated, written, combined: Promise.all([replicated, written]) };
    return this.#lastWait.combined;
  }
}

interface WriteWait {
  readonly replicated: Promise<void>;
  readonly written: Promise<void>;
  readonly combined: Promise<unknown>;
}
