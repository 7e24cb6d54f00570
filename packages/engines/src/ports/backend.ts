/** The interfaces that a backend implements: leases, records, logs and rate limit counters. See {@link Backend}. */

import type { Kv, KvEnv } from '@quorate/cluster/kv';
import type { ActorStore } from './actor-store.ts';
import type { DueWork } from './due-work.ts';
import type { OutboxStore } from './outbox-store.ts';
import type { QueueStore } from './queue-store.ts';
import type { LogStore, RecordStore } from './record-store.ts';
import type { StreamStore } from './stream-store.ts';
import type { SyncTransactions } from './sync-transactions.ts';
import type { Transactions } from './transactions.ts';

export type { Fence, KeyPage, LogStore, RecordStore, StoredRecord } from './record-store.ts';

/** What a backend guarantees. Read it from `Coordinator.guarantees`. */
export interface Guarantees {
  /**
   * Where writes by a former lock holder can be rejected.
   *
   * - `caller-transaction`: in any transaction of the application, through `guard(tx)`.
   * - `same-store`: in the backend's own records and logs.
   * - `token-only`: only in resources that compare fencing tokens themselves.
   */
  readonly guard: 'caller-transaction' | 'same-store' | 'token-only';
  /**
   * Whether leases survive a failover of the server. Fencing tokens keep increasing either way, unless the new server's
   * clock is behind by more than the duration of the failover.
   */
  readonly afterFailover: 'kept' | 'may-forget';
  /** Whether waiters in different processes acquire a lock in arrival order. */
  readonly waiters: 'fair' | 'unfair';
  /**
   * What a watch reports. `ordered`: every change, in order, unless the server has discarded its history. `hint`: only
   * that something has changed, possibly more than once.
   */
  readonly watch: 'ordered' | 'hint';
  /** The shortest lease that the backend grants, in milliseconds. */
  readonly ttlMinMs: number;
}

/**
 * The result of {@link LeaseStore.acquire}.
 *
 * If the lease was `taken`, `token` is its fencing token, which is greater than that of every earlier holder.
 *
 * If it is `busy`:
 * - `retryAfterMs` says when to try again.
 * - `holder` is the current holder's token, if known without another request. Waiters poll faster when it changes.
 * - `willNotify` is true if {@link LeaseStore.released} will notify this waiter, so that it need not poll.
 */
export type AcquireResult =
  | { readonly kind: 'taken'; readonly token: bigint }
  | { readonly kind: 'busy'; readonly retryAfterMs: number; readonly holder?: bigint; readonly willNotify?: boolean };

/** The argument of {@link LeaseStore.acquire}. */
export interface AcquireRequest {
  /** The name of the lease. */
  readonly name: string;
  /** Identifies one acquisition: 24 hexadecimal digits. Retries of that acquisition use the same value. */
  readonly attempt: string;
  /** The lease duration in milliseconds. It stays the same for all retries and renewals of an acquisition. */
  readonly ttlMs: number;
  /**
   * True if the caller will retry until it gets the lease. A backend with a wait queue keeps the caller's position for
   * `ttlMs`, and uses `retryAfterMs` to say when to refresh it.
   */
  readonly waits: boolean;
  /** True if the caller tolerates overlapping holders, so the backend may skip a safety delay after an expiry. */
  readonly mayOverlap?: boolean;
  /** True if the holder will store a new record, so a full backend should refuse. Other leases let work continue. */
  readonly isNewWork?: boolean;
  /** True if the caller will renew the lease until it releases it, so the backend may set resources aside for that. */
  readonly renews?: boolean;
}

/** A lease that is currently held, as listed by {@link LeaseStore.held}. */
export interface HeldLease {
  /** The name of the lease. */
  readonly name: string;
  /** The holder's fencing token. */
  readonly token: bigint;
  /** When it was acquired, in milliseconds since the Unix epoch. Undefined if the backend does not know. */
  readonly since?: number | undefined;
  /** Milliseconds until it expires unless renewed. Undefined if the backend does not know. */
  readonly leftMs?: number | undefined;
  /** The number of waiters, if the backend has a wait queue. */
  readonly waiting?: number | undefined;
}

