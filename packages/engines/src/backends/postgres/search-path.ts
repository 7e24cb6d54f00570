/**
 * Without the `schema` option, a transaction's `search_path` may lead to another copy of the tables, such as a tenant's.
 * No worker reads that copy, so work that is written there is refused.
 */
import type { Backend } from '../../ports/backend.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { hasOnlyOne, spareConnections } from '../sql/pool.ts';
import type { PostgresClient, Query } from './client.ts';
import type { QueryWithin } from './driver/in-transaction.ts';

const SCHEMAS = `select count(*)::int as copies,
  min(relnamespace::regnamespace::text) filter (where oid = to_regclass('quorate_outbox')) as schema
from pg_class where relname = 'quorate_outbox' and relkind in ('r', 'p')`;

const IS_DEFAULT_PATH = `select 1 from pg_settings where name = 'search_path' and setting = reset_val`;

/** While the database has only one copy of the tables, transactions are checked this rarely. */
const ONE_COPY_MS = 10_000;
/** How long a transaction waits for another connection. Transactions may be holding all of them. */
const LEARN_MAX_MS = 2000;

export class SearchPathCheck {
  readonly #env: EngineEnv;
  readonly #within: QueryWithin;
  readonly #pool: PostgresClient;
  readonly #poolQuery: Query;
  /** The schema that the pool's connections use. Without `prepare()`, it is learned when a second copy is seen. */
  #schema: unknown;
  #uncheckedUntil = Number.NEGATIVE_INFINITY;

  constructor(env: EngineEnv, within: QueryWithin, pool: PostgresClient, poolQuery: Query) {
    this.#pool = pool;
    this.#poolQuery = poolQuery;
    this.#env = env;
    this.#within = within;
  }

  async learn(): Promise<void> {
    this.#schema = (await this.#poolQuery(SCHEMAS))[0]?.['schema'];
  }

  /** Adds the check to the methods that store work in a transaction. */
  protect({
    outboxes,
    queues,
    streams,
  }: Required<Pick<Backend<PostgresClient>, 'outboxes' | 'queues' | 'streams'>>): void {
    const send = outboxes.append.bind(outboxes);
    const add = queues.add.bind(queues);
    const append = streams.append.bind(streams);
    outboxes.append = (tx, outbox, messages) => this.#around(tx, () => send(tx, outbox, messages));
    queues.add = (queue, jobs, tx) => this.#around(tx, () => add(queue, jobs, tx));
    streams.append = (stream, events, tx) => this.#around(tx, () => append(stream, events, tx));
  }

  /** The check follows the write, which therefore keeps its place among the application's statements. */
  #around<T>(tx: PostgresClient | undefined, write: () => Promise<T>): Promise<T> {
    if (tx === undefined || this.#env.clock.monotonic() < this.#uncheckedUntil) return write();
    return write().then(async (result) => {
      const [row] = await this.#within(tx)(SCHEMAS).catch(() => []);
      const { copies, schema } = row ?? {};
      if (Number(copies) === 1) this.#uncheckedUntil = this.#env.clock.monotonic() + ONE_COPY_MS;
      if (schema == null || Number(copies) === 1 || schema === (await this.#expectedSchema(tx, schema))) return result;
      const message = `the search_path of this transaction leads to Quorate's tables in ${schema}, but this coordinator reads those in ${this.#schema ?? 'no schema'}: roll back, and set the schema option of postgres(), or the prefix of a backend URL`;
      throw new EngineError('invalid-argument', message, { outcome: 'unknown' });
    });
  }

  /** @param schemaOfTx Where the `search_path` of `tx` leads. */
  async #expectedSchema(tx: PostgresClient, schemaOfTx: unknown): Promise<unknown> {
    if (this.#schema != null) return this.#schema;
    // The transaction has the only connection, and shows where that leads unless it has changed its path.
    const hasNoOther = hasOnlyOne(this.#pool) && (spareConnections(this.#pool as object) ?? 0) <= 0;
    if (hasNoOther && (await this.#within(tx)(IS_DEFAULT_PATH)).length > 0) return schemaOfTx;
    await withTimeout(this.#env, LEARN_MAX_MS, 'reading the schema', () => this.learn()).catch((cause: unknown) => {
      const message =
        "several schemas have Quorate's tables, and no other connection could tell which is this coordinator's: roll back, and call prepare() at startup";
      throw new EngineError('unavailable', message, { cause });
    });
    return this.#schema;
  }
}
