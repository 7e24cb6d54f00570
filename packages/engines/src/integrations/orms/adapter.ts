/** The `tx` that every ORM adapter returns. It refuses statements once the ORM's transaction has ended. */
import { type MysqlCallbackClient, type MysqlClient, promiseClientOf } from '../../backends/mysql/client.ts';
import type { PgClient } from '../../backends/postgres/client.ts';
import { IS_WITHIN } from '../../backends/postgres/driver/in-transaction.ts';
import { EngineError, invalid, messageOf } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

export type Rows = readonly unknown[];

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
  /** When to ask PostgreSQL too, because `hasEnded` can miss the end: before the first statement, or before each. */
  readonly probes?: 'first' | 'each' | undefined;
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

class Adapter implements OrmTransaction {
  readonly #library: Library;
  #firstProbe: Promise<unknown> | undefined;
  #mysqlClient: Promise<ReturnType<OrmTransaction['promise']>> | undefined;

  constructor(library: Library) {
    this.#library = library;
  }

  async query(text: string, values: unknown[] = []): ReturnType<PgClient['query']> {
    if (this.#library.probes !== undefined) await this.#probe();
    return { rows: [...(await this.#whileOpen(() => this.#library.send(text, values)))], rowCount: null };
  }

  promise(): ReturnType<OrmTransaction['promise']> {
    const query = async (sql: string, values?: unknown): Promise<[unknown, unknown]> => {
      this.#mysqlClient ??= this.#whileOpen(async () => promiseClientOf(await this.#library.mysqlConnection(), 'tx'));
      const client = await this.#mysqlClient;
      return this.#whileOpen(() => client.query(sql, values));
    };
    return { query };
  }

  async #whileOpen<T>(send: () => PromiseLike<T>): Promise<T> {
    if (this.#library.hasEnded?.() === true) throw endedError();
    try {
      return await send();
    } catch (error) {
      throw driverErrorOf(error);
    }
  }

  /** Rejects unless the connection is in a transaction, and in the same one as at first. */
  async #probe(): Promise<void> {
    const startOfTransaction = async (): Promise<unknown> => {
      // A rollback that Drizzle has just been asked for reaches the driver a microtask later, and must come first.
      await Promise.resolve();
      const text = `${IS_WITHIN}, extract(epoch from now())::text as start`;
      const [row] = await this.#whileOpen(() => this.#library.send(text, []));
      if (Object(row).within === false) throw endedError();
      return Object(row).start;
    };
    const isFirst = this.#firstProbe === undefined;
    this.#firstProbe ??= startOfTransaction();
    const start = await this.#firstProbe;
    if (!isFirst && this.#library.probes === 'each' && (await startOfTransaction()) !== start) throw endedError();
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

/** Calls `observe` with the first argument and the receiver of each call of a method. `target` may be a prototype. */
export function observeCalls(
  target: object,
  method: string,
  observe: (first: unknown, receiver: object) => void,
): void {
  const original = Reflect.get(target, method) as (...parameters: unknown[]) => unknown;
  Reflect.set(target, method, function (this: object, ...parameters: unknown[]) {
    observe(parameters[0], this);
    return original.apply(this, parameters);
  });
}
