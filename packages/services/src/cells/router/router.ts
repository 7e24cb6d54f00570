import type { IncomingMessage } from 'node:http';
import { EngineError } from '@quorate/engines';
import {
  attach,
  boundary,
  checkAbove,
  checkCalls,
  checkFrom,
  checkKnown,
  invalid,
  type Names,
  randomId,
  type StopOptions,
  shown,
  stopOnAbort,
} from '@quorate/engines/internal';
import { ANY, rejects, throws } from '@quorate/patterns/base';
import { Dialer } from '../../client/dialer.ts';
import { checkTls, type ServiceTlsOptions } from '../../options.ts';
import { listenHttp } from '../../proxy/listener.ts';
import {
  LISTENER_OPTIONS,
  type ListenerOptions,
  listenerSettings,
  type RunningProxy,
} from '../../proxy/proxy-options.ts';
import { DEFAULT_SET } from '../control/layout.ts';
import { type AnyCoordinator, LayoutStore } from '../control/layout-store.ts';
import { checkTenant, type TenantSource, tenantFinder } from '../tenant.ts';
import { CellRoutes } from './cell-routes.ts';
import { Dispatcher } from './dispatcher.ts';
import { Forwarder, type ForwarderParts } from './forwarder.ts';
import { tableFile } from './table-file.ts';
import { TableSource } from './table-source.ts';

/** Options of {@link cellRouter}. Durations are in milliseconds. */
export interface CellRouterOptions extends StopOptions {
  /** Where to find a request's tenant. */
  readonly tenant: TenantSource<IncomingMessage>;
  /** The name of the set of cells. Default `default`. */
  readonly name?: string | undefined;
  /** The file in which the routing table is saved. Without it, the router cannot start during an outage. */
  readonly tableFile?: string | undefined;
  /** The interval at which the control plane is polled. A refusal from a cell triggers a poll sooner. Default 1,000. */
  readonly pollMs?: number | undefined;
  /** How long a request is held while its tenant moves. Default 20,000. */
  readonly holdMaxMs?: number | undefined;
  /** The number of requests that can be held at a time. Default 5,000. */
  readonly heldMax?: number | undefined;
  /** The total size of their bodies. Default 64 MiB. */
  readonly heldMaxBytes?: number | undefined;
  /**
   * Enables mutual TLS towards the cells. A cell must present the certificate of its `service`, or of its own name if
   * it has `addresses`. Default: plain text.
   */
  readonly tls?: ServiceTlsOptions | undefined;
}

const OPTIONS: Names<CellRouterOptions> = {
  ...{ tenant: true, name: true, tableFile: true, pollMs: true },
  ...{ holdMaxMs: true, heldMax: true, heldMaxBytes: true, tls: true, signal: true },
};
const MIB = 1024 * 1024;

/** Forwards each request to the cell of its tenant. Create it with {@link cellRouter}. */
export class TenantRouter implements AsyncDisposable {
  static {
    checkCalls(
      TenantRouter,
      boundary<TenantRouter>('router', {
        locate: throws(ANY),
        listen: rejects(LISTENER_OPTIONS),
        metrics: throws(),
        close: rejects(),
      }),
    );
  }

  readonly #shared: AnyCoordinator;
  readonly #parts: ForwarderParts;
  readonly #forwarder: Forwarder;
  readonly #listeners = new Set<Promise<RunningProxy>>();
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(shared: AnyCoordinator, parts: ForwarderParts) {
    this.#shared = shared;
    this.#parts = parts;
    this.#forwarder = new Forwarder(parts);
    parts.source.onChange = () => {
      parts.routes.keepOnly(parts.source.routing.cells);
      this.#forwarder.closeMoved();
    };
  }

  /** Returns the name of a tenant's cell, from the table in memory. */
  locate(tenant: string): string {
    return this.#parts.source.routing.kernel.table.homeOf(checkTenant(tenant)).cell;
  }

  /** Starts a server for HTTP/1.1 and WebSocket. Here `replayLimitBytes` defaults to 1 MiB. */
  async listen(options: ListenerOptions): Promise<RunningProxy> {
    if (this.#closing !== undefined) throw new EngineError('closed', 'the router has been closed');
    const settings = listenerSettings({ ...options, replayLimitBytes: options?.replayLimitBytes ?? MIB });
    const forget = (): void => void this.#listeners.delete(listener);
    const listener: Promise<RunningProxy> = listenHttp(
      this.#shared.context,
      settings,
      {
        dialer: this.#parts.dialer,
        handle: (exchange) => this.#forwarder.forward(exchange, settings.replayLimitBytes),
      },
      forget,
    );
    this.#listeners.add(listener);
    listener.catch(forget);
    return stopOnAbort(this.#shared.context, options.signal, await listener);
  }

  /** Returns the router's metrics, in Prometheus's text format. */
  metrics(): string {
    return this.#parts.dispatcher.metrics();
  }

  /** Closes the servers, waiting for their open requests, and stops polling. The coordinator stays open. Idempotent. */
  close(): Promise<void> {
    const close = async (): Promise<void> => {
      await Promise.allSettled([...this.#listeners].map(async (listener) => (await listener).close()));
      this.#parts.source.close();
      this.#parts.routes.close();
      this.#parts.dialer.close();
    };
    this.#closing ??= close();
    return this.#closing;
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Opens a cell router. It reads the routing table through `shared`, or from `tableFile` if that fails, and keeps its
 * last table for as long as the control plane is unreachable.
 *
 * @example
 * const router = await cellRouter(shared, { tenant: { subdomainOf: 'example.com' }, tableFile: 'cells.json' });
 * await router.listen({ port: 8080 });
 */
export async function cellRouter(shared: AnyCoordinator, options: CellRouterOptions): Promise<TenantRouter> {
  attach(shared, 'cellRouter()');
  checkKnown('cellRouter', options, OPTIONS);
  const findTenant = tenantFinder(options?.tenant);
  const { name = DEFAULT_SET, tableFile: path, pollMs = 1000 } = options;
  const { holdMaxMs = 20_000, heldMax = 5000, heldMaxBytes = 64 * MIB } = options;
  checkAbove('pollMs', pollMs, 0);
  for (const [option, value] of Object.entries({ holdMaxMs, heldMax, heldMaxBytes })) checkFrom(option, value, 0);
  if (path !== undefined && (typeof path !== 'string' || path === ''))
    throw invalid(`tableFile must be a path, not ${shown(path)}`);
  const { env, warnings } = shared.context;
  const dialer = new Dialer(warnings, checkTls(options.tls));
  await dialer.credentials();
  const routes = new CellRoutes(shared);
  try {
    const file = path === undefined ? undefined : tableFile(path, randomId(env));
    const addressesOf = (service: string): Promise<readonly string[]> => routes.addressesOf(service);
    const source = await TableSource.open(shared, new LayoutStore(shared, name), { pollMs, file, addressesOf });
    const dispatcher = new Dispatcher(env, source, { set: name, holdMaxMs, heldMax, heldMaxBytes });
    const router = new TenantRouter(shared, { env, dialer, source, dispatcher, routes, findTenant });
    return stopOnAbort(shared.context, options.signal, router);
  } catch (error) {
    routes.close();
    dialer.close();
    throw error;
  }
}
