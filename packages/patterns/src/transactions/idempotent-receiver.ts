/**
 * An idempotent receiver with client sessions. It stores responses, so that a retried request gets the same response
 * and is not executed again. Joshi, "Patterns of Distributed Systems", Idempotent Receiver; Ongaro's thesis, section
 * 6.3.
 *
 * A client opens a session and numbers its requests from 1. Each request acknowledges all responses below some number,
 * which are then discarded. Requests may arrive in any order within a window that starts at that number. Execute a
 * `new` request and `record` its response before receiving the next. If execution is asynchronous, use
 * `IdempotencyKeys`, which tracks requests in progress.
 *
 * The state depends only on the order of the calls, so it can be replicated. When a limit is exceeded, the least
 * recently used session is evicted. Its client's next request is then refused, never executed twice. A session id must
 * never be reused, even after eviction, so derive it from a monotonic source such as a log index.
 *
 * Each call is amortised O(1), except `freeze`, which is O(sessions).
 */
import { assert, InvariantError } from '../base/index.ts';

export interface IdempotentReceiverOptions<R> {
  /** Maximum number of sessions. Default 8,192. */
  readonly sessionsMax?: number;
  /**
   * How many sequence numbers are accepted, starting at the first unacknowledged one. A power of two. Default 4,096.
   */
  readonly windowMax?: number;
  /** Maximum total weight of the stored responses. One session may use half of it. Default 64 Mi. */
  readonly weightMax?: number;
  /** Returns a response's weight, which must depend only on its content. Default: 1. */
  readonly weigh?: (reply: R) => number;
}

/**
 * What to do with a request that has no stored response.
 *
 * - `new`: execute it, then `record` the response.
 * - `unknown-session`: refuse it. The session was never opened, or was closed or evicted.
 * - `acknowledged`: the client has already acknowledged its response.
 * - `window-full`: refuse it. The client should retry after acknowledging earlier responses.
 */
export type Reception = 'new' | 'unknown-session' | 'acknowledged' | 'window-full';

/** A session's stored responses. Copied on write once a snapshot refers to it. */
interface Window<R> {
  readonly epoch: number;
  /** The responses below this number have been acknowledged and discarded. */
  acknowledgedBelow: number;
  /** A ring buffer of responses, indexed by sequence number modulo its length, which is a power of two. */
  ring: (R | undefined)[];
  weight: number;
}

interface Session<R> {
  readonly id: number;
  owner: string | undefined;
  window: Window<R>;
  /** The next less recently used session in the LRU list. */
  older: Session<R> | undefined;
  newer: Session<R> | undefined;
}

export interface FrozenSession<R> {
  readonly id: number;
  readonly acknowledgedBelow: number;
  /** The session's owner, if one was assigned. */
  readonly owner?: string | undefined;
  /** In ascending order of sequence number. */
  readonly replies: readonly { readonly sequence: number; readonly reply: R }[];
}

const RING_MIN = 8;
/**
 * Keeps a sequence number plus the window within the safe integers. At one request per microsecond, it lasts 142 years.
 */
const SEQUENCE_MAX = 2 ** 52;

/** Deduplicates the numbered requests of client sessions, and replays their stored responses. */
export class IdempotentReceiver<R extends object> {
  readonly #sessionsMax: number;
  readonly #windowMax: number;
  readonly #weightMax: number;
  readonly #weigh: (reply: R) => number;
  readonly #sessions = new Map<number, Session<R>>();
  #newest: Session<R> | undefined;
  #oldest: Session<R> | undefined;
  #weight = 0;
  #epoch = 0;

