/** Starts the handlers after all modules have bootstrapped, and stops them before any module shuts down. */
import type { OnApplicationBootstrap, OnApplicationShutdown, OnModuleDestroy, OnModuleInit } from '@nestjs/common';
import type { LazyModuleLoader, ModulesContainer } from '@nestjs/core';
import type { Coordinator } from '../../index.ts';
import { checkFrom, invalid } from '../../internal.ts';
import type { Handlers } from './handlers.ts';
import type { QuorateModuleOptions } from './options.ts';

const JOBS_MS = 10_000;

export class Lifecycle implements OnModuleInit, OnApplicationShutdown {
  readonly #options: QuorateModuleOptions;
  /** The injected coordinator, which a test may have overridden. Undefined if it is a mock. */
  readonly #shared: Coordinator<unknown> | undefined;
  readonly #handlers: Handlers;
  readonly #jobsMs: number;
  readonly #lazyLoads = new Set<Promise<unknown>>();
  #hasBootstrapped = false;
  #lastStart: Promise<unknown> = Promise.resolve();
  #closed: Promise<unknown> | undefined;

  constructor(
    options: QuorateModuleOptions,
    shared: Coordinator<unknown>,
    handlers: Handlers,
    modules: ModulesContainer,
    loader: LazyModuleLoader,
  ) {
    if ([...modules.values()].filter(({ providers }) => providers.has(Lifecycle)).length > 1)
      throw invalid(
        'QuorateModule.forRoot() is imported twice, which would run every handler twice: import it once, and provide another coordinator under a token of your own',
      );
    this.#options = options;
    this.#shared = shared?.context?.shutdown === undefined ? undefined : shared;
    this.#handlers = handlers;
    this.#jobsMs = checkFrom('jobsMs', options.close?.jobsMs ?? JOBS_MS, 0);
    this.#followLazyLoads(loader);
  }

  get runsHandlers(): boolean {
    return this.#options.runHandlers !== false && this.#shared?.context.shutdown.phase === 'open';
  }

  async onModuleInit(): Promise<void> {
    const { coordinator, prepare } = this.#options;
    if (this.#shared !== coordinator && prepare !== false) await this.#shared?.prepare();
  }

  async start(): Promise<void> {
    while (this.#lazyLoads.size > 0) await Promise.allSettled(this.#lazyLoads);
    this.#hasBootstrapped = true;
    try {
      await this.#startHandlers();
    } catch (error) {
      // Nest calls no shutdown hooks after a failed start.
      this.#shared?.context.shutdown.stopTakingWork();
      throw error;
    }
  }

  /** Every feature still answers afterwards, because Nest has not closed the HTTP server yet. */
  async finishJobs(): Promise<void> {
    await this.#shared?.context.shutdown.finishJobs(this.#jobsMs);
  }

  async close(): Promise<void> {
    const { coordinator, close } = this.#options;
    const coordinators = [...new Set([this.#shared ?? coordinator, coordinator])];
    this.#closed ??= Promise.all(coordinators.map((each) => each.close({ ...close, jobsMs: this.#jobsMs })));
    await this.#closed;
  }

  /** This is the hook of a global module, so it follows those of the application's modules. */
  async onApplicationShutdown(): Promise<void> {
    await this.close();
    await this.#options.afterClose?.();
  }

  #startHandlers(): Promise<void> {
    // While a module is being loaded, its providers are placeholders. The last load starts the handlers of all.
    const isReady = (): boolean => this.#hasBootstrapped && this.#lazyLoads.size === 0 && this.runsHandlers;
    const started = this.#lastStart.then(() => (isReady() ? this.#handlers.start() : undefined));
    this.#lastStart = started.catch(() => {});
    return started;
  }

  /** Nest calls no hooks in a lazily loaded module, and has no event for one. */
  #followLazyLoads(loader: LazyModuleLoader): void {
    const load = loader.load.bind(loader);
    loader.load = async (...parameters) => {
      const loading = load(...parameters);
      this.#lazyLoads.add(loading);
      try {
        return await loading;
      } finally {
        this.#lazyLoads.delete(loading);
        await this.#startHandlers();
      }
    };
  }
}

/**
 * A module whose hooks run last at startup, and first at shutdown. Nest orders hooks by a module's distance from the
 * root module, and has no hook that follows `onApplicationBootstrap`. So this one sets its own distance below all.
 */
export class OutermostModule {}

export class OutermostHooks implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #lifecycle: Lifecycle;

  constructor(lifecycle: Lifecycle, modules: ModulesContainer) {
    this.#lifecycle = lifecycle;
    const own = [...modules.values()].find(({ metatype }) => metatype === OutermostModule)!;
    // Only the modules that are loaded at startup get a distance.
    if (own.distance === 0 && lifecycle.runsHandlers)
      throw invalid(
        'QuorateModule.forRoot() is loaded lazily, so no handler would run: import it in the root module, or set runHandlers: false',
      );
    own.distance = -1;
  }

  onApplicationBootstrap(): Promise<void> {
    return this.#lifecycle.start();
  }

  onModuleDestroy(): Promise<void> {
    return this.#lifecycle.finishJobs();
  }

  onApplicationShutdown(): Promise<void> {
    return this.#lifecycle.close();
  }
}