/** Leases with fencing tokens. Locks, elections and semaphores are built on them. */
export interface LeaseStore {
  /** Why no request can be sent right now, such as an exhausted connection pool. Used in error messages. */
  readonly unavailableReason?: string | undefined;
  /** True if a lease keeps the duration that it was granted with, so that a renewal cannot change it. */
  readonly isTimeFixed?: boolean;
  /** Maximum number of concurrent `acquire` calls, so that renewals do not queue behind them. Unlimited by default. */
  readonly maxConcurrentAcquires?: number;
  /**
   * Tries once to acquire a lease. Must be idempotent: if `attempt` already holds the lease, returns the same token and
   * restarts the TTL. This makes it safe to retry after a lost response.
   */
  acquire(request: AcquireRequest): Promise<AcquireResult>;
  /**
   * Like `acquire` for each, in one request. The names are distinct, and no request `waits`. Cron jobs that are due
   * together use it, and so do concurrent lookups of caches. A backend that pipelines its requests does not need it.
   */
  acquireEach?(requests: readonly AcquireRequest[]): Promise<readonly AcquireResult[]>;
  /**
   * Extends a lease to `ttlMs` from now. Returns false if it has ended. An ended lease is never revived, except on
   * MySQL by a renewal that started before the expiry, if there has been no other holder since.
   *
   * @param mayShorten False if `ttlMs` is unchanged. A delayed renewal must then not undo a later one.
   * @param attempt The acquisition that holds the lease, for backends whose tokens can repeat after data loss.
   */
  renew(name: string, token: bigint, ttlMs: number, mayShorten?: boolean, attempt?: string): Promise<boolean>;
  /**
   * For backends in which the server that expires leases learns of a grant or renewal only after it was acknowledged.
   * Returns the milliseconds since the last one that it is known to have seen. The TTL is counted from that point, and
   * the lease is renewed twice as often.
   */
  renewalLagMs?(token: bigint): number;
  /**
   * Releases the lease or queue position of `attempt`, even if the grant never reached the caller. Returns false if it
   * had neither.
   */
  release(name: string, attempt: string): Promise<boolean>;
  /**
   * Whether others were waiting when this process last released `name`. If so, it backs off briefly before acquiring it
   * again. Without this method, or if it returns undefined, it backs off if it had to wait itself.
   */
  hadWaiters?(name: string): boolean | undefined;
  /** Lists the held leases whose names start with `prefix`, sorted by name. For inspection only. */
  held(prefix: string): Promise<readonly HeldLease[]>;
  /**
   * A paginated form of `held`, for backends that need many requests. Results may be unordered and may repeat. `from`
   * is the `next` of the previous page.
   */
  heldPart?(prefix: string, from?: string): Promise<{ held: readonly HeldLease[]; next: string | undefined }>;
  /** Returns the current token of one lease. Implement it if `held` would have to scan many others. */
  holder?(name: string): Promise<bigint | undefined>;
  /**
   * Yields when `name` may be free; with a wait queue, when `attempt` is next. Notifications are hints and
   * may be late, missing or spurious. Without this method, waiters poll.
   */
  released?(name: string, signal: AbortSignal, attempt?: string): AsyncIterable<void>;
}

/** The parameters of a token bucket rate limit. */
export interface TokenBucket {
  /** Tokens added per second. */
  readonly perSecond: number;
  /** The capacity of the bucket. */
  readonly burst: number;
}

/** The parameters of a sliding window rate limit. */
export interface Quota {
  /** The maximum amount within any window. */
  readonly max: number;
  /** The length of the window in milliseconds. */
  readonly windowMs: number;
}

/** The state of a rate limit after a request. */
export interface RateLimitUsage {
  /** The amount that is still available. It may be fractional or negative. */
  readonly remaining: number;
  /** Milliseconds until the full capacity is available again, without further calls. */
  readonly resetMs: number;
}