  constructor(options: IdempotentReceiverOptions<R> = {}) {
    this.#sessionsMax = options.sessionsMax ?? 8192;
    this.#windowMax = options.windowMax ?? 4096;
    this.#weightMax = options.weightMax ?? 64 * 1024 * 1024;
    this.#weigh = options.weigh ?? (() => 1);
    assert(this.#sessionsMax >= 1, `sessionsMax must be at least 1, not ${this.#sessionsMax}`);
    assert(this.#weightMax > 0, `weightMax must be above 0, not ${this.#weightMax}`);
    assert(
      this.#windowMax >= 1 && (this.#windowMax & (this.#windowMax - 1)) === 0,
      `windowMax must be a power of two, not ${this.#windowMax}`,
    );
  }

  /** The number of open sessions. */
  get size(): number {
    return this.#sessions.size;
  }

  get weight(): number {
    return this.#weight;
  }

  has(session: number): boolean {
    return this.#sessions.has(session);
  }

  /** Opens a session. Its id must never have been used before. */
  open(session: number): void {
    assert(!this.#sessions.has(session), `session ${session} is already open`);
    if (this.#sessions.size >= this.#sessionsMax) this.#forget(this.#oldest!);
    this.#enter(session, 1);
  }

  /** Closes a session, and returns whether it existed. */
  close(session: number): boolean {
    const found = this.#sessions.get(session);
    if (found !== undefined) this.#forget(found);
    return found !== undefined;
  }

  /** Returns the session's owner, or undefined if it has none or does not exist. */
  ownerOf(session: number): string | undefined {
    return this.#sessions.get(session)?.owner;
  }

  /** Sets the session's owner. The receiver only stores it; the caller must enforce ownership before `receive`. */
  assign(session: number, owner: string): void {
    const found = this.#sessions.get(session);
    if (found !== undefined) found.owner = owner;
  }

  /** Closes all sessions of an owner. O(sessions). */
  closeAllOf(owner: string): void {
    for (const session of this.#sessions.values()) if (session.owner === owner) this.#forget(session);
  }

  /** Returns the stored response if this request was already executed, or else what to do with it. */
  receive(session: number, sequence: number, acknowledgedBelow: number): R | Reception {
    if (!Number.isInteger(sequence) || sequence < 1) throwInvalidSequence(sequence);
    const found = this.#sessions.get(session);
    if (found === undefined) return 'unknown-session';
    if (sequence > SEQUENCE_MAX) return 'window-full';
    this.#touch(found);
    const below = Math.min(Math.floor(acknowledgedBelow), sequence);
    if (below > found.window.acknowledgedBelow) this.#acknowledge(this.#writable(found), below);
    const { window } = found;
    const offset = sequence - window.acknowledgedBelow;
    if (offset < 0) return 'acknowledged';
    if (offset < window.ring.length) {
      const reply = window.ring[sequence % window.ring.length];
      if (reply !== undefined) return reply;
    }
    if (offset >= this.#windowMax || window.weight > this.#weightMax / 2) return 'window-full';
    return 'new';
  }

  /**
   * Stores the response to a `new` request. Does nothing if the session has been closed or the request acknowledged.
   */
  record(session: number, sequence: number, reply: R): void {
    assert(reply !== undefined, 'a response must be an object, because undefined means that there is none yet');
    const found = this.#sessions.get(session);
    if (found === undefined || sequence < found.window.acknowledgedBelow) return;
    this.#keep(this.#writable(found), sequence, reply);
    while (this.#weight > this.#weightMax && this.#oldest !== found) this.#forget(this.#oldest!);
  }

  /**
   * Returns a snapshot of all sessions, least recently used first. It can be read lazily while the receiver changes.
   */
  freeze(): Iterable<FrozenSession<R>> {
    this.#epoch += 1;
    const sessions: Omit<Session<R>, 'older' | 'newer'>[] = [];
    for (let s = this.#oldest; s !== undefined; s = s.newer) {
      sessions.push({ id: s.id, owner: s.owner, window: s.window });
    }
    return (function* () {
      for (const session of sessions) yield toFrozenSession(session);
    })();
  }

  /**
   * Adds one session from a snapshot of a receiver with the same options. Load them in the order that `freeze`
   * returned.
   */
  load(frozen: FrozenSession<R>): void {
    const session = this.#enter(frozen.id, frozen.acknowledgedBelow);
    session.owner = frozen.owner;
    for (const { sequence, reply } of frozen.replies) this.#keep(session.window, sequence, reply);
  }

  clear(): void {
    this.#sessions.clear();
    this.#newest = undefined;
    this.#oldest = undefined;
    this.#weight = 0;
  }

  #enter(id: number, acknowledgedBelow: number): Session<R> {
    const window = {
      epoch: this.#epoch,
      acknowledgedBelow,
      ring: new Array<undefined>(RING_MIN).fill(undefined),
      weight: 0,
    };
    const session: Session<R> = { id, owner: undefined, window, older: undefined, newer: undefined };
    this.#sessions.set(id, session);
    this.#append(session);
    return session;
  }

  #forget(session: Session<R>): void {
    this.#weight -= session.window.weight;
    this.#sessions.delete(session.id);
    this.#unlink(session);
  }

  #touch(session: Session<R>): void {
    if (session === this.#newest) return;
    this.#unlink(session);
    this.#append(session);
  }

  #append(session: Session<R>): void {
    session.older = this.#newest;
    session.newer = undefined;
    if (this.#newest === undefined) this.#oldest = session;
    else this.#newest.newer = session;
    this.#newest = session;
  }

  #unlink(session: Session<R>): void {
    if (session.older === undefined) this.#oldest = session.newer;
    else session.older.newer = session.newer;
    if (session.newer === undefined) this.#newest = session.older;
    else session.newer.older = session.older;
  }

  #writable(session: Session<R>): Window<R> {
    if (session.window.epoch !== this.#epoch) {
      session.window = { ...session.window, epoch: this.#epoch, ring: session.window.ring.slice() };
    }
    return session.window;
  }

  #acknowledge(window: Window<R>, below: number): void {
    const { ring } = window;
    const until = Math.min(below, window.acknowledgedBelow + ring.length);
    for (let sequence = window.acknowledgedBelow; sequence < until; sequence++) {
      const reply = ring[sequence % ring.length];
      if (reply === undefined) continue;
      const weight = this.#weigh(reply);
      window.weight -= weight;
      this.#weight -= weight;
      ring[sequence % ring.length] = undefined;
    }
    window.acknowledgedBelow = below;
  }

  #keep(window: Window<R>, sequence: number, reply: R): void {
    const offset = sequence - window.acknowledgedBelow;
    assert(offset >= 0 && offset < this.#windowMax, 'a response must be recorded within the window');
    if (offset >= window.ring.length) grow(window, offset + 1);
    assert(window.ring[sequence % window.ring.length] === undefined, 'a response must be recorded only once');
    window.ring[sequence % window.ring.length] = reply;
    const weight = this.#weigh(reply);
    window.weight += weight;
    this.#weight += weight;
  }
}

/** Throws for an invalid sequence number. Treating 0 as acknowledged would silently drop the request. */
function throwInvalidSequence(sequence: number): never {
  if (!Number.isInteger(sequence))
    throw new InvariantError(`the number of a request must be an integer, not ${sequence}`);
  throw new InvariantError(`requests are numbered from 1, got ${sequence}`);
}

function grow<R>(window: Window<R>, needed: number): void {
  let size = window.ring.length;
  while (size < needed) size *= 2;
  const ring = new Array<R | undefined>(size).fill(undefined);
  for (let i = 0; i < window.ring.length; i++) {
    const sequence = window.acknowledgedBelow + i;
    ring[sequence % size] = window.ring[sequence % window.ring.length];
  }
  window.ring = ring;
}

function toFrozenSession<R>({ id, owner, window }: Omit<Session<R>, 'older' | 'newer'>): FrozenSession<R> {
  const { acknowledgedBelow, ring } = window;
  const replies: { sequence: number; reply: R }[] = [];
  for (let sequence = acknowledgedBelow; sequence < acknowledgedBelow + ring.length; sequence++) {
    const reply = ring[sequence % ring.length];
    if (reply !== undefined) replies.push({ sequence, reply });
  }
  return owner === undefined ? { id, acknowledgedBelow, replies } : { id, acknowledgedBelow, owner, replies };
}
