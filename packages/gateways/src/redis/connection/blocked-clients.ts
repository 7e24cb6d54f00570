/** Clients that are blocked until a list or sorted set has an element. They are served in arrival order. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Keyspace } from '../data/keyspace.ts';
import { ErrorReply, type Reply } from '../resp/reply.ts';

/** Pops from one of the command's keys, or from one of `among`. Returns undefined if there is nothing to pop. */
export type Attempt = (among?: readonly string[]) => Promise<Reply> | undefined;

interface BlockedClient {
  readonly keys: readonly string[];
  readonly attempt: Attempt;
  end(reply: Reply | Promise<Reply>): void;
}

export class BlockedClients implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  readonly #keyspace: Keyspace;
  readonly #byKey: Map<string, Set<BlockedClient>> = new Map();
  readonly #subscription: Disposable;
  #readyKeys: Set<string> = new Set();

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, keyspace: Keyspace) {
    this.#env = env;
    this.#keyspace = keyspace;
    this.#subscription = keyspace.onChange((key) => this.markReady(key));
  }

  /** Schedules a retry for the clients that are blocked on `key`. */
  markReady(key: string): void {
    if (!this.#byKey.has(key)) return;
    // Deferred, because a change listener must not write.
    if (this.#readyKeys.size === 0) this.#env.tasks.defer(() => this.serve());
    this.#readyKeys.add(key);
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  get size(): number {
    return new Set([...this.#byKey.values()].flatMap((blocked) => [...blocked])).size;
  }

  /**
   * Blocks until `attempt` succeeds. The reply is `timeoutReply` after `timeoutMs` (0 means never), or if `end` is
   * called without one.
   */
  wait(
    keys: readonly string[],
    attempt: Attempt,
    timeoutMs: number,
    timeoutReply: Reply,
  ): { readonly reply: Promise<Reply>; end(reply?: Reply | ErrorReply): void } {
    const { promise, resolve } = withResolvers();
    let timer: Disposable | undefined;
    const client: BlockedClient = {
      keys,
      attempt,
      end: (reply) => {
        timer?.[Symbol.dispose]();
        this.#remove(client);
        resolve(reply);
      },
    };
    for (const key of keys) {
      const blocked = this.#byKey.get(key) ?? new Set();
      this.#byKey.set(key, blocked);
      blocked.add(client);
    }
    const { clock, timers } = this.#env;
    if (timeoutMs > 0) timer = timers.at(Instant.add(clock.monotonic(), timeoutMs), () => client.end(timeoutReply));
    return { reply: promise, end: (reply = timeoutReply) => client.end(reply) };
  }

  /** Call this after each command, so that the next command of a pipeline cannot overtake a blocked client. */
  serve(): void {
    if (this.#readyKeys.size > 0) this.#keyspace.atOneTime(() => this.#serveAll());
  }

  #serveAll(): void {
    // A served `BLMOVE` can make another key ready.
    while (this.#readyKeys.size > 0) {
      const keys = this.#readyKeys;
      this.#readyKeys = new Set();
      for (const key of keys)
        for (const client of [...(this.#byKey.get(key) ?? [])]) {
          const result = tryServe(client, key);
          if (result !== undefined) client.end(result);
        }
    }
  }

  #remove(client: BlockedClient): void {
    for (const key of client.keys) {
      const blocked = this.#byKey.get(key);
      blocked?.delete(client);
      if (blocked?.size === 0) this.#byKey.delete(key);
    }
  }
}

/** A key that now has the wrong type leaves the client blocked. */
function tryServe({ attempt }: BlockedClient, key: string): Reply | Promise<Reply> | undefined {
  try {
    return attempt([key]);
  } catch (error) {
    if (error instanceof ErrorReply) return undefined;
    throw error;
  }
}

function withResolvers(): { promise: Promise<Reply>; resolve: (reply: Reply | Promise<Reply>) => void } {
  let resolve: (reply: Reply | Promise<Reply>) => void = () => {};
  const promise = new Promise<Reply>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