/** The result of {@link RateLimitStore.consume}. */
export interface ConsumeResult extends Partial<RateLimitUsage> {
  /** 0 if the amount was consumed. Otherwise the milliseconds to wait. */
  readonly waitMs: number;
  /** True if the amount was reserved from future tokens, as `ahead` allows. It may be used after `waitMs`. */
  readonly isAhead?: boolean;
}

/** The counters behind rate limits. */
export interface RateLimitStore {
  /** The connection pool that requests wait for, if any. Backends that share a pool must return the same object. */
  readonly pool?: PoolLimits | undefined;
  /**
   * Consumes `amount` tokens, at most `limit.burst`. If there are too few, consumes nothing and returns the time to
   * wait.
   *
   * With `ahead`, reserves future tokens unless another caller already has, so that small requests cannot starve a
   * large one. A backend may ignore `ahead`.
   *
   * With `withUsage`, the result should include `remaining` and `resetMs`.
   */
  consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead?: boolean,
    withUsage?: boolean,
  ): Promise<ConsumeResult>;
  /**
   * Like `consume`, for a sliding window. The backend calls `again` when it has counted nothing yet and repeats
   * its request.
   */
  consumeWithin(
    name: string,
    amount: number,
    quota: Quota,
    again?: () => void,
    withUsage?: boolean,
  ): Promise<ConsumeResult>;
  /**
   * Like `consumeWithin`, in constant space and with separate state. A call may stay counted for up to 1% longer than
   * the window, but never shorter. An `amount` of 0 only reads. It serves quotas with keys, and those above 10,000.
   */
  consumeBucketed(
    name: string,
    amount: number,
    quota: Quota,
    again?: () => void,
  ): Promise<ConsumeResult & RateLimitUsage>;
  /** Restores the full capacity of a quota that `consumeBucketed` counts. */
  resetBucketed(name: string): Promise<void>;
  /** Returns the amount available now, without consuming any. It may be fractional or negative. */
  left(name: string, limit: TokenBucket | Quota): Promise<number>;
  /** Restores the full capacity of a limit. */
  reset(name: string): Promise<void>;
}

/** Operations that join a transaction of the application. `Tx` is the driver's transaction type. */
export interface TransactionalStore<Tx> {
  /**
   * Ties the transaction to a lease. Call it first in the transaction. If it rejects with `lease-lost`, the transaction
   * must be rolled back.
   */
  guard(tx: Tx, name: string, token: bigint): Promise<void>;
  /** Returns a record store whose writes commit or roll back with `tx`. */
  records(tx: Tx): RecordStore;
  /** Returns a log store whose writes commit or roll back with `tx`. */
  logs(tx: Tx): LogStore;
  /**
   * Returns a value that tells the open transaction from later ones on its connection. Returns undefined if `tx`
   * refuses statements after its transaction has ended.
   */
  identify?(tx: Tx): Promise<unknown> | undefined;
}

/**
 * What a feature keeps on the server. A `cache` may be evicted, `state` must not be, and `work` must also survive a
 * restart. `queues`, which include workflows, and `streams` are declared in addition to `work`.
 */
export type BackendUse = 'cache' | 'state' | 'work' | 'queues' | 'streams';

/**
 * The storage behind a `Coordinator`. Implement it to support another database, and test the implementation with
 * `quorate/engines/conformance`. The optional members provide the named capabilities that `Capability` lists.
 *
 * Each method makes one request and rejects with an `EngineError` if it fails. Set the error's `reason` where one
 * applies. Waiting, renewal, retries and timeouts are the coordinator's job.
 *
 * Calls pass durations, never timestamps, so only the server's clock decides about expiry. Names and keys are
 * well-formed strings without NUL, of up to 600 UTF-8 bytes. Distinct strings, including `''` and `'.'`, must stay
 * distinct.
 */
