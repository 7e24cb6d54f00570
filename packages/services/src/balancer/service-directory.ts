/**
 * The services that this process calls. The first request to a service starts a watch, and later ones are routed from
 * memory. A service that has had instances stays, because its list is needed when the registry is unreachable. Any name
 * can arrive at a proxy, so services that never had one are few and short-lived.
 */
import { type Coordinator, EngineError } from '@quorate/engines';
import { Instant } from '@quorate/patterns/base';
import { meshClosed, tooManyServices } from '../errors.ts';
import type { MeshSettings } from '../options.ts';
import { serviceKey } from '../registry/service-name.ts';
import { ServiceWatch } from '../registry/service-watch.ts';
import type { BalancerContext, Route } from './balancer.ts';
import { INSTANCES_MAX, type PickOptions } from './instance-pool.ts';
import { KnownService } from './known-service.ts';

const SERVICES_MAX = 1024;
const LOOKUPS_MAX = 128;
const UNREGISTERED_MAX = 32;
const UNREGISTERED_MS = 30_000;

export class ServiceDirectory {
  readonly #shared: Coordinator<unknown>;
  readonly #context: BalancerContext;
  readonly #known = new Map<string, { readonly service: KnownService; readonly watch: ServiceWatch }>();
  readonly #lookups = new Map<string, Promise<KnownService>>();
  /** The known services that have not had an instance yet, oldest first, with the timers that remove them. */
  readonly #unregistered = new Map<string, Disposable>();
  #isClosed = false;

  constructor(shared: Coordinator<unknown>, settings: MeshSettings) {
    const { clock, random } = shared.context.env;
    const stream = random.stream('services');
    this.#shared = shared;
    this.#context = { clock, settings, random: () => stream.float() };
  }

  get services(): KnownService[] {
    return [...this.#known.values()].map(({ service }) => service);
  }

  /** Returns a route without a promise if the service is known. Throws or rejects if the request is refused. */
  route(name: string, options: PickOptions): Route | Promise<Route> {
    const known = this.#known.get(name);
    return known?.service.route(options) ?? this.lookUp(name).then((service) => service.route(options));
  }

  async lookUp(name: string): Promise<KnownService> {
    if (this.#isClosed) throw meshClosed();
    const key = serviceKey(name);
    const found = this.#known.get(key)?.service ?? this.#lookups.get(key);
    if (found !== undefined) return found;
    if (this.#lookups.size >= LOOKUPS_MAX) throw tooManyServices(key, LOOKUPS_MAX);
    if (this.#known.size >= SERVICES_MAX) this.#removeEmpty();
    if (this.#known.size >= SERVICES_MAX) throw tooManyServices(key, SERVICES_MAX);
    const lookup = this.#open(key).finally(() => this.#lookups.delete(key));
    this.#lookups.set(key, lookup);
    return lookup;
  }

  close(): void {
    this.#isClosed = true;
    for (const name of this.#known.keys()) this.#remove(name);
  }

  async #open(name: string): Promise<KnownService> {
    const service = new KnownService(this.#context, name);
    const watch = await ServiceWatch.open(this.#shared, name, this.#context.settings, {
      onChange: (instances) => {
        service.update(instances);
        if (instances.length > 0) this.#keep(name);
        if (instances.length > INSTANCES_MAX)
          this.#shared.context.warnings.once('QUORATE_REGISTRY', `only ${INSTANCES_MAX} instances of ${name} are used`);
      },
    }).catch((error: unknown) => Promise.reject(lookupFailed(name, error)));
    if (this.#isClosed) {
      watch.close();
      throw meshClosed();
    }
    this.#known.set(name, { service, watch });
    if (service.instances.length === 0) this.#removeLater(name);
    return service;
  }

  #removeLater(name: string): void {
    const { clock, timers } = this.#shared.context.env;
    const deadline = Instant.add(clock.monotonic(), UNREGISTERED_MS);
    this.#unregistered.set(
      name,
      timers.at(deadline, () => this.#remove(name)),
    );
    if (this.#unregistered.size > UNREGISTERED_MAX) this.#remove(this.#unregistered.keys().next().value!);
  }

  #keep(name: string): void {
    this.#unregistered.get(name)?.[Symbol.dispose]();
    this.#unregistered.delete(name);
  }

  #removeEmpty(): void {
    for (const { name, instances } of this.services) if (instances.length === 0) this.#remove(name);
  }

  #remove(name: string): void {
    this.#keep(name);
    this.#known.get(name)?.watch.close();
    this.#known.delete(name);
  }
}

/** Whatever happened to the read of the registry, the caller's request has not been sent. */
function lookupFailed(name: string, cause: unknown): unknown {
  if (!(cause instanceof EngineError) || cause.code === 'closed') return cause;
  const { code, reason, retryable, message } = cause;
  const details = { reason, retryable, cause, outcome: 'not-applied' as const };
  return new EngineError(code, `cannot look up service ${name}: ${message}`, details);
}
