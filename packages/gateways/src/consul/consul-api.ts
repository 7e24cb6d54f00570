/** Consul's HTTP API without the HTTP server: authentication, routing and errors. It runs in simulation as it is. */
import { type Audit, type Core, CoreError, isAuthError } from '@quorate/cluster/core';
import type { Metric } from '@quorate/env';
import type { ProbePolicy } from '../discovery/checks/probe-policy.ts';
import { NodeDrain } from '../discovery/node-drain.ts';
import type { DiscoveryEnv, RegistryView } from '../discovery/registry-view.ts';
import { authenticate } from './access.ts';
import { agentRoutes } from './api/agent.ts';
import { catalogRoutes } from './api/catalog.ts';
import { kvRoutes } from './api/kv.ts';
import { registrationRoutes } from './api/registration.ts';
import type { Routes } from './api/route.ts';
import { sessionRoutes } from './api/session.ts';
import { ApiError, type ApiRequest, type ApiResponse, type Gateway, text } from './exchange.ts';
import { badRequest } from './input/fields.ts';
import { RangeQueries } from './queries/range-queries.ts';
import { RegistryQueries } from './queries/registry-queries.ts';
import { Waiters } from './queries/waiters.ts';
import { SessionReaper } from './sessions/session-reaper.ts';

/** The options of the Consul gateway that do not concern its port. */
export interface ConsulApiOptions {
  readonly registry: RegistryView;
  /** Registrations whose checks it would not allow are refused. */
  readonly policy: ProbePolicy;
  /** The name of the only datacenter. Default: `dc1`. */
  readonly datacenter?: string | undefined;
  /** Receives changes made by clients, and requests denied by authentication or permissions. */
  readonly audit?: Audit | undefined;
  /** The maximum number of blocking queries that wait at the same time. Default: 10,000. */
  readonly waitersMax?: number | undefined;
}

const ROOT = '/v1/';
/** Ignoring one of these would return the wrong instances. */
const UNSUPPORTED_PARAMETERS = ['filter', 'ns', 'partition', 'peer'];

export class ConsulApi implements Disposable {
  readonly #gateway: Gateway;
  readonly #waiters: Waiters;
  readonly #queries: RegistryQueries;
  readonly #reaper: SessionReaper;
  readonly #nodeDrain: NodeDrain;
  readonly #routes: ReadonlyMap<string, Routes[string]>;
  readonly #counts = new Map<number, number>();

