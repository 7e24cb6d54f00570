/** Lets a `ReservedConnection` check connections out of a `pg.Pool`. */
import { promiseOf } from '../../../runtime/async/promise-of.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { connectionsMax, has, spareConnections } from '../../sql/pool.ts';
import type { Checkout, PoolAdapter } from '../../sql/reserved-connection.ts';
import { lacksField } from '../../support/drivers/driver-versions.ts';
import type { PgClient, PostgresClient } from '../client.ts';
import { connectOutsideTransaction } from './open-transactions.ts';

interface PoolClient extends PgClient {
  on(event: 'error' | 'end', listener: () => void): unknown;
  off(event: 'error' | 'end', listener: () => void): unknown;
  release(isBroken?: boolean): void;
}

interface Pool {
  readonly ending?: boolean;
  /** Private. The pool serves it from the front. */
  readonly _pendingQueue?: unknown;
  connect(): Promise<PoolClient>;
}

/** What Quorate knows about the session behind one pooled connection. */
export class PgSession {
  /** Whether the connection leads straight to a server. Undefined until that has been checked. */
  isDirect: boolean | undefined;
  /** How long prepared statements have taken since the session's plans were last discarded. */
  plansUsedMs = 0;
  /** The monotonic time before which none of its plans was made. */
  plansSince: number | undefined;
  /** Set while the session listens. `stop` runs before the connection returns to the pool, and returns a statement. */
  listening: { stop(): string } | undefined;
}

/**
 * Checks, once per connection, that no pooler is in between. A pooler invents the process ID that it reports at login,
 * so that ID differs from `pg_backend_pid()`.
 */
export async function leadsToServer(connection: PgClient & { readonly processID?: number | null }): Promise<boolean> {
  const session = stateOf(connection, PgSession);
  if (session.isDirect === undefined) {
    const { rows } = await connection.query('select pg_backend_pid() as pid');
    session.isDirect = Number(Object.values(rows[0] ?? {})[0]) === connection.processID;
  }
  return session.isDirect;
}

/** Returns undefined for anything but a `pg.Pool` or a pool derived from it. */
export function adaptPgPool(client: PostgresClient): PoolAdapter<PostgresClient> | undefined {
  const pool = client as unknown as Pool;
  const [size, queue] = [connectionsMax(client), pool._pendingQueue];
  if (size === undefined || !has(client, 'totalCount')) return undefined;
  if (!Array.isArray(queue)) throw lacksField('pg', '_pendingQueue', 'renew leases ahead of a backlog');
  const borrow = (onUnusable: () => void): Promise<Checkout<PostgresClient>> =>
    promiseOf(() => connectOutsideTransaction(pool, (connection) => new PgCheckout(connection, onUnusable)));
  return {
    size,
    get isEnding() {
      return pool.ending === true;
    },
    get hasSpare() {
      return (spareConnections(client as object) ?? 0) > 0;
    },
    get waiters() {
      return { count: queue.length, oldest: queue[0] };
    },
    borrow,
    reserve(onUnusable) {
      const waiting = queue.length;
      const checkout = borrow(onUnusable);
      if (queue.length === waiting + 1) queue.unshift(queue.pop());
      return checkout;
    },
  };
}

class PgCheckout implements Checkout<PostgresClient> {
  readonly client: PoolClient;
  isReservable = true;
  readonly #session: PgSession;
  readonly #onBroken: () => void;

  constructor(client: PoolClient, onUnusable: () => void) {
    this.client = client;
    this.#session = stateOf(client, PgSession);
    this.#onBroken = () => {
      this.isReservable = false;
      onUnusable();
    };
    client.on('error', this.#onBroken);
    client.on('end', this.#onBroken);
  }

  /** A caller that has just released a contended lock often requests it again. */
  get lingers(): boolean {
    return this.#session.listening !== undefined;
  }

  /** Like `pool.query()`, this discards the connection after any error. Its successor may reach a new primary. */
  failed(): void {
    this.isReservable = false;
  }

  release(): void {
    const cleanup = this.#session.listening?.stop();
    this.#session.listening = undefined;
    if (cleanup === undefined || !this.isReservable) return this.#checkIn();
    void this.client
      .query(cleanup)
      .catch(() => this.failed())
      .then(() => this.#checkIn());
  }

  #checkIn(): void {
    this.client.off('error', this.#onBroken);
    this.client.off('end', this.#onBroken);
    this.client.release(this.isReservable ? undefined : true);
  }
}
