/**
 * An idempotent receiver based on idempotency keys. The sender chooses a random key for each request. A retry with the
 * same key gets the stored response, even an error, and is not executed again. If senders keep a session and number
 * their requests, `IdempotentReceiver` uses less memory and knows when it may forget.
 *
 * IETF draft-ietf-httpapi-idempotency-key-header-07, 2025, sections 2.5 to 2.7. In HTTP terms, the results are: `new`,
 * process the request; `replay`, return the stored response; `in-progress`, 409; `mismatch`, 422; `full`, 503.
 *
 *     (unknown) --receive: new--> in progress --record--> done --keepMs--> (unknown)
 *         ^                           |
 *         +----- release, abandonMs --+
 *
 * The guarantee lasts only while the key is stored. Record the response in the same transaction as the effect, and keep
 * it for longer than any client retries. Prefix keys with the sender's identity, so that those of different senders
 * cannot collide.
 *
 * The state depends only on the calls and the times passed to them, so it can be replicated. Each call is amortised
 * O(1).
 */
import { FirstIn } from '../base/first-in.ts';
import { assert, Instant, textKey } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface IdempotencyKeysOptions {
  /** Maximum number of stored keys. Default 100,000. */
  readonly keysMax?: number;
  /** How long a response is kept after it is recorded. Default 24 hours. */
  readonly keepMs?: number;
  /**
   * How long a request may stay in progress. Its worker is then presumed dead: the next request with its key is `new`,
   * and the old worker's `record` is refused. Default 24 hours, because the request may already have had an effect.
   */
  readonly abandonMs?: number;
  /**
   * What to do at `keysMax`. `refuse` (the default) rejects new keys, which is safe. `forget-oldest` evicts the oldest
   * response, so a retry of that request would be executed again. Requests in progress are never evicted.
   */
  readonly whenFull?: 'refuse' | 'forget-oldest';
}

export type KeyResult<R> =
  /** Execute the request, then call `record` or `release` with this ticket. */
  | { readonly kind: 'new'; readonly ticket: number }
  /** An earlier request with this key is still being executed. */
  | { readonly kind: 'in-progress'; readonly since: Instant }
  | { readonly kind: 'replay'; readonly reply: R }
  /** The key was already used for a different request. This is a client error. */
  | { readonly kind: 'mismatch' }
  /** The table is full. Do not execute the request; the client should retry later. */
  | { readonly kind: 'full' };

interface InProgress {
  readonly fingerprint: string;
  readonly ticket: number;
  readonly since: Instant;
}
interface Done<R> {
  readonly fingerprint: string;
  readonly reply: R;
  readonly at: Instant;
}

export type KeyEntry<R> =
  | ({ readonly kind: 'in-progress'; readonly key: string } & InProgress)
  | ({ readonly kind: 'done'; readonly key: string } & Done<R>);

export interface FrozenKeys<R> {
  /** The last ticket issued. Tickets are never reused. */
  readonly tickets: number;
  /** The keys in progress, then the completed ones, each oldest first. */
  readonly entries: readonly KeyEntry<R>[];
}

const DAY_MS = 24 * 60 * 60 * 1000;

/** Deduplicates requests by idempotency key, and replays their stored responses. */
export class IdempotencyKeys<R> {
  readonly #keysMax: number;
  readonly #keepMs: number;
  readonly #abandonMs: number;
  readonly #forgetsOldest: boolean;
  /** Both maps are in insertion order, oldest first. */
  readonly #inProgress = new Map<string, InProgress>();
  readonly #done = new Map<string, Done<R>>();
  readonly #firstInProgress: FirstIn<string, InProgress> = new FirstIn(this.#inProgress);
  readonly #firstDone: FirstIn<string, Done<R>> = new FirstIn(this.#done);
  #tickets = 0;
  /** The latest timestamp in the loaded snapshot. Cleared by the first call that passes a time. */
  #loadedAt: Instant | undefined;

