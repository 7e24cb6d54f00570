/**
 * The port for data that the processes of an application share, on any backend. `startNode({ core: false })` offers the
 * same calls without a server. Both pass the conformance suite in `quorate/engines/conformance`.
 */
import type { Json } from '@quorate/patterns/crdt';

/** Gives one user read-your-writes and monotonic reads. It has no effect where every read sees every write. */
export interface SharedSession {
  /** Pass it to `session()` in another process to continue the session. Empty where sessions have no effect. */
  readonly token: string;
}

/** Options of a store operation. */
export interface SessionOption {
  /** Makes the call see everything that this session has written to, or read from, the key. */
  readonly session?: SharedSession | undefined;
  /** Timeout in milliseconds for other replicas or the server. On Redis, the default is that of the client. */
  readonly timeoutMs?: number | undefined;
}

/** The operations of every store. `V` is the type that `get` returns. */
export interface SharedStore<V = unknown> {
  /** The name of the store. */
  readonly name: string;
  /** Returns the value of `key`. */
  get(key: string, options?: SessionOption): Promise<V>;
  /** Returns the values of `keys`, in the same order. */
  getMany(keys: Iterable<string>, options?: SessionOption): Promise<V[]>;
  /** Iterates over the entries whose keys start with `prefix`, in key order. Reads 256 at a time. */
  scan(prefix?: string, options?: SessionOption): AsyncIterableIterator<[key: string, value: Exclude<V, undefined>]>;
  /** Returns the keys that have a value and start with `prefix`, sorted. */
  keys(prefix?: string, options?: SessionOption): Promise<string[]>;
  /** Deletes `key`. */
  delete(key: string, options?: SessionOption): Promise<unknown>;
  /** Deletes several keys, not atomically. If it rejects with `outcome: 'unknown'`, some may have been deleted. */
  deleteMany(keys: Iterable<string>, options?: SessionOption): Promise<void>;
  /** Describes the store's guarantees in sentences. */
  describe(): string[];
}

/** A store whose changes can be watched. */
export interface WatchableStore<V = unknown> extends SharedStore<V> {
  /** Yields the keys that any process changes. */
  changes(): AsyncIterableIterator<{ readonly key: string }>;
}

