import type { Agent } from 'node:http';
import type { Coordinator } from '@quorate/engines';
import { attach, boundary, checkCalls, checkFunction, stopOnAbort } from '@quorate/engines/internal';
import { ANY, onAbort, rejects, throws } from '@quorate/patterns/base';
import type { Route } from './balancer/balancer.ts';
import { meshMetrics } from './balancer/metrics.ts';
import { ServiceDirectory } from './balancer/service-directory.ts';
import { ServiceAgent } from './client/agent.ts';
import { Dialer } from './client/dialer.ts';
import { fetchService, type MeshFetch } from './client/fetch.ts';
import { UndiciTransport } from './client/undici-transport.ts';
import { meshClosed } from './errors.ts';
import {
  checkRouting,
  checkTls,
  type MeshSettings,
  meshSettings,
  ROUTING_OPTIONS,
  type RoutingOptions,
  type ServicesOptions,
  type ServiceTlsOptions,
} from './options.ts';
import { startProxy } from './proxy/proxy.ts';
import type { ProxyOptions, RunningProxy } from './proxy/proxy-options.ts';
import { type ListedInstance, listServices, type ServiceListing } from './registry/listing.ts';
import { REGISTER_OPTIONS, type ServiceRegisterOptions, ServiceRegistration } from './registry/registration.ts';
import { serviceKey } from './registry/service-name.ts';
import { ServiceWatch, type ServiceWatchOptions } from './registry/service-watch.ts';

/**
 * Returns service discovery and client-side load balancing on a coordinator's backend. Create one per process.
 *
 * @example
 * const mesh = services(shared);
 * await mesh.register('orders', { port: 3000 });
 * const response = await mesh.fetch('http://orders/v1/orders/7');
 */
export function services<Tx>(shared: Coordinator<Tx>, options?: ServicesOptions): Mesh {
  const context = attach(shared, 'services()');
  const mesh = new Mesh(shared as Coordinator<unknown>, meshSettings(options), checkTls(options?.tls));
  return stopOnAbort(context, options?.signal, mesh);
}

/** Registers, finds and calls services. Create it with {@link services}. Calls fail with an `EngineError`. */
export class Mesh implements AsyncDisposable {
  static {
    checkCalls(
      Mesh,
      boundary<Omit<Mesh, 'fetch'>>('mesh', {
        register: rejects(ANY, REGISTER_OPTIONS),
        list: rejects(),
        instances: rejects(ANY),
        watch: rejects(ANY, { onChange: true, signal: true }),
        agent: throws(ROUTING_OPTIONS),
        route: rejects(ANY, ROUTING_OPTIONS),
        proxy: rejects(ANY),
        metrics: throws(),
        close: rejects(),
      }),
    );
  }

