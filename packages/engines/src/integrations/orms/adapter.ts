/** The `tx` that every ORM adapter returns. It refuses statements once the ORM's transaction has ended. */
import { type MysqlCallbackClient, type MysqlClient, promiseClientOf } from '../../backends/mysql/client.ts';
import type { PgClient } from '../../backends/postgres/client.ts';
import { IS_WITHIN } from '../../backends/postgres/driver/in-transaction.ts';
import { ENDS_WITH_TRANSACTION } from '../../backends/sql/transaction-scope.ts';
import { settle } from '../../runtime/async/settled.ts';
import { EngineError, invalid, messageOf } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

export type Rows = readonly unknown[];

/** postgres.js returns the rows themselves, and `pg` a result that contains them. */
export const rowsOf = (result: unknown): Rows => (Array.isArray(result) ? result : (result as { rows: Rows }).rows);

/** A quoted name or string, in which a dollar sign is text, or else a placeholder. */
const PLACEHOLDER = /"[^"]*"|'[^']*'|\$(\d+)/g;

/** Splits a statement into its text and, in place of each placeholder, the index of its value. */
export function splitAtPlaceholders(text: string): (string | number)[] {
  const parts: (string | number)[] = [];
  let end = 0;
  for (const { 0: match, 1: number, index } of text.matchAll(PLACEHOLDER)) {
    if (number === undefined) continue;
    parts.push(text.slice(end, index), Number(number) - 1);
    end = index + match.length;
  }
  return [...parts, text.slice(end)];
}

/** An ORM's transaction, as the `tx` of a coordinator on PostgreSQL or MySQL. */
export interface OrmTransaction extends PgClient, MysqlCallbackClient {}

/** How one library runs statements in one of its transactions. */
export interface Library {
  /** Runs a statement on PostgreSQL. */
  send(text: string, values: unknown[]): PromiseLike<Rows>;
  /** Returns the transaction's connection of `mysql2`. */
  mysqlConnection(): MysqlClient | PromiseLike<MysqlClient>;
  /** Must be true before the commit or rollback is sent. Omitted if the library refuses late statements itself. */
  hasEnded?(): boolean;
  /**
   * When to ask the server, because the library can miss the end.
   *
   * - `first`: on PostgreSQL, before the first statement.
   * - `each`, `mysql`: on PostgreSQL or MySQL, immediately and then before each statement.
   */
  readonly probes?: 'first' | 'each' | 'mysql';
}

/** How Kysely, Prisma, Sequelize and postgres.js refuse a statement after the end. They have not sent it. */
const REFUSED_AS_ENDED =
  /^Transaction (is already|was aborted)|^Transaction API error: .*(closed|not found|cannot be executed on)|transaction (has|is) (already )?(ended|closed|finished)|^(commit|rollback) has been called on this transaction/im;

function endedError(cause?: unknown): EngineError {
  const message = 'the transaction has ended, so nothing was written: await every call that uses tx inside it';
  return new EngineError('invalid-argument', message, { cause });
}

/** Quorate classifies an error by its SQLSTATE, which each ORM keeps in a different place. */
function driverErrorOf(error: unknown): unknown {
  if (error instanceof EngineError) return error;
  const { cause, original, driverError, meta } = Object(error);
  const { originalCode = meta?.code, originalMessage = meta?.message } = Object(meta?.driverAdapterError?.cause);
  if (originalCode !== undefined)
    return Object.assign(new Error(originalMessage, { cause: error }), { code: originalCode, severity: 'ERROR' });
  const inner = original ?? driverError ?? cause ?? error;
  return REFUSED_AS_ENDED.test(messageOf(inner)) ? endedError(error) : inner;
}

type MysqlResponse = [unknown, unknown];

class Adapter implements OrmTransaction {
  readonly #library: Library;
  /** What told the transaction from others on its connection when it was first probed. */
  #identity: Promise<unknown> | undefined;
  #mysqlClient: Promise<ReturnType<OrmTransaction['promise']>> | undefined;
  /** The statements that wait for the probe in flight, on MySQL. */
  #awaitingProbe: ((probe: PromiseSettledResult<unknown>) => void)[] | undefined;

  constructor(library: Library) {
    this.#library = library;
    // A later probe could find the next transaction on the connection.
    if (library.probes === 'each' || library.probes === 'mysql') this.#probe().catch(() => {});
  }

  /** On MySQL, a rollback can come between the probe and its statement, so the server must check writes too. */
  get [ENDS_WITH_TRANSACTION](): boolean {
    return this.#library.probes !== 'mysql';
  }

  async query(text: string, values: unknown[] = []): ReturnType<PgClient['query']> {
    if (this.#library.probes !== undefined) await this.#probe();
    return { rows: [...(await this.#whileOpen(() => this.#library.send(text, values)))], rowCount: null };
  }

  promise(): ReturnType<OrmTransaction['promise']> {
    const query = async (sql: string, values?: unknown): Promise<MysqlResponse> => {
      const client = await this.#connectToMysql();
      const send = (): Promise<MysqlResponse> => this.#whileOpen(() => client.query(sql, values));
      return this.#library.probes === 'mysql' ? this.#afterSharedProbe(send) : send();
    };
    return { query };
  }

  #connectToMysql(): Promise<ReturnType<OrmTransaction['promise']>> {
    this.#mysqlClient ??= this.#whileOpen(async () => promiseClientOf(await this.#library.mysqlConnection(), 'tx'));
    return this.#mysqlClient;
  }

  /** Statements that arrive together are sent in one step, because `writeWithin` needs nothing to come between them. */
  #afterSharedProbe<T>(send: () => Promise<T>): Promise<T> {
    if (this.#awaitingProbe === undefined) {
      this.#awaitingProbe = [];
      void settle(this.#probe()).then((probe) => {
        const waiting = this.#awaitingProbe!;
        this.#awaitingProbe = undefined;
        for (const resume of waiting) resume(probe);
      });
    }
    return new Promise((resolve, reject) => {
      this.#awaitingProbe!.push((probe) => (probe.status === 'fulfilled' ? resolve(send()) : reject(probe.reason)));
    });
  }

  async #whileOpen<T>(send: () => PromiseLike<T>): Promise<T> {
    if (this.#library.hasEnded?.() === true) throw endedError();
    try {
      return await send();
    } catch (error) {
      throw driverErrorOf(error);
    }
  }

  /** Rejects unless the connection is in the same transaction as at first. */
  async #probe(): Promise<void> {
    const isFirst = this.#identity === undefined;
    this.#identity ??= this.#identify();
    const first = await this.#identity;
    if (!isFirst && this.#library.probes !== 'first' && (await this.#identify()) !== first) throw endedError();
  }

  async #identify(): Promise<unknown> {
    if (this.#library.probes === 'mysql') {
      // The server has no id for a transaction, but counts how many the session has begun.
      const [rows] = await (await this.#connectToMysql()).query("show session status like 'Com_begin'");
      return JSON.stringify(rows);
    }
    const text = `${IS_WITHIN}, extract(epoch from now())::text as start`;
    const [row] = await this.#whileOpen(() => this.#library.send(text, []));
    if (Object(row).within === false) throw endedError();
    return Object(row).start;
  }
}

/**
 * Returns the same `tx` for every call with one transaction, because Quorate keeps state per `tx`.
 *
 * @param expected The error if `isTransaction` is false. Outside a transaction, a write would commit.
 */
export function adapt(
  transaction: object,
  isTransaction: boolean,
  expected: string,
  library: () => Library,
): OrmTransaction {
  if (!isTransaction) throw invalid(expected);
  return stateOf(transaction, adapt, () => new Adapter(library()));
}
