/** Session guarantees, after Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", PDIS 1994. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { enableWinsFlag, StateReader, StateWriter } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { fingerprintOf } from '../records/entry.ts';
import { type ObservedState, SessionGuard } from './observed-state.ts';

/** The number of most recently used keys that a session tracks. */
const KEYS_MAX = 16;
const TOKEN_VERSION = 1;
/** The size of the digest that identifies a key. Tokens do not reveal key names. */
const NAME_BYTES = 8;
const NO_BYTES: Uint8Array = new Uint8Array(0);
/**
 * The timestamp and key hashes are stored as one more key with this name.
 */
const NOTES = '\0'.repeat(NAME_BYTES);
/** The base-32 digits of each hash: of a key's digest, of its store's name, and of the key itself. */
const HASH_DIGITS = 5;
const HASHES = 32 ** HASH_DIGITS;
const TIME_DIGITS = 11;

/** A key that a session tracks. */
export interface FollowedKey {
  /** The low 25 bits of the key's `hashKey`. */
  readonly hash: number;
  readonly wanted: ObservedState;
  /** Whether the key had a value when the session last saw it. */
  readonly wasHeld: boolean;
  is(key: string): boolean;
}

/**
 * Gives a user read-your-writes and monotonic reads across processes. A call that is passed the session sees everything
 * that its earlier calls wrote or read, for the 16 most recently used keys.
 *
 * @example
 * const session = node.session(request.headers['x-session']);
 * await carts.set('ann', ['apples'], { session });
 * response.setHeader('x-session', session.token);
 */
export class Session {
  /** By key digest, least recently used first. */
  readonly #seen: Map<string, ObservedState> = new Map();
  /** Maps the hash of a key digest to the hashes of the store name and the key. */
  readonly #marks: Map<string, string> = new Map();
  /** The tracked keys as of the start of each bulk call that is still in flight. */
  readonly #pinned: Set<ReadonlyMap<string, ObservedState>> = new Set();
  #time = 0;

  /** Starts a session, or continues one from its token. Throws `TypeError` for an invalid token. */
  constructor(token?: string | null) {
    if (token === undefined || token === null || token === '') return;
    try {
      this.#read(new StateReader(Uint8Array.fromBase64(token.replaceAll('-', '+').replaceAll('_', '/'))));
    } catch (cause) {
      throw new TypeError('this is not a valid session token: start a new session without one', { cause });
    }
  }

  /**
   * The session's state for a cookie or header, made of letters, digits, `-` and `_`. Empty until the session has seen
   * a key.
   */
  get token(): string {
    if (this.#seen.size === 0) return '';
    const writer = new StateWriter();
    writer.u8(TOKEN_VERSION);
    writer.raw(bytesFromBinary(NOTES));
    enableWinsFlag.write(enableWinsFlag.enable(enableWinsFlag.empty, this.#notes), writer);
    for (const [name, seen] of this.#seen) {
      writer.raw(bytesFromBinary(name));
      enableWinsFlag.write(seen, writer);
    }
    return writer.take().toBase64({ alphabet: 'base64url', omitPadding: true });
  }

  /** Used by stores: returns what a call on this key must see, and records what it sees. */
  sight(store: string, key: string): SessionGuard {
    const name = nameOf(store, key);
    let wanted = this.#seen.get(name) ?? enableWinsFlag.empty;
    for (const pinned of this.#pinned) wanted = enableWinsFlag.merge(wanted, pinned.get(name) ?? enableWinsFlag.empty);
    return new SessionGuard(wanted, (seen) => {
      this.#note(name, seen);
      if (this.#seen.has(name)) this.#marks.set(hashOf(name), hashOf(store) + hashOf(key));
    });
  }

  /** Used by stores: keeps the tracked keys from being evicted during a call on many keys. */
  async pinning<T>(call: () => Promise<T>): Promise<T> {
    const pinned = new Map(this.#seen);
    this.#pinned.add(pinned);
    try {
      return await call();
    } finally {
      this.#pinned.delete(pinned);
    }
  }

  /** Used by stores: returns the tracked keys of one store. */
  followedIn(store: string): FollowedKey[] {
    return [...this.#seen].flatMap(([name, wanted]) => {
      const mark = this.#marks.get(hashOf(name));
      if (mark?.startsWith(hashOf(store)) !== true) return [];
      const hash = Number.parseInt(mark.slice(HASH_DIGITS), 32);
      const is = (key: string): boolean => hashKey(key) % HASHES === hash && nameOf(store, key) === name;
      return [{ hash, wanted, wasHeld: enableWinsFlag.value(wanted), is }];
    });
  }

  /** Used by stores: the latest timestamp that the session has written or read. */
  get time(): number {
    return this.#time;
  }

  /** Used by stores: advances {@link time}. */
  reach(time: number): void {
    if (time > this.#time && Number.isSafeInteger(time)) this.#time = time;
  }

  get #notes(): string {
    const names = [...this.#seen.keys()].map(hashOf).filter((name) => this.#marks.has(name));
    return (
      this.#time.toString(32).padStart(TIME_DIGITS, '0') + names.map((name) => name + this.#marks.get(name)).join('')
    );
  }

  #readNotes(notes: string): void {
    this.reach(Number.parseInt(notes.slice(0, TIME_DIGITS), 32));
    const marks = notes.slice(TIME_DIGITS).match(new RegExp(`.{${3 * HASH_DIGITS}}`, 'g')) ?? [];
    for (const mark of marks.slice(0, KEYS_MAX)) this.#marks.set(mark.slice(0, HASH_DIGITS), mark.slice(HASH_DIGITS));
  }

  #note(name: string, seen: ObservedState): void {
    const all = enableWinsFlag.merge(this.#seen.get(name) ?? enableWinsFlag.empty, seen);
    if (all.context.actors.length === 0) return;
    this.#seen.delete(name);
    this.#seen.set(name, all);
    if (this.#seen.size <= KEYS_MAX) return;
    const oldest = this.#seen.keys().next().value!;
    this.#seen.delete(oldest);
    this.#marks.delete(hashOf(oldest));
  }

  #read(reader: StateReader): void {
    if (reader.u8() !== TOKEN_VERSION) throw new TypeError('the token has an unknown version');
    while (reader.remaining > 0) {
      const [name, seen] = [binaryFromBytes(reader.raw(NAME_BYTES)), enableWinsFlag.read(reader)];
      if (name === NOTES) this.#readNotes(seen.context.actors[0] ?? '');
      else this.#note(name, seen);
    }
  }
}

/** Runs a call on many keys, pinning the tracked keys of its session if it has one. */
export function withBulkSession<T>(
  options: { readonly session?: unknown } | undefined,
  call: () => Promise<T>,
): Promise<T> {
  return options?.session instanceof Session ? options.session.pinning(call) : call();
}

function nameOf(store: string, key: string): string {
  return binaryFromBytes(fingerprintOf({ namespace: store, key }, NO_BYTES), 0, NAME_BYTES);
}

function hashOf(text: string): string {
  return (hashKey(text) % HASHES).toString(32).padStart(HASH_DIGITS, '0');
}
