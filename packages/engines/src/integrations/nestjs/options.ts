import type { FactoryProvider, ModuleMetadata, Type } from '@nestjs/common';
import type { CloseOptions, Coordinator, QueueOptions } from '../../index.ts';

/** Options of `QuorateModule.forRoot()`. */
export interface QuorateModuleOptions {
  /** The coordinator, such as `postgres(pool)`. The module closes it when the application shuts down. */
  // biome-ignore lint/suspicious/noExplicitAny: the transactions of any backend
  readonly coordinator: Coordinator<any>;
  /** Whether to create missing tables at startup. Default true. */
  readonly prepare?: boolean | undefined;
  /**
   * Whether this process runs the processors and cron jobs. Set it to false in one that only adds jobs. Default true.
   */
  readonly runHandlers?: boolean | undefined;
  /** The time limits of the shutdown. Here `jobsMs` defaults to 10,000. */
  readonly close?: CloseOptions | undefined;
  /** Runs after the coordinator has been closed. Close its database client here. */
  readonly afterClose?: (() => unknown) | undefined;
}

/** A provider for `useClass` or `useExisting`. */
export interface QuorateOptionsFactory {
  /** Returns the options of the module. */
  createQuorateOptions(): QuorateModuleOptions | Promise<QuorateModuleOptions>;
}

/** Options of `QuorateModule.forRootAsync()`. Set one of `useFactory`, `useClass` and `useExisting`. */
export interface QuorateModuleAsyncOptions extends Pick<ModuleMetadata, 'imports'> {
  /** Returns the options. It receives the providers in `inject`. */
  // biome-ignore lint/suspicious/noExplicitAny: the providers of the application
  readonly useFactory?: (...providers: any[]) => QuorateModuleOptions | Promise<QuorateModuleOptions>;
  /** The providers to pass to `useFactory`. */
  readonly inject?: FactoryProvider['inject'];
  /** A class that the module instantiates to get the options. */
  readonly useClass?: Type<QuorateOptionsFactory>;
  /** A provider from `imports` that returns the options. */
  readonly useExisting?: Type<QuorateOptionsFactory>;
}

/** Options of `QuorateModule.registerQueue()`. */
export interface RegisterQueueOptions extends QueueOptions {
  /** The name of the queue, which `@InjectQueue()` and `@Processor()` refer to. */
  readonly name: string;
}
