/** Lets a `ReservedConnection` check connections out of a `mysql2` pool. */
import { connectionsMax, has, spareConnections } from '../../sql/pool.ts';
import type { Checkout, PoolAdapter } from '../../sql/reserved-connection.ts';
import { lacksField } from '../../support/drivers/driver-versions.ts';
import { type MysqlClient, type MysqlPool, type MysqlPromiseClient, promiseClientOf } from '../client.ts';
import { isReadOnly, isServerError } from '../errors.ts';

/** The private fields of the callback pool. */
interface CorePool {
  readonly _closed?: boolean;
  readonly _connectionQueue?: {
    readonly length: number;
    peekFront(): unknown;
    pop(): unknown;
    unshift(waiter: unknown): unknown;
  };
}

/** Those of `CorePool`, and those from which `spareConnections` counts. */
const PRIVATE_FIELDS = ['_closed', '_connectionQueue', '_allConnections', '_freeConnections'];

interface Connection extends MysqlPromiseClient {
  readonly connection: Record<'on' | 'off', (event: 'error' | 'end', listener: () => void) => unknown>;
  release(): void;
  destroy(): void;
}

/** Returns undefined for anything but a pool of limited size. An unlimited pool never has a backlog. */
export function adaptMysqlPool(client: MysqlClient): PoolAdapter<MysqlClient> | undefined {
  const core = ((client as { pool?: unknown }).pool ?? client) as CorePool;
  const [size, queue] = [connectionsMax(client), core._connectionQueue];
  if (size === undefined || !has(client, 'getConnection')) return undefined;
  const missing = PRIVATE_FIELDS.find((field) => !has(core, field));
  if (missing !== undefined || typeof queue?.peekFront !== 'function')
    throw lacksField('mysql2', missing ?? '_connectionQueue.peekFront', 'renew leases ahead of a backlog');
  const pool = promiseClientOf(client, 'client') as MysqlPool<Connection>;
  const borrow = async (onUnusable: () => void): Promise<Checkout<MysqlClient>> =>
    new MysqlCheckout(await pool.getConnection(), onUnusable);
  return {
    size,
    get isEnding() {
      return core._closed === true;
    },
    get hasSpare() {
      return (spareConnections(client as object) ?? 0) > 0;
    },
    get waiters() {
      return { count: queue.length, oldest: queue.peekFront() };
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

class MysqlCheckout implements Checkout<MysqlClient> {
  readonly client: Connection;
  isReservable = true;
  readonly #onBroken: () => void;

  constructor(connection: Connection, onUnusable: () => void) {
    if (!('_paused' in connection.connection)) {
      connection.release();
      throw lacksField('mysql2', '_paused', 'close a connection whose stream was left unread');
    }
    this.client = connection;
    this.#onBroken = () => {
      this.isReservable = false;
      onUnusable();
    };
    connection.connection.on('error', this.#onBroken);
    connection.connection.on('end', this.#onBroken);
  }

  /** Like the pool itself, this discards a read-only connection, because the next one may reach the new primary. */
  failed(error: unknown): void {
    if (isReadOnly(error) || !isServerError(error) || Object(error).fatal === true) this.isReservable = false;
  }

  release(): void {
    // The listeners stay on a discarded connection, which may still emit an error.
    if (!this.isReservable) return this.client.destroy();
    this.client.connection.off('error', this.#onBroken);
    this.client.connection.off('end', this.#onBroken);
    this.client.release();
  }
}
