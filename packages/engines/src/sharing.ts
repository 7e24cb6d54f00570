/**
 * What processes of an application share, whatever it is on: `startNode({ core: false })` gives the same calls with nothing else running. Both forms pass the same suite
 * (`quorate/engines/conformance`).
 */
import type { Json } from '@quorate/patterns/crdt';

/** What one user has written and read. Where every read sees every write it has nothing to do, and its token is empty. */
export interface SharedSession {
  readonly token: string;
}

export interface SessionOption {
  /** The call sees all that this session has written and read of the key. */
  readonly session?: SharedSession | undefined;
  /** How long to wait for others, or for the server. Default on Redis: as long as its client does. */
  readonly timeoutMs?: number | undefined;
}

/** `V`: what `get` gives. */
export interface SharedStore<V = unknown> {
  readonly name: string;
  get(key: string, options?: SessionOption): Promise<V>;
  /** In the order of the keys. */
  getMany(keys: Iterable<string>, options?: SessionOption): Promise<V[]>;
  /** Keys that begin with `prefix`, sorted, each with what it holds; they are read 256 at a time. */
  scan(prefix?: string, options?: SessionOption): AsyncIterableIterator<[key: string, value: Exclude<V, undefined>]>;
  /** All keys that hold something, sorted; those that begin with `prefix`. */
  keys(prefix?: string, options?: SessionOption): Promise<string[]>;
  /** Takes away all that a key holds. */
  delete(key: string, options?: SessionOption): Promise<unknown>;
  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be gone. */
  deleteMany(keys: Iterable<string>, options?: SessionOption): Promise<void>;
  /** What it promises, in sentences. */
  describe(): string[];
}

export interface WatchableStore<V = unknown> extends SharedStore<V> {
  /** Keys as they change, by whichever process. */
  changes(): AsyncIterableIterator<{ readonly key: string }>;
}

/** One value for each key. */
export interface SharedRegister<T = Json> extends WatchableStore<T | undefined> {
  /** All that were set at once, the latest first. */
  getAll(key: string, options?: SessionOption): Promise<T[]>;
  set(key: string, value: T, options?: SessionOption): Promise<void>;
  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: SessionOption): Promise<void>;
}

/** One whole number for each key; 0 when it was never changed. */
export interface SharedCounter extends WatchableStore<number> {
  /** `by`: a whole number, below 0 to count down. Default 1. */
  add(key: string, by?: number, options?: SessionOption): Promise<void>;
}

/** Several texts for each key, which are read sorted. */
export interface SharedSet extends WatchableStore<string[]> {
  has(key: string, item: string, options?: SessionOption): Promise<boolean>;
  add(key: string, item: string, options?: SessionOption): Promise<void>;
  remove(key: string, item: string, options?: SessionOption): Promise<void>;
}

/** Values by name for each key, which are read sorted by name. */
export interface SharedMap<T = Json> extends WatchableStore<Record<string, T>> {
  set(key: string, name: string, value: T, options?: SessionOption): Promise<void>;
  remove(key: string, name: string, options?: SessionOption): Promise<void>;
}

/** A text for each key that many may edit at once: what two write at the same place stands one behind the other. */
export interface SharedTexts extends WatchableStore<string> {
  /** Before the character at `index`, counted as in strings; beyond the end counts as the end. */
  insert(key: string, index: number, inserted: string): Promise<void>;
  remove(key: string, index: number, count: number): Promise<void>;
  /** Makes it this text, by changing only the part in which it differs. */
  set(key: string, value: string): Promise<void>;
  /** Everything, for a `sharedText({ saved })` somewhere else. */
  save(key: string): Promise<Uint8Array>;
  /** Takes in what the `changes` or `save` of such a `sharedText` gave. */
  merge(key: string, received: Uint8Array): Promise<void>;
}

export interface ExpiryOptions extends SessionOption {
  /** From now on. Default: it does not end. */
  readonly ttlMs?: number | undefined;
}

/** One value for each key, for as long as it was given. */
export interface SharedExpiring<T = Json> extends WatchableStore<T | undefined> {
  set(key: string, value: T, options?: ExpiryOptions): Promise<void>;
  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: ExpiryOptions): Promise<void>;
  /** Gives what is there another end. False when nothing is. */
  touch(key: string, options: ExpiryOptions): Promise<boolean>;
  /** False when there was nothing. */
  delete(key: string, options?: SessionOption): Promise<boolean>;
}

/** By the `type` of a store. */
export interface SharedTypes<T = Json> {
  readonly register: SharedRegister<T>;
  readonly counter: SharedCounter;
  readonly set: SharedSet;
  readonly map: SharedMap<T>;
  readonly text: SharedTexts;
  readonly expiring: SharedExpiring<T>;
}

export interface SharedPresent<T = Json> {
  readonly id: string;
  readonly data: T | undefined;
}

export interface SharedPresenceChange<T = Json> {
  readonly joined: readonly SharedPresent<T>[];
  readonly left: readonly SharedPresent<T>[];
  /** Who has stayed, with other data than before. */
  readonly changed: readonly SharedPresent<T>[];
}

/** Those who are in one room, in whichever process. */
export interface SharedPresence<T = Json> {
  readonly name: string;
  /** `id` is here, with some `data`, until `leave`, or until this process ends. Again: with other data. */
  join(id: string, data?: T): Promise<void>;
  /** As far as this process is concerned: whoever has joined in another as well stays. */
  leave(id: string): Promise<void>;
  /** Who is here now, sorted by id. */
  list(): Promise<SharedPresent<T>[]>;
  /** First of all who is here already, also when that is nobody; then who comes, goes, and has other data. */
  [Symbol.asyncIterator](): AsyncIterableIterator<SharedPresenceChange<T>>;
}

/** Messages from any process to all that listen at that time. */
export interface SharedChannel<T = Json> {
  readonly name: string;
  publish(message: T): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<T>;
}

export interface Sharing {
  store<K extends keyof SharedTypes = 'register', T = Json>(
    name: string,
    options?: { readonly type?: K | undefined },
  ): SharedTypes<T>[K];
  /** A new one, or one that goes on from a `token`. */
  session(token?: string | null): SharedSession;
  presence<T = Json>(room: string): SharedPresence<T>;
  channel<T = Json>(name: string): SharedChannel<T>;
}
