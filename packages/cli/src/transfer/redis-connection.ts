import { connect, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls';
import { readRedisAddress } from './redis-address.ts';
import { RedisReplies, type RedisReply } from './redis-replies.ts';

export type Argument = string | number | Buffer;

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

interface Waiter {
  resolve(reply: RedisReply): void;
  reject(reason: Error): void;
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

/** A minimal Redis client. Commands issued in the same tick are pipelined. */
export class RedisConnection implements Disposable {
  readonly database: string;
  readonly #name: string;
  readonly #socket: Socket;
  readonly #waiters: Waiter[] = [];
  #pieces: Buffer[] = [];
  #failure: Error | undefined;

  private constructor(name: string, database: string, socket: Socket) {
    this.database = database;
    this.#name = name;
    this.#socket = socket;
    const replies = new RedisReplies();
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const reply of replies.push(chunk)) {
          const waiter = this.#waiters.shift();
          if (reply instanceof Error) waiter?.reject(new RedisReplyError(name, reply.message));
          else waiter?.resolve(reply);
        }
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('error', (error) => this.#fail(error.message));
    socket.on('close', () => this.#fail('the connection was closed'));
  }

  /** Connects to `redis://user:password@host:port/database`, or `rediss://` for TLS. */
  static async open(address: string, { signal, login, tls, timeoutMs }: Opening): Promise<RedisConnection> {
    const { url, database, words } = readRedisAddress(address);
    const { hostname, port } = url;
    const at = { host: hostname.replace(/^\[(.*)\]$/, '$1') || '127.0.0.1', port: Number(port || 6379) };
    const isSecure = url.protocol === 'rediss:' || tls !== undefined;
    const named = isIP(at.host) === 0 ? { servername: at.host } : {};
    const socket = isSecure ? connectSecurely({ ...at, ...named, ...tls }) : connect(at);
    const connection = new RedisConnection(`${url.protocol}//${url.host}`, database, socket);
    signal.addEventListener('abort', () => socket.destroy(), { once: true });
    const silence = `no answer within ${timeoutMs} ms${isSecure ? ': does the server use TLS?' : ''}`;
    const timer = setTimeout(() => socket.destroy(new Error(silence)), timeoutMs);
    try {
      await connection.#begin(words, login);
      connection.#endAtSilence(Math.max(timeoutMs, SILENT_MS));
      return connection;
    } catch (error) {
      // An open socket would keep the process alive.
      socket.destroy();
      if (url.username === '' || words.length > 0 || !hasCode(error, 'NOAUTH')) throw error;
      // redis-cli reads `redis://word@host` as a password, but most other clients, and this one, read it as a user
      // name.
      throw new Error(`${(error as Error).message} Put a colon before the password: redis://:password@host`);
    } finally {
      clearTimeout(timer);
    }
  }

  #endAtSilence(ms: number): void {
    this.#socket.setTimeout(ms).on('timeout', () => {
      if (this.#waiters.length > 0)
        this.#socket.destroy(new Error(`no answer within ${ms} ms: pass a longer --timeout`));
    });
  }

  async #begin(words: readonly string[], login: Login | undefined): Promise<void> {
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
  ask(...command: readonly Argument[]): Promise<RedisReply> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#pieces.length === 0) queueMicrotask(() => this.#flush());
    this.#pieces.push(Buffer.from(`*${command.length}\r\n`));
    for (const argument of command) {
      const bytes = typeof argument === 'object' ? argument : Buffer.from(String(argument));
      this.#pieces.push(Buffer.from(`$${bytes.length}\r\n`), bytes, END);
    }
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #flush(): void {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#socket.write(Buffer.concat(pieces));
  }

  #fail(reason: string): void {
    this.#failure ??= new Error(`${this.#name}: ${reason}`);
    for (const waiter of this.#waiters.splice(0)) waiter.reject(this.#failure);
  }
}

const END = Buffer.from('\r\n');
