/**
 * Keeps one connection of the application's pool checked out while leases are held, so that a backlog of application
 * queries cannot delay their renewal. All coordinators on a pool share it.
 *
 * The connection is checked out before the acquire statement and returned after the last release. A short lock
 * therefore costs one checkout instead of two, and no backlog can start between the grant and the reservation.
 *
 * A statement that finds the connection busy takes whichever comes first: the reserved connection, or another one
 * borrowed from the pool. So concurrent statements still run in parallel, and one blocked statement holds up no other.
 */
import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { onNextIteration } from '../../runtime/process/next-iteration.ts';

/** A connection that is checked out of the pool. `Client` is the driver's type for something that runs statements. */
export interface Checkout<Client> {
  readonly client: Client;
  /** False if it is broken, or if it only stands for the pool and so cannot be reserved. */
  readonly isReservable: boolean;
  /** True if reserving it again would be expensive. It then stays reserved until the next event-loop iteration. */
  readonly lingers?: boolean;
  /** Reports the driver's error for a statement, which may make the connection unusable. */
  failed(error: unknown): void;
  /** Returns it to the pool, or discards it if it is unusable. */
  release(): void;
}

/** Sends a statement on `checkout`, reports an error to it, and then calls `ended`. */
export function runOn<Client, T>(
  checkout: Checkout<Client>,
  send: (client: Client) => Promise<T>,
  ended: () => void,
): Promise<T> {
  return promiseOf(() => send(checkout.client)).then(
    (result) => {
      ended();
      return result;
    },
    (error: unknown) => {
      checkout.failed(error);
      ended();
      throw error;
    },
  );
}

/** Adapts one driver's pool. The checkouts call `onUnusable` if they break, or if the application ends the pool. */
export interface PoolAdapter<Client> {
  /** The maximum number of connections. */
  readonly size: number;
  /** Whether the application is ending the pool, which waits for every checked-out connection. */
  readonly isEnding: boolean;
  /** Whether a statement would get a connection immediately. False if unknown. */
  readonly hasSpare: boolean;
  /** True if `borrow` yields a position in a pipeline, where a backlog can still get ahead of the statement. */
  readonly pipelines?: boolean;
  /** The pool's queue of requests for a connection, if the driver exposes it. */
  readonly waiters?: { readonly count: number; readonly oldest: unknown };
  /** Checks out a connection, ahead of the pool's other waiters if the driver allows that. */
  reserve(onUnusable: () => void): Promise<Checkout<Client>>;
  /** Waits in the pool's queue like any query. */
  borrow(onUnusable: () => void): Promise<Checkout<Client>>;
}

/**
 * The kinds of statement, most urgent first.
 *
 * - `renewal`: goes first, and avoids the pool's pipelines.
 * - `session`: changes the state of the session, so it runs only on the reserved connection.
 * - `lease`: acquires or releases a lease.
 * - `other`: uses the reserved connection only if the pool has no spare one. Job completions and relays are examples.
 */
const LANES = ['renewal', 'session', 'lease', 'other'] as const;
export type Lane = (typeof LANES)[number];

/** Sends one statement through the client that it is given. */
export type Route<Client> = <T>(send: (client: Client) => Promise<T>) => Promise<T>;

const TICK_MS = 250;
/** A statement that occupies the reserved connection this long is presumably blocked, or its connection is dead. */
const STALLED_MS = 400;
/**
 * The same on a busy pool that pipelines. A renewal sent there cannot be recalled, so a slow statement is the lesser
 * risk.
 */
const STALLED_BEHIND_PIPELINES_MS = 1500;
/** A reservation that is pending for this long is requested again. Its connection may never open. */
const RESERVE_AGAIN_MS = 2000;
/** With fewer connections, reserving one can deadlock a program that queries the pool from inside a transaction. */
const SAFE_POOL_SIZE = 3;
/** On a smaller pool, an application request that has been first in the queue for this long counts as deadlocked. */
const STARVED_MS = 1000;

/** More renewals than this would overwhelm a single connection. */
const PIPELINED_RENEWALS_FROM = 16;

interface Waiter<Client> {
  resolve(checkout: Checkout<Client>): void;
  reject(error: unknown): void;
}

interface Hold {
  readonly owner: object;
  readonly until: Instant;
}

export class ReservedConnection<Client> {
  readonly #env: EngineEnv;
  readonly #adapter: PoolAdapter<Client>;
  /** Stands for the pool itself. */
  readonly #unreserved: Checkout<Client>;
  /** The leases that need the connection. A lost lease is never released, so each hold also expires. */
  readonly #holds = new Map<string, Hold>();
  /** Statements that wait for a connection. The coordinator's limiters bound their number. */
  readonly #queues: Record<Lane, Waiter<Client>[]> = { renewal: [], session: [], lease: [], other: [] };
  #reserved: { readonly checkout: Checkout<Client>; busySince: Instant | undefined } | undefined;
  /** The latest pending call of `reserve`. */
  #reserving: { readonly since: Instant } | undefined;
  #reservedInAdvanceAt = Number.NEGATIVE_INFINITY;
  #borrowing = 0;
  #oldestWaiter: { readonly waiter: unknown; readonly since: Instant } | undefined;
  #isTooSmall: boolean;
  #timer: Disposable | undefined;
  #isLingering = false;

