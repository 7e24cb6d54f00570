/** Keeps a coordinator in the numbered database that its client had when the coordinator was created. */

import { readFileSync } from 'node:fs';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { lacksField } from '../support/drivers/driver-versions.ts';
import { luaOf } from './script.ts';

interface Client {
  /** Private in ioredis. It has the database of the last `SELECT`, from the first attempt to connect. */
  readonly condition?: { readonly select?: unknown } | null;
  readonly status?: string;
  readonly options?: {
    readonly db?: unknown;
    readonly redisOptions?: { readonly db?: unknown };
    readonly database?: unknown;
    readonly keyPrefix?: unknown;
    readonly disableClientInfo?: boolean;
  };
  /** In `redis`, only a single connection has `options` and `select`, and only a cluster has `masters`. */
  readonly select?: unknown;
  readonly masters?: unknown;
  /** Private in `redis`. */
  readonly _keyPrefix?: unknown;
  clientInfo?(): Promise<{ readonly db?: unknown }>;
}

const selectedBy = ({ condition, options }: Client): number =>
  Number(condition?.select ?? options?.db ?? options?.redisOptions?.db ?? options?.database) || 0;

/** The code of the reply of a script that could not select its database. */
export const NO_DATABASE = 'NODATABASE';

const SELECT = readFileSync(new URL('./lua/select-database.lua', import.meta.url), 'utf8');

/** Returns Lua that selects a database, for the rest of its script only. */
export const selecting = (database: number): string => luaOf({ DATABASE: String(database), NO_DATABASE }, SELECT);

export class Database {
  readonly #client: Client;
  readonly #number: number;
  /**
   * The database that scripts select themselves, if any. ioredis continues in database 0 if the `SELECT` of a new
   * connection fails, and `redis` does not reveal a later one.
   */
  pinned: number | undefined;

  /** The database of a pool or Sentinel client of `redis`, if it differs from the one that was assumed. */
  #hidden: number | undefined;

  /** @param subscriber It stands in for a client that hides its options. */
  constructor(client: object, subscriber?: object) {
    this.#client = client;
    this.#number = selectedBy('options' in client ? client : Object(subscriber));
    if ('call' in client && this.#number > 0) this.pinned = this.#number;
  }

  /** Separates the channels of applications whose keys are separate. Redis has one set of channels for all of them. */
  get channelScope(): string {
    const keyPrefix = String(this.#client.options?.keyPrefix ?? this.#client._keyPrefix ?? '');
    return this.#number === 0 && keyPrefix === '' ? '' : `${this.#number}:${keyPrefix.length}:${keyPrefix}:`;
  }

  /** Throws if the application has selected another database on its ioredis client. */
  expectUnchanged(): void {
    const client = this.#client;
    if (client.condition?.select !== undefined) this.#expect(selectedBy(client));
    else if (client.status === 'ready' && client.options?.db !== undefined)
      throw lacksField('ioredis', 'condition.select', 'see which database it uses');
  }

  /** Asks the server where a client of `redis` is. A proxy, or a user that may not ask, leaves that open. */
  async check(): Promise<void> {
    const client = this.#client;
    if ('call' in client || client.masters !== undefined || client.options?.disableClientInfo === true) return;
    const { db } = (await client.clientInfo?.().catch(() => undefined)) ?? {};
    if (db === undefined) return;
    if (client.select !== undefined) {
      this.#expect(Number(db));
      this.pinned = this.#number;
    } else if (Number(db) !== this.#number) this.#hidden = Number(db);
  }

  /** Throws if `check` has shown that `channelScope` is wrong. */
  expectKnownScope(): void {
    if (this.#hidden === undefined) return;
    throw new EngineError(
      'unsupported',
      `Redis: this client does not reveal its database ${this.#hidden}, which channels, stores and presence need: pass a subscriber from createClient() with that database, or use ioredis`,
    );
  }

  #expect(present: number): void {
    if (present === this.#number) return;
    throw new EngineError(
      'refused',
      `Redis: the client has switched from database ${this.#number} to ${present}, which has separate jobs and locks: set the database in the client's URL or options, and do not run SELECT on it`,
    );
  }
}
