/** The connection that Quorate opens for a path. */
import { existsSync } from 'node:fs';
import type { Clock } from '@quorate/env';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { Connection, type Sql } from '../driver/connection.ts';
import type { Driver } from '../driver/drivers.ts';
import { translateError } from '../driver/errors.ts';
import {
  type DatabaseFiles,
  enterWalMode,
  readSnapshot,
  type Session,
  type Synchronous,
  WAL_KEPT_BYTES,
} from './session.ts';

const CACHE_KIB = 16_384;

interface OwnSessionOptions {
  readonly env: { readonly clock: Clock };
  readonly driver: Driver;
  readonly path: string;
  readonly synchronous: Synchronous;
}

export class OwnSession implements Session {
  files: DatabaseFiles | undefined;
  /** Lets the next transaction create the file. Otherwise a mistyped path would leave an empty database behind. */
  mayCreate = false;
  readonly #options: OwnSessionOptions;
  #connection: Connection | undefined;

  constructor(options: OwnSessionOptions) {
    this.#options = options;
  }

  read<T>(work: (sql: Sql) => T): T {
    return readSnapshot(this.#connect(), work);
  }

  begin(): Connection {
    const connection = this.#connect();
    connection.control('begin immediate');
    return connection;
  }

  end(): void {
    try {
      this.#connection?.rollBack();
    } catch {
      // Closing the connection releases the write lock too.
      this.close();
    }
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  #connect(): Connection {
    this.#connection ??= this.#open();
    return this.#connection;
  }

  #open(): Connection {
    const { driver, path, env, synchronous } = this.#options;
    if (!this.mayCreate && !existsSync(path))
      throw new EngineError(
        'not-prepared',
        `SQLite: ${path} does not exist: call prepare() to create it, or check the path`,
      );
    let connection: Connection;
    try {
      connection = new Connection(new driver(path), path, env.clock);
    } catch (error) {
      throw translateError(error, path);
    }
    try {
      connection.exec('pragma busy_timeout = 0');
      this.files = enterWalMode(connection, path);
      connection.exec(`pragma synchronous = ${synchronous}; pragma fullfsync = ${Number(synchronous === 'full')};
        pragma journal_size_limit = ${WAL_KEPT_BYTES}; pragma temp_store = memory; pragma cache_size = -${CACHE_KIB}`);
      this.mayCreate = false;
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }
}