  constructor(env: EngineEnv, pool: Client, adapter: PoolAdapter<Client>) {
    this.#env = env;
    this.#adapter = adapter;
    this.#unreserved = { client: pool, isReservable: false, failed() {}, release() {} };
    // A pool of two can spare a connection only if a deadlock would be noticed.
    this.#isTooSmall = adapter.size < (adapter.waiters === undefined ? SAFE_POOL_SIZE : 2);
  }

  /** Whether the pool cannot spare a connection. Every statement then waits in the pool's own queue. */
  get isTooSmall(): boolean {
    return this.#isTooSmall;
  }

  /** Keeps a connection reserved for `forMs`, or until `drop`. A later call for the same `id` replaces this one. */
  hold(owner: object, id: string, forMs: number): void {
    if (this.#isDisabled) return;
    this.#holds.set(id, { owner, until: Instant.add(this.#env.clock.monotonic(), forMs) });
    this.#update();
  }

  drop(id: string): void {
    if (this.#holds.delete(id)) this.#update();
  }

  dropAll(owner: object): void {
    for (const [id, hold] of this.#holds) if (hold.owner === owner) this.drop(id);
  }

  isHeld(id: string): boolean {
    return this.#holds.has(id);
  }

  /** Sends one statement. While nothing is held, it goes straight to the pool. */
  run<T>(lane: Lane, send: (client: Client) => Promise<T>): Promise<T> {
    const isUnheld = this.#holds.size === 0 || this.#isDisabled;
    if (!isUnheld && lane === 'other' && this.#adapter.hasSpare) this.#reserveInAdvance();
    if (isUnheld || (lane === 'other' && this.#adapter.hasSpare)) return promiseOf(() => send(this.#unreserved.client));
    const reserved = this.#reserved;
    if (reserved?.checkout.isReservable === true && reserved.busySince === undefined && this.#queued === 0) {
      reserved.busySince = this.#env.clock.monotonic();
      return this.#runOn(reserved.checkout, send);
    }
    // The caller resumes from its own promise, so the statement runs in the caller's async context.
    return new Promise<Checkout<Client>>((resolve, reject) => {
      this.#queues[lane].push({ resolve, reject });
      this.#update();
    }).then((checkout) => this.#runOn(checkout, send));
  }

  #runOn<T>(checkout: Checkout<Client>, send: (client: Client) => Promise<T>): Promise<T> {
    return runOn(checkout, send, () => this.#offer(checkout));
  }

  get #isDisabled(): boolean {
    return this.#isTooSmall || this.#adapter.isEnding;
  }

  get #queued(): number {
    const { renewal, session, lease, other } = this.#queues;
    return renewal.length + session.length + lease.length + other.length;
  }

  #next(lanes: readonly Lane[]): Waiter<Client> | undefined {
    for (const lane of lanes) if (this.#queues[lane].length > 0) return this.#queues[lane].shift();
    return undefined;
  }

  /** Looks at the whole state and does the next thing. Every change ends with a call of this. */
  #update(): void {
    if (this.#isDisabled) {
      this.#holds.clear();
      while (this.#queued > 0) this.#next(LANES)!.resolve(this.#unreserved);
    }
    const reserved = this.#reserved;
    if (reserved !== undefined && reserved.busySince === undefined) {
      const waiter = reserved.checkout.isReservable ? this.#next(LANES) : undefined;
      if (waiter !== undefined) {
        reserved.busySince = this.#env.clock.monotonic();
        waiter.resolve(reserved.checkout);
      } else if (!reserved.checkout.isReservable) this.#unreserve();
      else if (this.#holds.size === 0) this.#lingerOrUnreserve(reserved.checkout);
    }
    this.#requestConnections();
    const needsTimer =
      this.#holds.size > 0 || (this.#queued > 0 && (this.#reserved !== undefined || this.#isReservationDue));
    if (needsTimer) this.#timer ??= after(this.#env, TICK_MS, this.#tick);
    else {
      this.#timer?.[Symbol.dispose]();
      this.#timer = undefined;
    }
  }

  /** A busy connection is released later, when its statement ends. */
  #unreserve(): void {
    const reserved = this.#reserved;
    this.#reserved = undefined;
    if (reserved?.busySince === undefined) reserved?.checkout.release();
  }

  /** This uses no timer, because `pool.end()` must complete while a test has faked them. */
  #lingerOrUnreserve(checkout: Checkout<Client>): void {
    if (checkout.lingers !== true || this.#isDisabled || typeof MessageChannel !== 'function') return this.#unreserve();
    if (this.#isLingering) return;
    this.#isLingering = true;
    onNextIteration(() => {
      this.#isLingering = false;
      if (this.#holds.size === 0 && this.#reserved?.busySince === undefined) this.#unreserve();
    });
  }

  /** Requests one connection for each queued statement. The first is the reserved one, if that is missing. */
  #requestConnections(): void {
    const queued = this.#queued;
    if (queued === 0) return;
    const now = this.#env.clock.monotonic();
    if (this.#reserved === undefined && now - (this.#reserving?.since ?? Number.NEGATIVE_INFINITY) >= RESERVE_AGAIN_MS)
      this.#reserve(now);
    const { session, renewal } = this.#queues;
    const unserved = queued - session.length - (this.#isReservationDue ? 1 : 0);
    while (this.#borrowing < unserved - Math.min(renewal.length, this.#renewalsKept)) this.#borrow();
  }

  /** Whether a reservation was requested so recently that a statement can count on it. */
  get #isReservationDue(): boolean {
    return this.#reserving !== undefined && this.#env.clock.monotonic() - this.#reserving.since < TICK_MS;
  }

  /** How many queued renewals wait for the reserved connection rather than take a borrowed one. */
  get #renewalsKept(): number {
    return this.#adapter.pipelines === true && this.#reserved !== undefined ? PIPELINED_RENEWALS_FROM : 0;
  }

  get #stalledMs(): number {
    return this.#adapter.pipelines === true && !this.#adapter.hasSpare ? STALLED_BEHIND_PIPELINES_MS : STALLED_MS;
  }

  /** Handlers can fill the pool between two statements, and it would then be too late. */
  #reserveInAdvance(): void {
    if (this.#reserved !== undefined || this.#reserving !== undefined) return;
    const now = this.#env.clock.monotonic();
    if (now - this.#reservedInAdvanceAt < RESERVE_AGAIN_MS) return;
    this.#reservedInAdvanceAt = now;
    this.#reserve(now);
  }

  #reserve(now: Instant): void {
    const request = { since: now };
    this.#reserving = request;
    const settled = (): void => {
      if (this.#reserving === request) this.#reserving = undefined;
    };
    this.#adapter.reserve(this.#onUnusable).then(
      (checkout) => {
        settled();
        this.#offer(checkout, true);
      },
      (error: unknown) => {
        settled();
        if (this.#reserved === undefined) this.#next(LANES)?.reject(error);
        this.#update();
      },
    );
  }

  #borrow(): void {
    this.#borrowing += 1;
    this.#adapter.borrow(this.#onUnusable).then(
      (checkout) => {
        this.#borrowing -= 1;
        this.#offer(checkout, true);
      },
      (error: unknown) => {
        this.#borrowing -= 1;
        // A pool may refuse because it is full. The reserved connection will then serve the statement.
        if (this.#reserved !== undefined) return;
        this.#next(LANES)?.reject(error);
        this.#update();
      },
    );
  }

  /**
   * Takes a connection that has become free. A borrowed one serves a single statement and then returns to the pool, so
   * that the application gets its share.
   */
  #offer(checkout: Checkout<Client>, isFresh: boolean = false): void {
    if (this.#reserved === undefined && checkout.isReservable) this.#reserved = { checkout, busySince: undefined };
    else if (this.#reserved?.checkout === checkout) this.#reserved.busySince = undefined;
    else {
      const takesRenewals = this.#queues.renewal.length > this.#renewalsKept;
      const waiter = isFresh
        ? this.#next(takesRenewals ? ['renewal', 'lease', 'other'] : ['lease', 'other'])
        : undefined;
      if (waiter === undefined) checkout.release();
      else waiter.resolve(checkout);
    }
    this.#update();
  }

  /** Replaces a broken connection now, because a backlog may begin before the next renewal. */
  readonly #onUnusable = (): void => {
    const hadConnection = this.#reserved !== undefined;
    this.#update();
    if (hadConnection && this.#reserved === undefined && this.#holds.size > 0 && this.#reserving === undefined)
      this.#reserve(this.#env.clock.monotonic());
  };

  readonly #tick = (): void => {
    this.#timer = undefined;
    const now = this.#env.clock.monotonic();
    for (const [id, { until }] of this.#holds) if (until <= now) this.#holds.delete(id);
    if (this.#queued > 0 && now - (this.#reserved?.busySince ?? now) >= this.#stalledMs) this.#unreserve();
    if (this.#adapter.size < SAFE_POOL_SIZE && this.#isApplicationStarved(now)) this.#isTooSmall = true;
    this.#update();
  };

  #isApplicationStarved(now: Instant): boolean {
    const { count = 0, oldest } = this.#adapter.waiters ?? {};
    if (this.#reserved === undefined || this.#reserved.busySince !== undefined) return false;
    if (count <= this.#borrowing) this.#oldestWaiter = undefined;
    else if (this.#oldestWaiter === undefined || this.#oldestWaiter.waiter !== oldest)
      this.#oldestWaiter = { waiter: oldest, since: now };
    return now - (this.#oldestWaiter?.since ?? now) >= STARVED_MS;
  }
}
