/**
 * What an engine must do, and nothing more: leases, records, logs and meters. Everything that waits, renews, retries or counts a deadline is written once, above
 * these ports. Each method is one question to the engine and its answer; it rejects with an `EngineError` when there is no answer.
 *
 * No call carries a time of the caller, only durations: the engine's clock judges. Names and keys are any well-formed text without NUL, of up to 600 bytes of
 * UTF-8; also '' and '.', and none is another one.
 */

export interface Guarantees {
  /**
   * Where a former holder is stopped. `caller-transaction`: in any transaction of the application, by `joined.guard`. `same-store`: in what is written
   * through `records` and `logs` with `under`. `token-only`: nowhere but in resources that compare tokens themselves.
   */
  readonly guard: 'caller-transaction' | 'same-store' | 'token-only';
  /** Whether a lease that was given is still known after another server has taken over. Tokens grow either way, unless the new server's clock is behind by more than the failover took. */
  readonly afterFailover: 'kept' | 'may-forget';
  readonly waiters: 'fair' | 'unfair';
  /** `ordered`: every change, in order, unless the engine has lost its history meanwhile. `hint`: something has changed, perhaps more than once. */
  readonly watch: 'ordered' | 'hint';
  /** The shortest lease that it gives. */
  readonly ttlMinMs: number;
}

export type AcquireResult =
  /** `token`: larger than that of everybody who held the name before. */
  | { readonly kind: 'taken'; readonly token: bigint }
  /** `retryAfterMs`: when it is worth asking again, as far as the engine knows. `holder`: the token of who has the name, where one answer says both: who waits asks more often for what goes from hand to hand. `willNotify`: who waits will hear by `released`, and need not ask before. */
  | { readonly kind: 'busy'; readonly retryAfterMs: number; readonly holder?: bigint; readonly willNotify?: boolean };

export interface AcquireRequest {
  readonly name: string;
  /** Who asks: 24 hex digits, new for every attempt to get the lease, the same when it asks again. */
  readonly attempt: string;
  /** The same whenever the attempt asks again, and when it renews: some engines fix it with the lease. */
  readonly ttlMs: number;
  /** It will ask again. An engine with a queue keeps a place for `ttlMs`, and says by `retryAfterMs` when to renew it. */
  readonly waits: boolean;
  /** Two who believe to hold it do no harm. An engine that keeps a name empty for a while when its holder may not know of the end need not do so. */
  readonly mayOverlap?: boolean;
}

export interface HeldLease {
  readonly name: string;
  readonly token: bigint;
  /** Milliseconds since 1970. Undefined when the engine does not know. */
  readonly since?: number | undefined;
  /** After which it ends unless it is renewed. Undefined when the engine does not say. */
  readonly leftMs?: number | undefined;
  /** How many wait for it, where they stand in a queue of the engine. */
  readonly waiting?: number | undefined;
}

export interface LeaseStore {
  /** Why nothing can be asked at this moment, where the application's client says so: its pool has no free connection. */
  readonly unavailableReason?: string | undefined;
  /** A lease has the time that it was given with: renewing makes it neither longer nor shorter. */
  readonly isTimeFixed?: boolean;
  /** So many attempts ask at a time: in the client's queue, renewals wait behind them. Without it, all do. */
  readonly maxConcurrentAcquires?: number;
  /** Asked again by the attempt that has the lease, it gives the same token and the full time once more: so a lost answer costs nothing. */
  acquire(request: AcquireRequest): Promise<AcquireResult>;
  /** False when the lease is over; it never comes back, but on MySQL by a renewal that began before its end, if nobody has had it since. `mayShorten` is false where `ttlMs` is the same as before: one that was held up must not undo a later one. `attempt`: who got it, for engines whose tokens come again when their data was lost. */
  renew(name: string, token: bigint, ttlMs: number, mayShorten?: boolean, attempt?: string): Promise<boolean>;
  /**
   * Where who ends leases hears of a `acquire` or `renew` only after it was answered: how long ago he is known to have heard of that one. Its time counts from then, and it
   * is renewed twice as often.
   */
  renewalLagMs?(token: bigint): number;
  /** Gives back whatever the attempt has: the lease, a place in the queue, or one of them that it has not heard of. False when it had nothing. */
  release(name: string, attempt: string): Promise<boolean>;
  /** Whether it is to be left to others for a moment, who waited when it was given back here last. Without it, who had to wait itself supposes so. */
  hadWaiters?(name: string): boolean;
  /** What is held now under names that begin so, by their names. For people who look; changes nothing. */
  held?(prefix: string): Promise<readonly HeldLease[]>;
  /** The same in parts, where all of it takes many questions: in any order, and some twice. `from`: the `next` of the part before. */
  heldPart?(prefix: string, from?: string): Promise<{ held: readonly HeldLease[]; next: string | undefined }>;
  /** The token under which that name is held now, where `held` would look at many others. */
  holder?(name: string): Promise<bigint | undefined>;
  /**
   * Yields when the name may be free, and it is the turn of `attempt`, where the engine tells one after another. Only a hint: it may come late, never or too often. Without
   * it, waiters ask now and then.
   */
  released?(name: string, signal: AbortSignal, attempt?: string): AsyncIterable<void>;
}

/** Who writes, so that the engine can refuse a former holder. */
export interface Fence {
  readonly name: string;
  readonly token: bigint;
}

export interface StoredRecord {
  readonly value: Uint8Array;
  /** Above 0, and larger than all that the key had before, also when it was removed meanwhile. */
  readonly revision: bigint;
}

