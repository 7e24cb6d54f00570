/** Clients that are blocked until a list or sorted set has an element. They are served in arrival order. */

import type { Env } from '@quorate/env';
import { after, nextTurn, sleep } from '@quorate/env/async';
import { OWNERSHIP_BACKOFF_MS, type PopOwnership } from '../cluster/pop-ownership.ts';
import type { Keyspace } from '../data/keyspace.ts';
import { ErrorReply, type Reply } from '../resp/reply.ts';
import { WRITES_PER_SLICE } from '../work/steps.ts';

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
  readonly #ownership: PopOwnership;
  readonly #byKey: Map<string, Set<BlockedClient>> = new Map();
  readonly #subscription: Disposable;
  readonly #readyKeys: Set<string> = new Set();
  /** Whether serving has been put off until ownership is acquired, or until the next turn. */
  #isSuspended = false;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, keyspace: Keyspace, ownership: PopOwnership) {
    this.#ownership = ownership;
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
    const { promise, resolve } = Promise.withResolvers<Reply>();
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
    for (const key of keys) this.#byKey.getOrInsertComputed(key, () => new Set()).add(client);
    if (timeoutMs > 0) timer = after(this.#env, timeoutMs, () => client.end(timeoutReply));
    return { reply: promise, end: (reply = timeoutReply) => client.end(reply) };
  }

  /** Call this after each command, so that the next command of a pipeline cannot overtake a blocked client. */
  serve(): void {
    if (this.#readyKeys.size > 0 && !this.#isSuspended) this.#keyspace.atOneTime(() => this.#serveAll());
  }

  #serveAll(): void {
    let served = 0;
    // A served `BLMOVE` can add a key to the set, and this loop then visits it.
    for (const key of this.#readyKeys) {
      this.#readyKeys.delete(key);
      for (const client of this.#byKey.get(key) ?? []) {
        if (!this.#keyspace.has(key)) break;
        if (!this.#ownership.isHeld) return this.#suspend(key, this.#acquireOwnership());
        if (served === WRITES_PER_SLICE) return this.#suspend(key, nextTurn(this.#env));
        const result = tryServe(client, key);
        if (result === undefined) continue;
        client.end(result);
        served += 1;
      }
    }
  }

  /** Without a majority, clients stay blocked until it is back or their timeout passes. */
  #acquireOwnership(): Promise<void> {
    return this.#ownership.isUnavailable ? sleep(this.#env, OWNERSHIP_BACKOFF_MS) : this.#ownership.acquire();
  }

  #suspend(key: string, until: Promise<void>): void {
    this.#readyKeys.add(key);
    this.#isSuspended = true;
    void until.then(() => {
      this.#isSuspended = false;
      this.serve();
    });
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