/** A store with one JSON value per key. */
export interface SharedRegister<T = Json> extends WatchableStore<T | undefined> {
  /** Returns all values that were set concurrently, latest first. */
  getAll(key: string, options?: SessionOption): Promise<T[]>;
  /** Sets the value of `key`. */
  set(key: string, value: T, options?: SessionOption): Promise<void>;
  /** Sets several keys, not atomically. If it rejects with `outcome: 'unknown'`, some may have been written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: SessionOption): Promise<void>;
}

/** A store with one integer per key, initially 0. */
export interface SharedCounter extends WatchableStore<number> {
  /** Adds the integer `by`, which may be negative. Default 1. */
  add(key: string, by?: number, options?: SessionOption): Promise<void>;
}

/** A store with a set of strings per key. `get` returns them sorted. */
export interface SharedSet extends WatchableStore<string[]> {
  /** Returns whether the set contains `item`. */
  has(key: string, item: string, options?: SessionOption): Promise<boolean>;
  /** Adds `item` to the set. */
  add(key: string, item: string, options?: SessionOption): Promise<void>;
  /** Removes `item` from the set. */
  remove(key: string, item: string, options?: SessionOption): Promise<void>;
}

/** A store with a map of named values per key. `get` returns them sorted by name. */
export interface SharedMap<T = Json> extends WatchableStore<Record<string, T>> {
  /** Sets the entry `name` of the map. */
  set(key: string, name: string, value: T, options?: SessionOption): Promise<void>;
  /** Removes the entry `name` from the map. */
  remove(key: string, name: string, options?: SessionOption): Promise<void>;
}

/** A store with a collaboratively edited text per key. Concurrent insertions at one position are all kept. */
export interface SharedTexts extends WatchableStore<string> {
  /** Inserts text before `index`, counted in UTF-16 code units. An index beyond the end appends. */
  insert(key: string, index: number, inserted: string): Promise<void>;
  /** Deletes `count` code units, starting at `index`. */
  remove(key: string, index: number, count: number): Promise<void>;
  /** Replaces the text, editing only the part that differs. */
  set(key: string, value: string): Promise<void>;
  /** Returns the whole state, for `sharedText({ saved })`. */
  save(key: string): Promise<Uint8Array>;
  /** Merges the output of `changes()` or `save()` of a `sharedText`. */
  merge(key: string, received: Uint8Array): Promise<void>;
}

/** Options of a write to an expiring store. */
export interface ExpiryOptions extends SessionOption {
  /** Time to live from now, in milliseconds. By default the value does not expire. */
  readonly ttlMs?: number | undefined;
}

/** A store with one JSON value per key, which can expire. */
export interface SharedExpiring<T = Json> extends WatchableStore<T | undefined> {
  /** Sets the value of `key` and its time to live. */
  set(key: string, value: T, options?: ExpiryOptions): Promise<void>;
  /** Sets several keys, not atomically. If it rejects with `outcome: 'unknown'`, some may have been written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: ExpiryOptions): Promise<void>;
  /** Changes the time to live of `key`. Returns false if it has no value. */
  touch(key: string, options: ExpiryOptions): Promise<boolean>;
  /** Deletes `key`. Returns false if it had no value. */
  delete(key: string, options?: SessionOption): Promise<boolean>;
}

/** Maps the `type` option of `store()` to the interface of that store. */
export interface SharedTypes<T = Json> {
  readonly register: SharedRegister<T>;
  readonly counter: SharedCounter;
  readonly set: SharedSet;
  readonly map: SharedMap<T>;
  readonly text: SharedTexts;
  readonly expiring: SharedExpiring<T>;
}

/** A member of a room. */
export interface SharedPresent<T = Json> {
  /** The id passed to `join()`. */
  readonly id: string;
  /** The data passed to `join()`. */
  readonly data: T | undefined;
}

/** A change in the members of a room. */
export interface SharedPresenceChange<T = Json> {
  /** Members that have joined. */
  readonly joined: readonly SharedPresent<T>[];
  /** Members that have left. */
  readonly left: readonly SharedPresent<T>[];
  /** Members whose data has changed. */
  readonly changed: readonly SharedPresent<T>[];
}

/** The members of one room, across all processes. */
export interface SharedPresence<T = Json> {
  /** The name of the room. */
  readonly name: string;
  /** Adds `id` to the room until it leaves or this process exits. Call it again to change `data`. */
  join(id: string, data?: T): Promise<void>;
  /** Removes `id` for this process. It stays in the room if it has also joined through another process. */
  leave(id: string): Promise<void>;
  /** Returns the current members, sorted by id. */
  list(): Promise<SharedPresent<T>[]>;
  /** Yields the current members first, even if there are none, and then each change. */
  [Symbol.asyncIterator](): AsyncIterableIterator<SharedPresenceChange<T>>;
}

/** A pub/sub channel. A message reaches the processes that are subscribed when it is published. */
export interface SharedChannel<T = Json> {
  /** The name of the channel. */
  readonly name: string;
  /** Publishes a message. */
  publish(message: T): Promise<void>;
  /** Subscribes and yields each message. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T>;
}

/** Shared data, presence and pub/sub, as offered by `redis()` and by `startNode({ core: false })`. */
export interface Sharing {
  /** Returns a named key-value store. `type` selects the kind of value, and defaults to `register`. */
  store<K extends keyof SharedTypes = 'register', T = Json>(
    name: string,
    options?: { readonly type?: K | undefined },
  ): SharedTypes<T>[K];
  /** Starts a session, or continues the one with `token`. */
  session(token?: string | null): SharedSession;
  /** Returns the members of a room. */
  presence<T = Json>(room: string): SharedPresence<T>;
  /** Returns a pub/sub channel. */
  channel<T = Json>(name: string): SharedChannel<T>;
}