export interface Backend<Tx = never> extends DueWork {
  /** A short name for messages, metrics and traces, such as `postgres` or `redis`. */
  readonly name: string;
  /** What this backend guarantees. */
  readonly guarantees: Guarantees;
  /**
   * True if the backend's state lives in this process and ends with it. No other process can then be waiting for its
   * leases, so the coordinator neither handles SIGTERM nor yields to the event loop for renewals.
   */
  readonly isInProcess?: boolean;
  /** Leases with fencing tokens. */
  readonly leases: LeaseStore;
  /** A key-value store with compare-and-set. */
  readonly records: RecordStore;
  /** Append-only logs. */
  readonly logs: LogStore;
  /** Rate limit counters. Without them, `limit()` is not supported. */
  readonly meters?: RateLimitStore;
  /** Job queues. Without them, `queue()` is not supported. */
  readonly queues?: QueueStore<Tx>;
  /** Event streams. Without them, `stream()` is not supported. */
  readonly streams?: StreamStore<Tx>;
  /** Opens the transactional key-value API, which `signal` closes. Without this method, `kv()` is not supported. */
  kv?(context: { readonly env: KvEnv; readonly signal: AbortSignal }): Kv;
  /** The storage of durable actors. Without it, `startActors()` is not supported. */
  readonly actors?: ActorStore;
  /** Operations inside the application's transactions, if the database has transactions. */
  readonly joined?: TransactionalStore<Tx>;
  /** Transactions around asynchronous callbacks, as in `once()` and `job.transaction()`. They require `joined`. */
  readonly transactions?: Transactions<Tx>;
  /** Transactions around synchronous callbacks, for a database whose driver is synchronous. */
  readonly syncTransactions?: SyncTransactions<Tx>;
  /** The storage of transactional outboxes. Without it, `outbox()` is not supported. */
  readonly outboxes?: OutboxStore<Tx>;
  /**
   * Returns the server's time in milliseconds since the Unix epoch, which decides when jobs are due. Without this
   * method, each instance uses its own clock.
   */
  now?(): Promise<number>;
  /** Lists what makes parts of a cluster refuse requests, such as a range without a quorum. They are problems. */
  alarms?(): Promise<readonly { readonly store: string; readonly message: string }[]>;
  /** The statements that create the schema, for applications that run their own migrations. */
  readonly migration?: string;
  /** Creates the schema. Must be idempotent. */
  prepare?(): Promise<void>;
  /**
   * Rejects if the server would lose accepted work in a restart. It is called before a saga, an actor or an idempotency
   * key is stored, and returns undefined once it has succeeded.
   */
  checkDurable?(): Promise<void> | undefined;
  /**
   * Notes that the application has declared a feature, so that `prepare()` rejects if the server cannot hold it.
   * Returns that error if it is already known. Sends no request.
   */
  declareUse?(use: BackendUse): Error | undefined;
  /**
   * On a connection pool: keeps a connection for renewals and commits during `forMs`, even if the application occupies
   * all others. A later call with the same `id` replaces this one, and 0 ends it.
   */
  reserveConnection?(id: string, forMs: number): void;
  /** Closes the idle connections that the backend has opened itself. The backend remains usable. */
  disconnect?(): void;
}

/** Tells rate limiters how many concurrent requests they may send to a connection pool. */
export interface PoolLimits {
  /** The number of concurrent requests that is always allowed. */
  readonly minInFlight: number;
  /** The size of the pool. Undefined if it is unlimited or unknown. */
  readonly connectionsMax?: number | undefined;
  /**
   * How many connections Quorate's transactions may occupy. The others are for lease renewals and for the queries that
   * the transactions' callbacks send. At least 1, or undefined if the pool is unlimited or unknown.
   */
  readonly transactionsMax?: number | undefined;
  /** Returns the maximum number of concurrent requests, however fast the server responds. */
  maxInFlight?(): number;
  /**
   * Returns how many more requests would get a connection immediately, or minus the number of those waiting for one.
   * Undefined if unknown. It tells a full pool from a server that is not responding.
   */
  spareConnections?(): number | undefined;
  /** Set by the rate limiters. The backend calls it whenever one of their statements completes. */
  onAnswer?: () => void;
}
