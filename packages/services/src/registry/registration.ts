/**
 * An instance's own entry in the registry. `shared.register()` holds the lease and writes the entry again after an
 * outage. This file adds the stored form and the graceful shutdown:
 *
 *     serving --deregister()--> draining --drainMs--> closing the server --> deregistered
 *
 * The instance serves normally while it drains, because clients learn of the change only at their next poll.
 */

import type { Server } from 'node:net';
import type { Coordinator, Registration } from '@quorate/engines';
import {
  boundary,
  type Context,
  checkCalls,
  checkFrom,
  checkFunction,
  invalid,
  type Names,
  randomId,
  ServerDrain,
  type StopOptions,
  sleepUnlessAborted,
} from '@quorate/engines/internal';
import { rejects, throws } from '@quorate/patterns/base';
import {
  instanceToValue,
  type ServiceInstance,
  serviceInstance,
  serviceInstanceFault,
} from '@quorate/patterns/discovery';
import { checkInteger } from '../options.ts';
import { boundAddress, localAddress } from './local-address.ts';
import { serviceKey } from './service-name.ts';

/** The properties of an instance that can change while it is registered. */
export interface InstanceUpdate {
  /** Labels by which clients can select instances. */
  readonly tags?: readonly string[] | undefined;
  /** Free-form metadata. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** Relative capacity, from 0 to 65,535. An instance with 0 receives no requests. Default 1. */
  readonly weight?: number | undefined;
  /** A reason to take the instance out of rotation, or `false` to put it back. */
  readonly maintenance?: string | false | undefined;
}

/** Options of `mesh.register()`. Durations are in milliseconds. */
export interface ServiceRegisterOptions extends InstanceUpdate, StopOptions {
  /** The listening server. It supplies the defaults of `port` and `address`, and is closed gracefully at shutdown. */
  readonly server?: Server | undefined;
  /** The port. Required without `server`. */
  readonly port?: number | undefined;
  /** The IP address or host name that clients connect to. Default: that of `server`, or this machine's first. */
  readonly address?: string | undefined;
  /** An id that is unique within the service. If another instance has it, `register()` waits. Random by default. */
  readonly id?: string | undefined;
  /** The availability zone. Default: the `zone` of the mesh. */
  readonly zone?: string | undefined;
  /** How long the instance stays listed after a crash. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /**
   * How long it keeps serving after it has announced its shutdown. Exceed every client's refresh time. Default 3,000.
   */
  readonly drainMs?: number | undefined;
  /** How long `server` may then take to finish its requests and WebSockets. Default 5,000. */
  readonly closeTimeoutMs?: number | undefined;
}

const UPDATE: Names<InstanceUpdate> = { tags: true, meta: true, weight: true, maintenance: true };
export const REGISTER_OPTIONS: Names<ServiceRegisterOptions> = {
  ...UPDATE,
  ...{ server: true, port: true, address: true, id: true, zone: true },
  ...{ ttlMs: true, drainMs: true, closeTimeoutMs: true, signal: true },
};

interface Shutdown {
  readonly drainMs: number;
  readonly closeTimeoutMs: number;
  readonly server: ServerDrain | undefined;
}

/** This process's instance of a service. Create it with `mesh.register()`. */
export class ServiceRegistration implements AsyncDisposable {
  static {
    checkCalls(
      ServiceRegistration,
      boundary<ServiceRegistration>('registration', {
        update: throws(UPDATE),
        deregister: rejects(),
      }),
    );
  }

  readonly #context: Context<unknown>;
  readonly #entry: Registration<unknown>;
  readonly #shutdown: Shutdown;
  readonly #hook: Disposable;
  readonly #onEnd: (registration: ServiceRegistration) => void;
  #instance: ServiceInstance;
  #draining: Promise<void> | undefined;

  /** Resolves when the instance is visible. @internal */
  static async open(
    shared: Coordinator<unknown>,
    service: string,
    options: ServiceRegisterOptions,
    defaultZone: string,
    onEnd: (registration: ServiceRegistration) => void,
  ): Promise<ServiceRegistration> {
    const { context } = shared;
    const { server, id, ttlMs, zone = defaultZone } = options;
    if (server !== undefined) checkFunction('server.address', server?.address);
    const bound = boundAddress(server);
    const port = options.port ?? bound.port;
    if (port === undefined) throw invalid('register() needs a port, or a server that is already listening');
    const fields = {
      service,
      id: id ?? randomId(context.env),
      address: options.address ?? bound.address ?? localAddress(),
      port: checkInteger('port', port, 1, 65_535),
      zone,
    };
    const instance = updated(serviceInstance(fields), options);
    const shutdown = {
      drainMs: checkFrom('drainMs', options.drainMs ?? 3000, 0),
      closeTimeoutMs: checkFrom('closeTimeoutMs', options.closeTimeoutMs ?? 5000, 0),
      server: server && new ServerDrain(context.env, server),
    };
    const lease = { id: instance.id, ...(ttlMs !== undefined && { ttlMs }) };
    const entry = await shared.register<unknown>(serviceKey(service), instanceToValue(instance), lease);
    return new ServiceRegistration(context, entry, instance, shutdown, onEnd);
  }

  private constructor(
    context: Context<unknown>,
    entry: Registration<unknown>,
    instance: ServiceInstance,
    shutdown: Shutdown,
    onEnd: (registration: ServiceRegistration) => void,
  ) {
    this.#context = context;
    this.#entry = entry;
    this.#instance = instance;
    this.#shutdown = shutdown;
    this.#onEnd = onEnd;
    this.#hook = context.shutdown.join({ finish: () => this.#drain() });
  }

  /** The instance as it is registered. */
  get instance(): ServiceInstance {
    return this.#instance;
  }

  /** Changes the given properties. Clients see the change shortly afterwards. */
  update(changes: InstanceUpdate): void {
    this.#publish(updated(this.#instance, changes));
  }

  /**
   * Drains the instance, closes its `server` and removes it from the registry. `mesh.close()` and `shared.close()` do
   * the same, and so does SIGTERM if the program has no handler of its own. Idempotent.
   */
  async deregister(): Promise<void> {
    await this.#drain();
    await this.#entry.deregister();
    this.#hook[Symbol.dispose]();
    this.#onEnd(this);
  }

  /** Calls `deregister()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.deregister();
  }

  #drain(): Promise<void> {
    const { drainMs, closeTimeoutMs, server } = this.#shutdown;
    const drain = async (): Promise<void> => {
      this.#publish({ ...this.#instance, draining: true });
      server?.stopKeepAlive();
      if (drainMs > 0) await sleepUnlessAborted(this.#context.env, drainMs);
      await server?.close(closeTimeoutMs);
    };
    this.#draining ??= drain();
    return this.#draining;
  }

  #publish(instance: ServiceInstance): void {
    this.#entry.update(instanceToValue(instance));
    this.#instance = instance;
  }
}

/** Returns a validated copy, which later changes of the caller's arrays and objects do not affect. */
function updated(before: ServiceInstance, changes: InstanceUpdate): ServiceInstance {
  const { tags = before.tags, meta = before.meta, weight = before.weights.passing } = changes;
  const { maintenance = before.maintenance } = changes;
  checkInteger('weight', weight, 0, 65_535);
  const instance = serviceInstance({
    ...before,
    tags,
    meta,
    weights: { passing: weight, warning: weight },
    maintenance: maintenance === false ? undefined : maintenance,
  });
  const fault = serviceInstanceFault(instance);
  if (fault !== undefined) throw invalid(fault);
  return { ...instance, tags: [...tags], meta: { ...meta } };
}
