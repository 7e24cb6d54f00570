/** Starts the handlers after all modules have bootstrapped, and stops them before any module shuts down. */
import type {
  BeforeApplicationShutdown,
  OnApplicationBootstrap,
  OnApplicationShutdown,
  OnModuleDestroy,
  OnModuleInit,
} from '@nestjs/common';
import type { LazyModuleLoader, ModuleRef, ModulesContainer } from '@nestjs/core';
import type { CloseOptions, Coordinator } from '../../index.ts';
import { checkFrom, checkKnown, invalid, type Names, sleepUnlessAborted } from '../../internal.ts';
import type { Handlers } from './handlers.ts';
import type { QuorateModuleOptions } from './options.ts';

const GRACE_MS = 10_000;
const CLOSE: Names<CloseOptions> = { timeoutMs: true, requestsMs: true, jobsMs: true };

export class Lifecycle implements OnModuleInit, BeforeApplicationShutdown, OnApplicationShutdown {
  readonly #options: QuorateModuleOptions;
  /** The injected coordinator, which a test may have overridden. Undefined if it is a mock. */
  readonly #shared: Coordinator<unknown> | undefined;
  readonly #handlers: Handlers;
  readonly #jobsMs: number;
  readonly #requestsMs: number;
  readonly #lazyLoads = new Set<Promise<unknown>>();
  /** The lazily loaded modules whose handlers have yet to start. */
  readonly #loaded: ModuleRef[] = [];
  #hasBootstrapped = false;
  #lastStart: Promise<unknown> = Promise.resolve();
  #closed: Promise<unknown> | undefined;
  #ended: Promise<unknown> | undefined;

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
    const { close = {} } = options;
    checkKnown('close', close, CLOSE);
    checkFrom('timeoutMs', close.timeoutMs ?? GRACE_MS, 0);
    this.#jobsMs = checkFrom('jobsMs', close.jobsMs ?? GRACE_MS, 0);
    this.#requestsMs = checkFrom('requestsMs', close.requestsMs ?? GRACE_MS, 0);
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
      await this.#inOrder(() => this.#handlers.start());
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

  /**
   * Next, Nest waits for all HTTP requests without a time limit. A request may itself be waiting for a job or a run that
   * no longer has a worker. Closing the coordinator rejects that wait.
   */
  beforeApplicationShutdown(): void {
    if (this.#shared === undefined) return;
    const { env, shutdown } = this.#shared.context;
    sleepUnlessAborted(env, this.#requestsMs, shutdown.closing)
      .then(() => this.close({ requestsMs: 0 }))
      // `onApplicationShutdown` gets the same error.
      .catch(() => {});
  }

  async close(overrides: CloseOptions = {}): Promise<void> {
    const { coordinator, close } = this.#options;
    const limits = { ...close, jobsMs: this.#jobsMs, ...overrides };
    const coordinators = [...new Set([this.#shared ?? coordinator, coordinator])];
    this.#closed ??= Promise.all(coordinators.map((each) => each.close(limits)));
    await this.#closed;
  }

  /** This is the hook of a global module, so it follows those of the application's modules. */
  async onApplicationShutdown(): Promise<void> {
    this.#ended ??= this.close().then(() => this.#options.afterClose?.());
    await this.#ended;
  }

  #inOrder(start: () => Promise<void>): Promise<void> {
    const started = this.#lastStart.then(() => (this.runsHandlers ? start() : undefined));
    this.#lastStart = started.catch(() => {});
    return started;
  }

  /** Starts each module separately, so that one that is refused does not keep the others from running. */
  async #startLoaded(): Promise<void> {
    // While a module is being loaded, its providers are placeholders. The last load starts the handlers of all.
    if (!this.#hasBootstrapped || this.#lazyLoads.size > 0) return;
    const starts = this.#loaded.splice(0).map((each) => this.#inOrder(() => this.#handlers.start(each)));
    await Promise.allSettled(starts);
    await Promise.all(starts);
  }

  /** Nest calls no hooks in a lazily loaded module, and has no event for one. */
  #followLazyLoads(loader: LazyModuleLoader): void {
    const load = loader.load.bind(loader);
    loader.load = async (...parameters) => {
      const loading = load(...parameters);
      this.#lazyLoads.add(loading);
      try {
        const loaded = await loading;
        this.#loaded.push(loaded);
        return loaded;
      } finally {
        this.#lazyLoads.delete(loading);
        await this.#startLoaded();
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
