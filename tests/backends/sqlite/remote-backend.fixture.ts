/** Runs a backend's requests in another process, so that the conformance cases depend on the file's locks. */
import { EventEmitter, on } from 'node:events';
import { type Backend, EngineError } from '@quorate/engines';
import { UsedIdsError } from '@quorate/engines/internal';
import type { SqliteDatabase } from '@quorate/engines/sqlite';
import { Driver, startProcess } from './database.fixture.ts';

const PORTS = ['leases', 'records', 'logs', 'meters', 'actors', 'outboxes', 'queues', 'streams'] as const;
const STREAMS = ['released', 'watch', 'wakeups', 'endings', 'outputs'];

const PROGRAM = `
  const [backends, streams] = [new Map(), new Map()];
  process.on('message', async ({ id, file, port, method, args, isStream }) => {
    if (port === undefined) return streams.get(id)?.abort();
    if (!backends.has(file)) backends.set(file, sqlite(file).backend);
    const call = (...given) => backends.get(file)[port][method](...given);
    try {
      if (!isStream) return process.send({ id, value: await call(...args), isLast: true });
      streams.set(id, new AbortController());
      for await (const value of call(args[0], streams.get(id).signal)) process.send({ id, value });
      process.send({ id, isLast: true });
    } catch (error) {
      process.send({ id, error: { ...error, message: error.message } });
    }
  });
  process.send({ id: 'ready' });`;

interface Reply {
  readonly id: number;
  readonly value?: unknown;
  readonly isLast?: true;
  readonly error?: EngineError;
}

const revived = ({ code, message, reason, outcome, used }: EngineError & Partial<UsedIdsError>): EngineError =>
  used === undefined ? new EngineError(code, message, { reason, outcome }) : new UsedIdsError(used);

export class RemoteProcess {
  readonly #replies = new EventEmitter();
  readonly #child = startProcess(PROGRAM, '').on('message', (reply: Reply) => this.#replies.emit(`${reply.id}`, reply));
  readonly ready: Promise<unknown> = new Promise((resolve) => this.#replies.once('ready', resolve));
  #ids = 0;

  /** Returns `local` with its stores in the other process. Calls that join a transaction stay with its connection. */
  backendOf(local: Backend<SqliteDatabase>, file: string): Backend<SqliteDatabase> {
    const remote = (port: (typeof PORTS)[number]): object =>
      new Proxy(local[port]!, {
        get: (store, method: string) => {
          const member = Reflect.get(store, method);
          if (typeof member !== 'function') return member;
          return (...args: unknown[]) => {
            if (args.some((each) => each instanceof Driver)) return member.apply(store, args);
            if (STREAMS.includes(method))
              return this.#stream({ file, port, method, args: [args[0]] }, args[1] as AbortSignal);
            return this.#call({ file, port, method, args: args.map((each) => plain(each)) });
          };
        },
      });
    return {
      ...local,
      ...Object.fromEntries(PORTS.map((port) => [port, remote(port)])),
      kv: (context) => local.kv!(context),
      now: () => local.now!(),
    };
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  #call(request: object): Promise<unknown> {
    const id = ++this.#ids;
    return new Promise((resolve, reject) => {
      this.#child.send({ id, ...request }, (error) => error && reject(error));
      this.#replies.once(`${id}`, ({ value, error }: Reply) => (error ? reject(revived(error)) : resolve(value)));
    });
  }

  async *#stream(request: object, signal: AbortSignal): AsyncGenerator<unknown, void> {
    const id = ++this.#ids;
    try {
      this.#child.send({ id, ...request, isStream: true }, () => {});
      for await (const [{ value, error, isLast }] of on(this.#replies, `${id}`, { signal })) {
        if (error !== undefined) throw revived(error);
        if (isLast) return;
        yield value;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      if (this.#child.connected) this.#child.send({ id }, () => {});
    }
  }
}

/** Leaves out callbacks, and reduces a lock's handle to its fence. */
function plain(argument: unknown): unknown {
  if (typeof argument === 'function') return undefined;
  const { name, token } = Object(argument);
  return token === undefined ? argument : { name, token };
}