  constructor(options: IdempotencyKeysOptions = {}) {
    this.#keysMax = options.keysMax ?? 100_000;
    this.#keepMs = options.keepMs ?? DAY_MS;
    this.#abandonMs = options.abandonMs ?? DAY_MS;
    this.#forgetsOldest = options.whenFull === 'forget-oldest';
    assert(this.#keysMax >= 1, `keysMax must be >= 1, not ${this.#keysMax}`);
    assert(this.#keepMs > 0, `keepMs must be > 0, not ${this.#keepMs}`);
    assert(this.#abandonMs > 0, `abandonMs must be > 0, not ${this.#abandonMs}`);
  }

  /** The number of stored keys, including expired ones that have not been removed yet. */
  get size(): number {
    return this.#inProgress.size + this.#done.size;
  }

  /** When the next key expires. `receive` and `record` also expire keys, so calling `expire` only frees memory. */
  get deadline(): Instant | undefined {
    const inProgress = this.#firstInProgress.entry?.[1];
    const done = this.#firstDone.entry?.[1];
    const ends: number[] = [];
    if (inProgress !== undefined) ends.push(inProgress.since + this.#abandonMs);
    if (done !== undefined) ends.push(done.at + this.#keepMs);
    return ends.length === 0 ? undefined : Instant.of(Math.min(...ends));
  }

  /**
   * Looks up or registers a request. `fingerprint` identifies its content, for example as a digest. `now` must not
   * decrease.
   */
  receive(key: string, fingerprint: string, now: Instant): KeyResult<R> {
    // Validate the key. Requests without one would otherwise all share the first request's response.
    return this.#receive(textKey(key, 'an idempotency key'), fingerprint, now);
  }

  #receive(key: string, fingerprint: string, now: Instant): KeyResult<R> {
    this.expire(now);
    const known = this.#done.get(key) ?? this.#inProgress.get(key);
    if (known !== undefined) {
      if (known.fingerprint !== fingerprint) return { kind: 'mismatch' };
      return 'reply' in known ? { kind: 'replay', reply: known.reply } : { kind: 'in-progress', since: known.since };
    }
    if (this.size >= this.#keysMax && !this.#makeRoom()) return { kind: 'full' };
    this.#tickets += 1;
    this.#inProgress.set(key, { fingerprint, ticket: this.#tickets, since: now });
    return { kind: 'new', ticket: this.#tickets };
  }

  /**
   * Stores the response to a `new` request. Returns false if it was abandoned; the caller must then roll back its
   * effect.
   */
  record(key: string, ticket: number, reply: R, now: Instant): boolean {
    this.expire(now);
    const name = textKey(key, 'an idempotency key');
    const inProgress = this.#inProgress.get(name);
    if (inProgress === undefined || inProgress.ticket !== ticket) return false;
    this.#inProgress.delete(name);
    this.#done.set(name, { fingerprint: inProgress.fingerprint, reply, at: now });
    return true;
  }

  /** Frees the key of a `new` request that definitely had no effect. Returns false if the request was abandoned. */
  release(key: string, ticket: number): boolean {
    const name = textKey(key, 'an idempotency key');
    return this.#inProgress.get(name)?.ticket === ticket && this.#inProgress.delete(name);
  }

  /** Removes the expired keys and abandons overdue requests. */
  expire(now: Instant): void {
    expectTime(now);
    if (this.#loadedAt !== undefined) this.#rebaseTimestamps(now, this.#loadedAt);
    for (let first = this.#firstInProgress.entry; first !== undefined; first = this.#firstInProgress.entry) {
      if (first[1].since + this.#abandonMs > now) break;
      this.#firstInProgress.take();
    }
    for (let first = this.#firstDone.entry; first !== undefined; first = this.#firstDone.entry) {
      if (first[1].at + this.#keepMs > now) break;
      this.#firstDone.take();
    }
  }

  /** Returns a snapshot of the table. O(keys). */
  freeze(): FrozenKeys<R> {
    const inProgress = [...this.#inProgress].map(([key, entry]) => ({ kind: 'in-progress' as const, key, ...entry }));
    const done = [...this.#done].map(([key, entry]) => ({ kind: 'done' as const, key, ...entry }));
    return { tickets: this.#tickets, entries: [...inProgress, ...done] };
  }

  /**
   * Loads a snapshot from `freeze` into an empty table with the same options. If the clock has been reset since, as a
   * monotonic clock is by a reboot, the timestamps are shifted so that the newest equals the next call's `now`.
   */
  load({ tickets, entries }: FrozenKeys<R>): void {
    assert(this.#tickets === 0, 'only an empty table can be loaded');
    assert(tickets >= 0, `tickets must be >= 0, not ${tickets}`);
    this.#tickets = tickets;
    for (const entry of entries) {
      const { key, fingerprint } = entry;
      const time = entry.kind === 'done' ? entry.at : entry.since;
      expectTime(time, 'the time of an entry');
      this.#loadedAt = Instant.of(Math.max(time, this.#loadedAt ?? time));
      if (entry.kind === 'done') this.#done.set(key, { fingerprint, reply: entry.reply, at: entry.at });
      else this.#inProgress.set(key, { fingerprint, ticket: entry.ticket, since: entry.since });
    }
  }

  /**
   * Shifts the loaded timestamps if they lie in the future, which means that the clock was reset after the snapshot.
   */
  #rebaseTimestamps(now: Instant, loadedAt: Instant): void {
    this.#loadedAt = undefined;
    const back = now - loadedAt;
    if (back >= 0) return;
    for (const [key, entry] of this.#inProgress)
      this.#inProgress.set(key, { ...entry, since: Instant.add(entry.since, back) });
    for (const [key, entry] of this.#done) this.#done.set(key, { ...entry, at: Instant.add(entry.at, back) });
    this.#firstInProgress.restart();
    this.#firstDone.restart();
  }

  #makeRoom(): boolean {
    return this.#forgetsOldest && this.#firstDone.take() !== undefined;
  }
}
