/**
 * Keeps Quorate's statements off connections that the application has returned to a `pg.Pool` inside a transaction.
 * Writes on those would be acknowledged, and later rolled back. The transaction itself is left alone.
 */
import { promiseOf } from '../../../runtime/async/promise-of.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { connectionsMax, has, hasOnlyOne } from '../../sql/pool.ts';

export interface PooledConnection {
  /** If false, a `begin` or `commit` may be in flight. */
  readonly readyForQuery?: boolean;
  getTransactionStatus?(): unknown;
  query(text: string): Promise<unknown>;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(isBroken?: boolean): void;
}

interface Pool {
  connect(): Promise<unknown>;
  on?(event: 'release', listener: (error: unknown, connection: PooledConnection) => void): unknown;
  on?(event: 'acquire' | 'remove', listener: (connection: PooledConnection) => void): unknown;
}

const ADVICE = 'returned to the pool inside a transaction: commit or roll back before release()';

const isInTransaction = (connection: PooledConnection | undefined): boolean =>
  connection?.getTransactionStatus?.() === 'T';
const ignore = (): void => {};

export class OpenTransactions {
  readonly #pool: Pool;
  /** The connections that were not known to be outside a transaction when they were last returned. */
  readonly #suspects = new Set<PooledConnection>();
  /** How often the pool has handed out a connection with an open transaction. */
  #handedOut = 0;

  /** Undefined for other clients, and for a pool of one, on which test suites deliberately leave a transaction open. */
  static of(client: object): OpenTransactions | undefined {
    if (!has(client, 'totalCount') || hasOnlyOne(client)) return undefined;
    return stateOf(client, OpenTransactions, () => new OpenTransactions(client as Pool));
  }

  constructor(pool: Pool) {
    this.#pool = pool;
    pool.on?.('release', (error, connection) => {
      const isBusy = connection?.readyForQuery === false && connection.getTransactionStatus !== undefined;
      if (!error && (isBusy || isInTransaction(connection))) this.#suspects.add(connection);
      else this.#suspects.delete(connection);
    });
    pool.on?.('remove', (connection) => this.#suspects.delete(connection));
    pool.on?.('acquire', (connection) => {
      if (connection?.readyForQuery === true && isInTransaction(connection)) this.#handedOut += 1;
    });
  }

  /** Sends one statement, through the pool itself unless it has a suspect. */
  async send<T>(send: (client: unknown) => Promise<T>): Promise<T> {
    if (this.#suspects.size > 0) return this.#sendOnOwnConnection(send);
    const handedOut = this.#handedOut;
    const result = await send(this.#pool);
    if (handedOut === this.#handedOut) return result;
    // The first suspect appeared while this statement was in flight, and the pool does not tell who got it.
    const message = `PostgreSQL: the statement may have run on a connection that was ${ADVICE}`;
    throw new EngineError('unavailable', message, { outcome: 'unknown' });
  }

  /** Checks out a connection that is outside a transaction, and passes it through `wrap`. */
  connect<T>(wrap: (connection: PooledConnection) => T): Promise<T> {
    const checkout = promiseOf(() => this.#pool.connect() as Promise<PooledConnection>);
    return checkout.then((first) => (this.#suspects.has(first) ? this.#skipSuspects(first).then(wrap) : wrap(first)));
  }

  async #skipSuspects(first: PooledConnection): Promise<PooledConnection> {
    const skipped: PooledConnection[] = [];
    try {
      for (let connection = first; ; connection = (await this.#pool.connect()) as PooledConnection) {
        if (!this.#suspects.has(connection)) return connection;
        connection.on('error', ignore);
        if (connection.readyForQuery === false) await connection.query('').catch(ignore);
        if (!isInTransaction(connection)) {
          connection.off('error', ignore);
          this.#suspects.delete(connection);
          return connection;
        }
        skipped.push(connection);
        if ([...this.#suspects].filter(isInTransaction).length >= connectionsMax(this.#pool)!)
          throw new EngineError('unavailable', `PostgreSQL: every connection was ${ADVICE}`, {
            outcome: 'not-applied',
          });
      }
    } finally {
      for (const connection of skipped) {
        connection.off('error', ignore);
        connection.release();
      }
    }
  }

  /** Like `pool.query()`, this discards the connection after an error. */
  async #sendOnOwnConnection<T>(send: (client: unknown) => Promise<T>): Promise<T> {
    const connection = await this.connect((chosen) => chosen);
    let isBroken = true;
    connection.on('error', ignore);
    try {
      const result = await send(connection);
      isBroken = false;
      return result;
    } finally {
      connection.off('error', ignore);
      connection.release(isBroken);
    }
  }
}

/** Like `pool.connect().then(wrap)`, but skips connections with an open transaction. */
export function connectOutsideTransaction<C, T>(
  pool: { connect(): Promise<C> },
  wrap: (connection: C) => T,
): Promise<T> {
  return OpenTransactions.of(pool)?.connect((connection) => wrap(connection as C)) ?? pool.connect().then(wrap);
}
