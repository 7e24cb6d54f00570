/** Starts the decorated handlers when a Nest application has started, and closes the coordinator when it shuts down. */
import type { OnApplicationBootstrap, OnApplicationShutdown, OnModuleDestroy } from '@nestjs/common';
import { type DiscoveryService, MetadataScanner, Reflector } from '@nestjs/core';
import type { Job, Queue } from '../../index.ts';
import { invalid } from '../../internal.ts';
import { CRON, type CronMetadata, getQueueToken, PROCESSOR, type ProcessorMetadata } from './decorators.ts';
import type { QuorateModuleOptions } from './options.ts';

type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];
type Methods = Record<string, (argument: unknown) => unknown>;

const JOBS_MS = 10_000;

/** The jobs that `@Cron()` and `@Interval()` have declared in this process. Inject it to run or pause one. */
export class CronRegistry {
  /** @internal */
  readonly jobs: Map<string, Job<unknown>> = new Map();

  /** Throws if there is no job with this name. */
  getCronJob(name: string): Job<unknown> {
    const job = this.jobs.get(name);
    if (job !== undefined) return job;
    throw invalid(
      `there is no cron job ${name} in this process; it has: ${[...this.jobs.keys()].join(', ') || 'none'}`,
    );
  }
}

export class Lifecycle implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #options: QuorateModuleOptions;
  readonly #discovery: DiscoveryService;
  readonly #registry: CronRegistry;
  readonly #reflector = new Reflector();

  constructor(options: QuorateModuleOptions, discovery: DiscoveryService, registry: CronRegistry) {
    this.#options = options;
    this.#discovery = discovery;
    this.#registry = registry;
  }

  async onApplicationBootstrap(): Promise<void> {
    if (this.#options.runHandlers === false) return;
    const wrappers = [...this.#discovery.getProviders(), ...this.#discovery.getControllers()];
    // An alias, or a provider that several modules list, must not start its handlers twice.
    const types = new Set<unknown>();
    for (const wrapper of wrappers) {
      const type = wrapper.instance?.constructor;
      if (typeof type !== 'function' || types.has(type)) continue;
      types.add(type);
      this.#startWorker(wrapper, wrappers);
      await this.#declareCronJobs(wrapper);
    }
  }

  /** Nest closes the HTTP server between this hook and the next, so every feature must still answer. */
  onModuleDestroy(): void {
    this.#options.coordinator.context.shutdown.stopTakingWork();
  }

  async onApplicationShutdown(): Promise<void> {
    const { coordinator, close, afterClose } = this.#options;
    await coordinator.close({ jobsMs: JOBS_MS, ...close });
    await afterClose?.();
  }

  #startWorker(wrapper: Wrapper, all: readonly Wrapper[]): void {
    const metadata = this.#reflector.get<ProcessorMetadata | undefined>(PROCESSOR, wrapper.instance.constructor);
    if (metadata === undefined) return;
    // The registered queue may have a schema.
    const registered = all.find(({ token }) => token === getQueueToken(metadata.queue))?.instance as Queue | undefined;
    const queue = registered ?? this.#options.coordinator.queue(metadata.queue);
    queue.work(handlerOf(wrapper, 'process'), metadata.options);
  }

  async #declareCronJobs(wrapper: Wrapper): Promise<void> {
    const prototype = Object.getPrototypeOf(wrapper.instance);
    for (const method of new MetadataScanner().getAllMethodNames(prototype)) {
      const metadata = this.#reflector.get<CronMetadata | undefined>(CRON, prototype[method]);
      if (metadata === undefined) continue;
      const { name = `${prototype.constructor.name}.${method}`, ...options } = metadata;
      this.#registry.jobs.set(name, await this.#options.coordinator.cron(name, options, handlerOf(wrapper, method)));
    }
  }
}

function handlerOf(wrapper: Wrapper, method: string): Methods[string] {
  const instance = wrapper.instance as Methods;
  const name = `${instance.constructor.name}.${method}()`;
  if (typeof instance[method] !== 'function') throw invalid(`${name} is missing: a @Processor() must define it`);
  if (!wrapper.isDependencyTreeStatic() || wrapper.isTransient)
    throw invalid(`${name} cannot run in the background: make its provider, and all that it injects, singletons`);
  return (argument) => instance[method]!(argument);
}
