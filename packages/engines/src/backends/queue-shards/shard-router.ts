/**
 * Routes each queue call: to the queue's shards if it has any, and otherwise directly to the store. A process that has
 * not declared a queue's shards, such as the CLI, learns of them when the store rejects its first call. Queues without
 * shards therefore need no extra request.
 */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import { Precondition } from '../../runtime/async/precondition.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { type Send, viewOf, wrapRequests } from '../../runtime/intercept.ts';
import { shardsNumberOf } from './adding.ts';
import { ShardSet } from './shard-set.ts';
import { type ShardStore, shardNamed } from './shard-store.ts';
import { type ShardedQueue, shardedQueue } from './sharded-queue.ts';

interface Route {
  readonly shards: ShardSet;
  readonly port: ShardedQueue;
  /** Stores the number of shards, or checks it against the stored number, before the first request. */
  readonly isFixed: Precondition;
}

export class ShardRouter {
  /** The `QueueStore` for callers to use. It takes ordinary queue names, and routes calls to shards where necessary. */
  readonly queues: QueueStore;
  readonly #env: EngineEnv;
  readonly #store: ShardStore;
  /** The routes by queue name. Only queues with shards have an entry. */
  readonly #routes = new Map<string, Route>();

  constructor(env: EngineEnv, store: ShardStore) {
    this.#env = env;
    this.#store = store;
    const own: Partial<QueueStore> = {
      names: async () => [...new Set((await store.queues.names()).map((name) => shardNamed(name)?.queue ?? name))],
      declareShards: (queue, count) => void this.#routeOf(queue, count),
      routeOf: (queue, job) => {
        const route = this.#routes.get(queue);
        return route === undefined ? 0 : shardsNumberOf(route.shards, job);
      },
      claimWaiter: (queue, listener) => {
        const waiter = this.#routes.has(queue) ? undefined : store.queues.claimWaiter?.(queue, listener);
        // A queue with shards has no waiting claims, because one claim cannot wait on several servers. `#routes` is
        // checked again for each claim, because this process may learn of the shards only after it has created the
        // waiter.
        return waiter && { claim: (...terms) => (this.#routes.has(queue) ? undefined : waiter.claim(...terms)) };
      },
    };
    const routed = wrapRequests(store.queues, (method, send) => this.#routed(method as keyof ShardedQueue, send));
    this.queues = viewOf(routed, (name) => own[name as keyof QueueStore] ?? routed[name as keyof QueueStore]);
  }

  /** Answers queries for due work. For a queue with shards, it asks each shard and returns the earliest time. */
  async due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    const parts = queries.map((query) => {
      const route = query.kind === 'queue' || query.kind === 'retention' ? this.#routes.get(query.name) : undefined;
      return route?.shards.names.map((name) => ({ ...query, name })) ?? [query];
    });
    const answers = await this.#store.due(parts.flat());
    let end = 0;
    return parts.map(({ length }) => {
      end += length;
      if (length === 1) return answers[end - 1];
      // The combined answer omits `isNotified`, so that the caller does not rely on wake-ups and poll less often. A
      // shard's wake-ups might be published only on that shard's server, where this process may not be subscribed.
      return { dueInMs: Math.min(...answers.slice(end - length, end).map((answer) => answer?.dueInMs ?? 0)) };
    });
  }

  #routed(method: keyof ShardedQueue, send: Send): Send {
    const toShards = ({ port, isFixed, shards }: Route, parameters: readonly unknown[]): Promise<unknown> => {
      const result = isFixed.before(port[method] as Send)(...parameters);
      if (method !== 'maintain') return result;
      // After each `maintain`, `#fix` stores the queue's number of shards again. A failover can lose that number while
      // the shards survive on other servers.
      return result.then((hasMore) => this.#fix(shards).then(() => hasMore));
    };
    return (queue, ...parameters) => {
      const route = this.#routes.get(queue as string);
      if (route !== undefined) return toShards(route, parameters);
      return send(queue, ...parameters).catch((error: unknown) => {
        const count = this.#store.countIn(error);
        if (count === undefined) throw error;
        return toShards(this.#routes.get(queue as string) ?? this.#routeOf(queue as string, count, true), parameters);
      });
    };
  }

  /**
   * Returns the route of a queue with `count` shards, and creates it if necessary.
   *
   * @param isStored True if the store has reported `count`. It is then not checked with `fixCount`, which a client with
   * read-only access could not call.
   */
  #routeOf(queue: string, count: number, isStored: boolean = false): Route {
    const known = this.#routes.get(queue);
    if (known?.shards.names.length === count) return known;
    if (known !== undefined) throw mismatch(queue, known.shards.names.length, count);
    const shards = new ShardSet(this.#env, this.#store, queue, count);
    const isFixed = new Precondition(async () => {
      if (!isStored) await this.#fix(shards);
      for (const name of shards.names) this.#store.listen(name);
    });
    const route = { shards, port: shardedQueue(shards), isFixed };
    this.#routes.set(queue, route);
    return route;
  }

  async #fix({ queue, names }: ShardSet): Promise<void> {
    const stored = await this.#store.fixCount(queue, names.length);
    if (stored !== names.length) throw mismatch(queue, stored, names.length);
  }
}

function mismatch(queue: string, stored: number, declared: number): EngineError {
  const advice =
    stored === 1
      ? `is in use without shards, so it cannot have ${declared}: use another name, or empty it with deleteAll() first`
      : `has ${stored} shards, not ${declared}: set shards to ${stored}, or use another name`;
  return new EngineError('mismatch', `queue ${queue} ${advice}`);
}
