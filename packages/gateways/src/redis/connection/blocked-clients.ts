/** Clients that wait until there is something in a list or a sorted set, the one that has waited longest first. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Keyspace } from '../data/keyspace.ts';
import { ErrorReply, type Reply } from '../resp/reply.ts';

/** Takes what there is, from any of its keys or from one of these; undefined when there is nothing. */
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

  /** Those who wait for it try again. */
  markReady(key: string): void {
    if (!this.#byKey.has(key)) return;
    // Not within the change.
    if (this.#readyKeys.size === 0) this.#env.tasks.defer(() => this.serve());
    this.#readyKeys.add(key);
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  get size(): number {
    return new Set([...this.#byKey.values()].flatMap((blocked) => [...blocked])).size;
  }

  /** What `attempt` has taken; `timeoutReply` after the time, of which 0 is without end, and when the wait is ended before. */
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

  /** After each command: else the next one of a pipeline would take what somebody waits for. */
  serve(): void {
    if (this.#readyKeys.size > 0) this.#keyspace.atOneTime(() => this.#serveAll());
  }

  #serveAll(): void {
    // What one of them moves, another may wait for.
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

/** What is of another type there now is no longer waited for. */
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