  readonly #shared: Coordinator<unknown>;
  readonly #settings: MeshSettings;
  readonly #directory: ServiceDirectory;
  readonly #dialer: Dialer;
  readonly #transport: UndiciTransport;
  readonly #registrations = new Set<ServiceRegistration>();
  /** Watches and proxies, as the functions that close them. */
  readonly #resources = new Set<() => unknown>();
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(shared: Coordinator<unknown>, settings: MeshSettings, tls?: ServiceTlsOptions) {
    this.#shared = shared;
    this.#settings = settings;
    this.#directory = new ServiceDirectory(shared, settings);
    this.#dialer = new Dialer(shared.context.warnings, tls);
    this.#transport = new UndiciTransport(this.#dialer);
    onAbort(shared.context.shutdown.closed, { handleEvent: () => void this.#closeClients() });
  }

  /**
   * Registers this process as an instance of a service, and resolves when clients can see it. It retries during an
   * outage, registers again if the registry loses the entry, and drains and deregisters at shutdown.
   *
   * @example
   * await mesh.register('orders', { server, tags: ['v2'] });
   */
  register(service: string, options: ServiceRegisterOptions): Promise<ServiceRegistration> {
    const forget = (registration: ServiceRegistration): void => void this.#registrations.delete(registration);
    return this.#open(
      () => ServiceRegistration.open(this.#shared, service, options ?? {}, this.#settings.zone, forget),
      (registration) => this.#registrations.add(registration),
      (registration) => registration.deregister(),
      options?.signal,
    );
  }

  /** Reads all services and their instances from the registry. */
  list(): Promise<readonly ServiceListing[]> {
    return listServices(this.#shared);
  }

  /**
   * Returns the instances of a service, whatever their status. After the first call they come from memory, also while
   * the registry is unreachable.
   */
  async instances(service: string): Promise<readonly ListedInstance[]> {
    return (await this.#directory.lookUp(service)).instances;
  }

  /**
   * Watches the instances of a service until the watch or the mesh is closed.
   *
   * @example
   * await mesh.watch('orders', { onChange: (instances) => pool.setHosts(instances) });
   */
  async watch(service: string, options: ServiceWatchOptions = {}): Promise<ServiceWatch> {
    if (options.onChange !== undefined) checkFunction('onChange', options.onChange);
    const close = (): void => watch.close();
    const onClose = (): void => void this.#resources.delete(close);
    const watch: ServiceWatch = await this.#open(
      () => ServiceWatch.open(this.#shared, serviceKey(service), this.#settings, options, onClose),
      () => this.#resources.add(close),
      (late) => late.close(),
      options.signal,
    );
    return watch;
  }

  /**
   * Like `fetch`, for a URL whose host is the name of a service. It picks an instance, and tries another if the
   * connection fails. An idempotent request is also retried after a broken connection or a status from 502 to 504.
   *
   * Rejects with `unavailable` if the service has no healthy instance or its circuit breaker is open.
   */
  readonly fetch: MeshFetch = (input, init) => fetchService(this.#directory, this.#transport, input, init);

  /**
   * Creates an agent that balances the requests of `node:http`, axios or got. The host of each URL names the service.
   * Keep the agent, because it holds the connections.
   *
   * @example
   * const client = axios.create({ httpAgent: mesh.agent(), baseURL: 'http://orders' });
   */
  agent(options: RoutingOptions = {}): Agent {
    checkRouting(options);
    return new ServiceAgent(this.#directory, this.#dialer, { ...options });
  }

  /**
   * Picks an instance for a request in any protocol. Report the outcome with `settle()`.
   *
   * @example
   * const route = await mesh.route('search');
   * const reply = await query(route.instance).catch(() => undefined);
   * route.settle(reply === undefined ? 'no-response' : 'success');
   */
  async route(service: string, options: RoutingOptions = {}): Promise<Route> {
    checkRouting(options);
    return this.#directory.route(service, options);
  }

  /**
   * Starts a proxy that forwards HTTP/1.1 and WebSocket, or TCP, to registered services. With `to`, it terminates
   * mutual TLS in front of one instance instead.
   *
   * @example
   * const proxy = await mesh.proxy({ port: 8080, service: 'orders' });
   * const inbound = await mesh.proxy({ host: '0.0.0.0', port: 8443, to: '127.0.0.1:3000', allow: ['web'] });
   */
  async proxy(options: ProxyOptions): Promise<RunningProxy> {
    const close = (): Promise<void> => proxy.close();
    const onClose = (): void => void this.#resources.delete(close);
    const proxy: RunningProxy = await this.#open(
      () => startProxy(this.#shared.context, this.#directory, this.#dialer, options ?? {}, onClose),
      () => this.#resources.add(close),
      (late) => late.close(),
      options?.signal,
    );
    return proxy;
  }

  /** Returns the metrics of this process's requests, in Prometheus's text format. */
  metrics(): string {
    return meshMetrics(this.#directory.services);
  }

  /**
   * Drains and deregisters this process's instances, and then stops its proxies and watches. Requests that are served
   * meanwhile can still call other services. The coordinator stays open. Idempotent.
   */
  close(): Promise<void> {
    const close = async (): Promise<void> => {
      await Promise.all([...this.#registrations].map((registration) => registration.deregister()));
      await this.#closeClients();
    };
    this.#closing ??= close();
    return this.#closing;
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #closeClients(): Promise<void> {
    await Promise.all([...this.#resources].map((close) => close()));
    this.#directory.close();
    this.#transport.close();
    this.#dialer.close();
  }

  /** Opens something that `close()` or `signal` must end. If the mesh is closed meanwhile, it is discarded. */
  async #open<T>(
    open: () => Promise<T>,
    keep: (opened: T) => unknown,
    discard: (opened: T) => unknown,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    if (this.#closing !== undefined) throw meshClosed();
    const opened = await open();
    if (this.#closing !== undefined) {
      await discard(opened);
      throw meshClosed();
    }
    keep(opened);
    stopOnAbort(this.#shared.context, signal, { [Symbol.asyncDispose]: async () => void (await discard(opened)) });
    return opened;
  }
}
