/**
 * Lets a `ReservedConnection` reserve a connection of postgres.js.
 *
 * That driver pipelines queries over shared connections, and `reserve()` has to wait until one is completely idle. So
 * only the reserved connection is checked out. Other statements go through the pool, once it has proved responsive.
 */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Checkout, PoolAdapter } from '../../sql/reserved-connection.ts';
import type { PostgresClient, PostgresJsClient } from '../client.ts';
import { isReadOnly, isServerError } from '../errors.ts';

interface Options {
  readonly max?: number;
  readonly max_pipeline?: number;
}

interface Pool extends PostgresJsClient {
  readonly options?: Options;
  readonly stats?: { readonly connections: number; readonly idle: number; readonly waiting: number };
  reserve?(): Promise<Reserved>;
}

interface Reserved {
  unsafe(
    text: string,
    params?: unknown[],
    options?: object,
  ): PromiseLike<unknown> & { readonly connection?: Connection };
  release(): void;
}

/** The private part of a connection that reports when it closes. */
interface Connection {
  readonly lease?: { readonly closed?: Promise<never> } | null;
}

/** For this long after a fast response, the pool is assumed to have no backlog. */
const RESPONSIVE_MS = 20;
const FAST_MS = 100;

/** Returns undefined for other clients. */
export function adaptPostgresJs(client: PostgresClient, env: EngineEnv): PoolAdapter<PostgresClient> | undefined {
  const sql = client as Pool;
  const { max, max_pipeline } = sql.options ?? {};
  if (typeof sql.reserve !== 'function' || max === undefined || !max_pipeline) return undefined;
  return new PostgresJsAdapter(sql, env, Number(max));
}

class PostgresJsAdapter implements PoolAdapter<PostgresClient> {
  readonly size: number;
  readonly pipelines = true;
  isEnding = false;
  readonly #sql: Pool;
  readonly #env: EngineEnv;
  readonly #checkouts = new Set<PostgresJsCheckout>();
  #isWatchingEnd = false;
  #respondedAt = Number.NEGATIVE_INFINITY;

  constructor(sql: Pool, env: EngineEnv, size: number) {
    this.size = size;
    this.#sql = sql;
    this.#env = env;
  }

  get hasSpare(): boolean {
    const { stats } = this.#sql;
    return stats !== undefined && stats.waiting === 0 && (stats.idle > 0 || stats.connections < this.size);
  }

  async reserve(onUnusable: () => void): Promise<Checkout<PostgresClient>> {
    this.#watchEnd();
    const checkout = new PostgresJsCheckout(await this.#sql.reserve!(), onUnusable, this.#checkouts);
    if (this.isEnding) checkout.abandon();
    return checkout;
  }

  async borrow(): Promise<Checkout<PostgresClient>> {
    const { clock } = this.#env;
    let sentAt = clock.monotonic();
    const responded = (): void => {
      const now = clock.monotonic();
      if (now - sentAt < FAST_MS) this.#respondedAt = now;
      sentAt = now;
    };
    if (sentAt - this.#respondedAt >= RESPONSIVE_MS) {
      await this.#sql.unsafe('select 1');
      responded();
    }
    const client = {
      unsafe: (...args: Parameters<Pool['unsafe']>) => Promise.resolve(this.#sql.unsafe(...args)).finally(responded),
    };
    return { client, isReservable: false, failed() {}, release() {} };
  }

  /**
   * `sql.end()` waits for reserved connections, and has no flag or event. Without this wrapper, a program that ends the
   * client while it holds a lock would keep renewing that lock, and never exit.
   */
  #watchEnd(): void {
    if (this.#isWatchingEnd) return;
    this.#isWatchingEnd = true;
    const apply = (end: () => unknown, self: unknown, args: unknown[]): unknown => {
      this.isEnding = true;
      for (const checkout of this.#checkouts) checkout.abandon();
      return Reflect.apply(end, self, args);
    };
    for (const name of ['end', Symbol.asyncDispose]) {
      const end = Reflect.get(this.#sql, name);
      if (typeof end === 'function') Reflect.set(this.#sql, name, new Proxy(end, { apply }));
    }
  }
}

class PostgresJsCheckout implements Checkout<PostgresClient> {
  readonly client: PostgresJsClient;
  isReservable = true;
  readonly #reserved: Reserved;
  readonly #onUnusable: () => void;
  /** The checkouts that still have to be released. */
  readonly #open: Set<PostgresJsCheckout>;

  constructor(reserved: Reserved, onUnusable: () => void, open: Set<PostgresJsCheckout>) {
    this.#reserved = reserved;
    this.#onUnusable = onUnusable;
    this.#open = open.add(this);
    let isWatched = false;
    const unsafe = async (...args: Parameters<Reserved['unsafe']>): Promise<unknown> => {
      if (!open.has(this)) throw new Error('the reserved connection was closed');
      const query = reserved.unsafe(...args);
      const rows = await query;
      if (!isWatched) query.connection?.lease?.closed?.catch(() => this.abandon());
      isWatched = true;
      return rows;
    };
    this.client = { unsafe } as PostgresJsClient;
  }

  /** Releasing a read-only connection lets `max_lifetime` replace it. */
  failed(error: unknown): void {
    if (isReadOnly(error) || !isServerError(error) || Object(error).severity === 'FATAL') this.isReservable = false;
  }

  release(): void {
    if (this.#open.delete(this)) this.#reserved.release();
  }

  /** Releases the connection now, even if a statement is in flight. */
  abandon(): void {
    this.isReservable = false;
    this.release();
    this.#onUnusable();
  }
}