  constructor(env: DiscoveryEnv, core: Core, options: ConsulApiOptions) {
    const { registry, policy, datacenter = 'dc1', audit, waitersMax = 10_000 } = options;
    const gateway = { env, core, registry, policy, datacenter, audit };
    this.#gateway = gateway;
    this.#waiters = new Waiters(env, waitersMax);
    this.#queries = new RegistryQueries(gateway, this.#waiters);
    this.#reaper = new SessionReaper(gateway);
    this.#nodeDrain = new NodeDrain(env, core, registry);
    const ranges = new RangeQueries(gateway, this.#waiters);
    const groups = [
      ...[agentRoutes(gateway), registrationRoutes(gateway), catalogRoutes(gateway, this.#queries)],
      ...[kvRoutes(gateway, ranges), sessionRoutes(gateway, ranges, this.#reaper)],
    ];
    this.#routes = new Map(groups.flatMap(Object.entries));
  }

  get metrics(): Metric[] {
    const responses = Array.from(this.#counts, ([code, value]) => ({ labels: { code: String(code) }, value }));
    return [
      {
        name: 'quorate_consul_responses_total',
        help: "Responses of Consul's HTTP API, by status code.",
        type: 'counter',
        samples: responses,
      },
      {
        name: 'quorate_consul_blocking_queries',
        help: 'Blocking queries that are waiting.',
        type: 'gauge',
        samples: [{ value: this.#waiters.size }],
      },
      {
        name: 'quorate_consul_sessions',
        help: 'Consul sessions in the cluster.',
        type: 'gauge',
        samples: [{ value: this.#reaper.sessions }],
      },
      {
        name: 'quorate_consul_held_locks',
        help: 'Keys that a Consul session has acquired.',
        type: 'gauge',
        samples: [{ value: this.#reaper.heldLocks }],
      },
      {
        name: 'quorate_consul_serialisations_total',
        help: 'Catalog and health responses that were built instead of taken from the cache.',
        type: 'counter',
        samples: [{ value: this.#queries.serialisations }],
      },
    ];
  }

  /** Never rejects. */
  async handle(request: ApiRequest): Promise<ApiResponse> {
    let user: string | undefined;
    let response: ApiResponse;
    try {
      const caller = await authenticate(this.#gateway, request);
      user = caller.user;
      this.#checkParameters(request.query);
      const { route, name } = this.#find(request.path);
      const handler = route[request.method as 'GET'];
      response = handler === undefined ? notAllowed(request, route) : await handler({ request, name, ...caller });
    } catch (error) {
      response = this.#failure(error, request, user);
    }
    this.#counts.set(response.status, (this.#counts.get(response.status) ?? 0) + 1);
    return response;
  }

  /** Answers the waiting queries with their current data. */
  [Symbol.dispose](): void {
    this.#waiters.releaseAll();
    for (const part of [this.#queries, this.#reaper, this.#nodeDrain]) part[Symbol.dispose]();
  }

  #checkParameters(query: URLSearchParams): void {
    const unsupported = UNSUPPORTED_PARAMETERS.find((name) => !['', 'default'].includes(query.get(name) ?? ''));
    if (unsupported !== undefined) throw badRequest(`?${unsupported} is not supported by Quorate`);
    const { datacenter } = this.#gateway;
    if ((query.get('dc') || datacenter).toLowerCase() !== datacenter) throw new ApiError(500, 'No path to datacenter');
  }

  /** Finds the route with this path, or else the longest one that is a prefix of it. */
  #find(fullPath: string): { readonly route: Routes[string]; readonly name: string } {
    if (!fullPath.startsWith(ROOT))
      throw new ApiError(404, `this port serves Consul's HTTP API: try ${ROOT}catalog/services`);
    const path = fullPath.slice(ROOT.length);
    const segments = path.split('/', 3);
    for (const prefix of [path, ...[3, 2, 1].map((count) => `${segments.slice(0, count).join('/')}/`)]) {
      const route = path.startsWith(prefix) ? this.#routes.get(prefix) : undefined;
      if (route === undefined) continue;
      if (path === prefix && path.endsWith('/') && path !== 'kv/') throw badRequest(`Missing name after ${fullPath}`);
      return { route, name: path.slice(prefix.length) };
    }
    throw new ApiError(
      501,
      `${fullPath} is not supported by Quorate, which serves Consul's agent, catalog, health, status, kv and session endpoints in part`,
    );
  }

  #failure(error: unknown, { from, path }: ApiRequest, user: string | undefined): ApiResponse {
    if (error instanceof ApiError) return text(error.status, error.message);
    if (!(error instanceof CoreError)) {
      this.#gateway.env.log.error('consul: a request failed', { path, error: String(Object(error).stack ?? error) });
      return text(500, "internal error: see the node's log");
    }
    if (isAuthError(error)) {
      // `authenticate` audits failed logins itself.
      if (user !== undefined)
        this.#gateway.audit?.({ protocol: 'consul', address: from, user, command: path, error: error.message });
      return text(403, `Permission denied: ${error.message}`);
    }
    if (error.code === 'too-many-requests') return text(429, error.message);
    if (error.code === 'request-too-large') return text(413, error.message);
    if (error.outcome === 'unknown') return text(500, `the change may or may not have been applied: ${error.message}`);
    return text(500, error.code === 'no-leader' ? `No cluster leader: ${error.message}` : error.message);
  }
}

function notAllowed({ method }: ApiRequest, route: Routes[string]): ApiResponse {
  return { ...text(405, `method ${method} not allowed`), headers: { allow: Object.keys(route).join(',') } };
}
