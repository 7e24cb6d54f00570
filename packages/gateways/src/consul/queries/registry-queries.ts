/** Answers reads of the registry: consistency modes, blocking, and one serialisation per change for all callers. */
import type { Topic } from '../../discovery/instance-table.ts';
import { serviceKeys } from '../../discovery/keys.ts';
import { expectReadable, readableServices } from '../access.ts';
import { ApiError, type ApiResponse, type Call, type Gateway, json } from '../exchange.ts';
import { parseReadOptions, type ReadOptions } from '../input/read-options.ts';
import { TopicWatchers } from './topic-watchers.ts';
import type { Waiters } from './waiters.ts';

export type RegistryQuery = {
  /** The parameters that affect the result, besides the path. */
  readonly variant?: unknown;
} & (
  | { readonly service: string; render(): unknown }
  /** A query across services leaves out those that the caller may not read. */
  | { readonly topic: 'any' | 'services'; render(mayRead: (service: string) => boolean): unknown }
);

/** The cache is emptied when its keys and bodies exceed this size. */
const CACHE_BYTES_MAX = 64 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 512;

export class RegistryQueries implements Disposable {
  /** The number of response bodies that were built, for metrics. */
  serialisations = 0;
  readonly #gateway: Gateway;
  readonly #waiters: Waiters;
  readonly #watchers: TopicWatchers;
  readonly #cache = new Map<string, ApiResponse>();
  #cacheBytes = 0;

  constructor(gateway: Gateway, waiters: Waiters) {
    this.#gateway = gateway;
    this.#waiters = waiters;
    this.#watchers = new TopicWatchers(gateway.env, gateway.registry);
  }

  async answer(call: Call, query: RegistryQuery): Promise<ApiResponse> {
    const options = parseReadOptions(call.request.query);
    const topic: Topic = 'service' in query ? `service/${query.service}` : query.topic;
    const index = await this.#catchUp(topic, options);
    if (options.index > 0 && !this.#watchers.isDue(topic, index)) {
      if ('service' in query) expectReadable(call.core, serviceKeys(query.service));
      await this.#waiters.wait(call.request, options.waitMs, (wake) => this.#watchers.watch(topic, index, wake));
    }
    return this.#respond(call, query, this.#gateway.registry.table.indexOf(topic));
  }

  [Symbol.dispose](): void {
    this.#watchers[Symbol.dispose]();
  }

  /** Brings the registry as far up to date as the request needs. Returns the index that the topic must exceed. */
  async #catchUp(topic: Topic, { index, isStale }: ReadOptions): Promise<number> {
    const { registry, core } = this.#gateway;
    if (isStale && !registry.isLoaded)
      throw new ApiError(500, 'No cluster leader: this node has not loaded the service registry yet');
    // A client that has seen a later index would otherwise go back in time.
    if (isStale && (index === 0 || index <= core.status.revision)) return index;
    const revision = await registry.sync();
    // An index that the cluster has not reached stems from before a restore. Any change then ends the wait.
    return index > revision ? Math.min(index, registry.table.indexOf(topic)) : index;
  }

  /** Permissions are checked last, because they may have been revoked during the wait. */
  #respond(call: Call, query: RegistryQuery, index: number): ApiResponse {
    const { path } = call.request;
    if ('service' in query) {
      const { users } = this.#gateway.core;
      if (users?.enabled === true) expectReadable(call.core, serviceKeys(query.service));
      return this.#cached(JSON.stringify([path, query.variant]), index, query.render);
    }
    const { members, users } = this.#gateway.core;
    const mayRead = readableServices(call.core);
    const key = JSON.stringify([path, query.variant, call.user, users?.authRevision, members]);
    return this.#cached(key, index, () => query.render(mayRead));
  }

  #cached(key: string, index: number, render: () => unknown): ApiResponse {
    const known = this.#cache.get(key);
    if (known?.index === index) return known;
    const response = { ...json(render()), index };
    this.serialisations += 1;
    this.#cacheBytes += response.body.length - (known?.body.length ?? -(key.length + ENTRY_OVERHEAD_BYTES));
    if (this.#cacheBytes > CACHE_BYTES_MAX) {
      this.#cache.clear();
      this.#cacheBytes = response.body.length + key.length + ENTRY_OVERHEAD_BYTES;
    }
    this.#cache.set(key, response);
    return response;
  }
}