export interface RecordStore {
  /** In common settings they are evicted, or lost at a restart. */
  readonly isVolatile?: boolean;
  /** `after`: a lease that the caller has. A server that may answer from an earlier state must know of that one. */
  get(key: string, after?: Fence): Promise<StoredRecord | undefined>;
  /**
   * Writes if the key has that revision; 0n: if there is none. `value` undefined removes it. The answer has the new revision, or the present one, 0n for none.
   * `under`: rejects with `lease-lost` unless that lease is held under that token, judged in the same step as the write.
   */
  put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    /**
     * `kept`: what `expire` has said of the record goes on counting. Without this, an engine may forget it. A number: as `expire` with so many ms, in the same step as the
     * write, so that no crash comes between them. An engine that does so answers `ttlApplied`, whether it has stored or not.
     */
    expiry?: 'kept' | number,
  ): Promise<{ readonly stored: boolean; readonly revision: bigint; readonly ttlApplied?: true }>;
  /** All keys that begin so, in the order of their UTF-8 bytes. */
  list(prefix: string): Promise<readonly { readonly key: string; readonly revision: bigint }[]>;
  /** Those of `list`, in any order: where revisions cost a question each, or come with all values. */
  keys?(prefix: string): Promise<readonly string[]>;
  /** The least that is not below `from`, by their bytes: for who would pass over millions. */
  firstKey?(from: string): Promise<string | undefined>;
  /**
   * Removes the record, and a lease of the same name that is over, some time after `afterMs`, unless it is asked again to. Without it, records stay until they are removed.
   */
  expire?(key: string, afterMs: number): Promise<void>;
  /** Removes the record if its time is up, and says whether it did. Without it, the engine does so by itself, soon. */
  removeIfOver?(key: string): Promise<boolean>;
  /** Only says so: for who has joined a transaction, while another one may be removing the record. */
  isOver?(key: string): Promise<boolean>;
  /** Yields what is there, the latest last, and then what changes; `revision` undefined: it was removed. With `latest`, changes that later ones have replaced may be left out. Without this method, `list` is asked now and then. */
  watch?(
    prefix: string,
    signal: AbortSignal,
    need?: 'latest',
  ): AsyncIterable<{ readonly key: string; readonly revision: bigint | undefined }>;
}

export interface LogStore {
  /** False unless `position` is the next one, from 0n on. `under`: as with records. */
  append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean>;
  read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]>;
  /** All of it; then the next position is 0n again. Without it, the journals of sagas that have ended stay. */
  remove?(log: string, under?: Fence): Promise<void>;
}

export interface TokenBucket {
  readonly perSecond: number;
  readonly burst: number;
}

export interface Quota {
  readonly max: number;
  readonly windowMs: number;
}

export interface ConsumeResult {
  readonly waitMs: number;
  /** Only for who asked `ahead`: it was spent all the same, and may be used after `waitMs`. */
  readonly isAhead?: boolean;
}

export interface RateLimitStore {
  /** Where questions wait for a few connections: the same object for all who share these. */
  readonly pool?: PoolLimits | undefined;
  /**
   * `waitMs` 0: spent. Otherwise nothing was, and it is worth asking again then. `amount` is at most the burst. `ahead`: takes what is still to come, unless somebody
   * else has: so that who needs much is not overtaken for ever by those who need little. An engine may leave that out.
   */
  consume(name: string, amount: number, limit: TokenBucket, ahead?: boolean): Promise<ConsumeResult>;
  /**
   * The same for never more than `max` in any `windowMs`, wherever that begins. Without it, only smooth rates can be had. `again`: called by an engine that has
   * counted nothing so far, and asks once more.
   */
  consumeWithin?(name: string, amount: number, quota: Quota, again?: () => void): Promise<{ readonly waitMs: number }>;
  /** How much could be spent now; may be a fraction, or below 0. Changes nothing. */
  left?(name: string, limit: TokenBucket | Quota): Promise<number>;
  /** As if nobody had spent anything. */
  reset?(name: string): Promise<void>;
}

/** For engines in which the application has transactions of its own. */
export interface TransactionalStore<Tx> {
  /** To be called first in the transaction, which it makes depend on the lease: rejects with `lease-lost`, and then the transaction must be rolled back. */
  guard(tx: Tx, name: string, token: bigint): Promise<void>;
  /** The same records and logs, written when the transaction commits, and not at all when it rolls back. */
  records(tx: Tx): RecordStore;
  logs(tx: Tx): LogStore;
}

export interface Backend<Tx = never> {
  /** As in the manual: `postgres`, `redis`, … */
  readonly name: string;
  readonly guarantees: Guarantees;
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters?: RateLimitStore;
  readonly joined?: TransactionalStore<Tx>;
  /** Milliseconds since 1970 by its clock, which says when jobs are due. Without it, each instance goes by its own. */
  now?(): Promise<number>;
  /** What it needs on the server, for those who create that by themselves. */
  readonly migration?: string;
  /** Creates it. Does no harm when it is there. */
  prepare?(): Promise<void>;
  /** Ends connections that it has opened itself and that are idle. It can be asked again afterwards. */
  disconnect?(): void;
}

/** What limits go by in how much they give a pool. */
export interface PoolLimits {
  /** So many may always be under way. */
  readonly minInFlight: number;
  /** Undefined: there is no bound, or it is not known. */
  readonly connectionsMax?: number | undefined;
  /** And no more than so many, however quickly it answers. */
  maxInFlight?(): number;
  /** Set by the limits; the engine calls it for each statement of theirs that is answered. */
  onAnswer?: () => void;
}
