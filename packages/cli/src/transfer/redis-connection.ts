import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { reasonOf } from '@quorate/patterns/base';
import { createClient, ErrorReply, RESP_TYPES, SocketClosedUnexpectedlyError } from '@redis/client';
import { readRedisAddress } from './redis-address.ts';

export type Argument = string | number | Buffer;
export type RedisReply = Buffer | string | number | null | Error | readonly RedisReply[];

interface Login {
  readonly user: string;
  readonly password: string;
}

interface Opening {
  readonly signal: AbortSignal;
  /** Timeout for the first reply. Later replies get at least `SILENT_MS`. */
  readonly timeoutMs: number;
  readonly login?: Login | undefined;
  /** If set, TLS is used regardless of the URL's scheme. */
  readonly tls?: ConnectionOptions | undefined;
}

/** Minimum timeout for replies. A server sends nothing while it processes a large key. */
const SILENT_MS = 20_000;

/** An error reply from a Redis server. */
export class RedisReplyError extends Error {
  /** The first word of the reply, such as `WRONGTYPE`. The rest may quote keys and fields. */
  readonly code: string | undefined;

  constructor(server: string, reply: string) {
    super(`${server}: ${reply}`);
    this.code = /^[A-Z]+/.exec(reply)?.[0];
  }
}

export const hasCode = (error: unknown, code: string): boolean =>
  error instanceof RedisReplyError && error.code === code;

/** The part of the library's client that a copy uses. */
interface Client {
  connect(): Promise<unknown>;
  sendCommand(command: readonly (string | Buffer)[]): Promise<unknown>;
}

/** One connection that never reconnects, returns strings as bytes, and names its server in errors. */
export class RedisConnection implements Disposable {
  readonly database: string;
  readonly #name: string;
  readonly #client: Client;
  /** Destroys the socket, also while it is connecting. */
  readonly #closing = new AbortController();
  #failure: string | undefined;
  #pending = 0;
  /** Restarted by each reply, so that only a silent server times out, and not a long pipeline. */
  #silence: NodeJS.Timeout | undefined;

  private constructor(url: URL, database: string, tls: ConnectionOptions | undefined) {
    this.database = database;
    this.#name = `${url.protocol}//${url.host}`;
    const host = url.hostname.replace(/^\[(.*)\]$/, '$1') || '127.0.0.1';
    const { signal } = this.#closing;
    const socket = {
      host,
      port: Number(url.port || 6379),
      signal,
      connectTimeout: 0,
      reconnectStrategy: false,
    } as const;
    const named = isIP(host) === 0 ? { servername: host } : {};
    this.#client = createClient({
      RESP: 2,
      disableClientInfo: true,
      socket: tls === undefined ? socket : { ...socket, ...named, ...tls, tls: true },
      commandOptions: { timeout: 0, typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } },
    }).on('error', (error: unknown) => {
      this.#close(error instanceof SocketClosedUnexpectedlyError ? 'the connection was closed' : reasonOf(error));
    });
  }

  /** Connects to `redis://user:password@host:port/database`, or `rediss://` for TLS. */
  static async open(address: string, { signal, login, tls, timeoutMs }: Opening): Promise<RedisConnection> {
    const { url, database, words } = readRedisAddress(address);
    const isSecure = url.protocol === 'rediss:' || tls !== undefined;
    const connection = new RedisConnection(url, database, isSecure ? (tls ?? {}) : undefined);
    signal.addEventListener('abort', () => connection[Symbol.dispose](), { once: true });
    const silence = `no answer within ${timeoutMs} ms${isSecure ? ': does the server use TLS?' : ''}`;
    const timer = setTimeout(() => connection.#close(silence), timeoutMs);
    try {
      await connection.#begin(words, login);
      connection.#closeAtSilence(Math.max(timeoutMs, SILENT_MS));
      return connection;
    } catch (error) {
      // An open socket would keep the process alive.
      connection[Symbol.dispose]();
      if (url.username === '' || words.length > 0 || !hasCode(error, 'NOAUTH')) throw error;
      // redis-cli reads `redis://word@host` as a password, but most other clients read it as a user name.
      throw new Error(`${(error as Error).message} Put a colon before the password: redis://:password@host`);
    } finally {
      clearTimeout(timer);
    }
  }

  #closeAtSilence(ms: number): void {
    this.#silence = setTimeout(() => {
      if (this.#pending > 0) this.#close(`no answer within ${ms} ms: pass a longer --timeout`);
    }, ms).unref();
  }

  async #begin(words: readonly string[], login: Login | undefined): Promise<void> {
    await this.#client.connect().catch((error: unknown) => Promise.reject(this.#named(error)));
    if (login !== undefined) await this.ask('AUTH', login.user, login.password);
    else if (words.length > 0) await this.ask('AUTH', ...words);
    if (this.database !== '0') await this.ask('SELECT', this.database);
    // A read-only user may not be allowed to PING. A node that is still loading is retried on the first write.
    else
      await this.ask('PING').catch((error: Error) =>
        hasCode(error, 'NOPERM') || hasCode(error, 'LOADING') ? undefined : Promise.reject(error),
      );
  }

  /** Sends a command. Rejects with `RedisReplyError` if the server replies with an error. */
  async ask(...command: readonly Argument[]): Promise<RedisReply> {
    if (this.#pending++ === 0) this.#silence?.refresh();
    try {
      const words = command.map((word) => (typeof word === 'number' ? String(word) : word));
      return (await this.#client.sendCommand(words)) as RedisReply;
    } catch (error) {
      throw this.#named(error);
    } finally {
      this.#pending--;
      this.#silence?.refresh();
    }
  }

  [Symbol.dispose](): void {
    this.#close('the connection was closed');
  }

  #close(reason: string): void {
    this.#failure ??= reason;
    clearTimeout(this.#silence);
    this.#closing.abort();
  }

  #named(error: unknown): Error {
    if (error instanceof ErrorReply) return new RedisReplyError(this.#name, error.message);
    return new Error(`${this.#name}: ${this.#failure ?? reasonOf(error)}`);
  }
}
