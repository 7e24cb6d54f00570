import type { FactoryProvider, ModuleMetadata, Type } from '@nestjs/common';
import type {
  AnyWorkflowContract,
  CloseOptions,
  Coordinator,
  JobOptions,
  QueueOptions,
  StreamOptions,
  TriggerOptions,
  WorkflowOptions,
} from '../../index.ts';

/** Options of `QuorateModule.forRoot()`. */
export interface QuorateModuleOptions {
  /** The coordinator, such as `postgres(pool)`. The module closes it when the application shuts down. */
  // biome-ignore lint/suspicious/noExplicitAny: the transactions of any backend
  readonly coordinator: Coordinator<any>;
  /** Whether to create missing tables at startup. Default true. */
  readonly prepare?: boolean | undefined;
  /**
   * Whether this process runs the decorated handlers. Set it to false in one that only adds jobs. Default true.
   */
  readonly runHandlers?: boolean | undefined;
  /** The time limits of the shutdown. Here each defaults to 10,000, and `requestsMs` applies to all requests. */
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

/** Options of `QuorateModule.registerStream()`. */
export interface RegisterStreamOptions extends StreamOptions {
  /** The name of the stream, which `@InjectStream()` and `@Consume()` refer to. */
  readonly name: string;
}

/** Options of `QuorateModule.registerWorkflow()`. */
export interface RegisterWorkflowOptions extends Omit<WorkflowOptions, 'before'> {
  /** The name of the workflow, which `@InjectWorkflow()` and `@WorkflowProcessor()` refer to. */
  readonly name: string;
  /** The names of the processor's methods that have the earlier versions, such as `{ 1: 'runV1' }`. */
  readonly before?: Readonly<Record<number, string>> | undefined;
}

/** Options of `QuorateModule.registerWorkflow()` for a contract whose processor is in this application. */
export interface RegisterContractOptions extends Omit<RegisterWorkflowOptions, 'name' | 'schema' | 'signals'> {
  /** The result of `defineWorkflow()`. */
  readonly contract: AnyWorkflowContract;
}

/** What the function of `@Cron()` returns: the options of `shared.cron()`, including `cron` or `everyMs`. */
export interface CronSchedule extends JobOptions {
  /**
   * Identifies the job across instances and deployments. Default: `Class.method`, so set it before you rename either.
   */
  readonly name?: string | undefined;
  /** Keeps this process from declaring the job. Default false. */
  readonly disabled?: boolean | undefined;
}

/** Options of `@Cron()` with a pattern. */
export type CronOptions = Omit<CronSchedule, 'cron' | 'everyMs'>;

/** Options of `@Trigger()`: the name of a workflow or of a queue, and the options of its `on()`. */
export type TriggerDecoratorOptions = TriggerOptions &
  (
    | { readonly workflow: string; readonly queue?: undefined }
    | { readonly queue: string; readonly workflow?: undefined }
  );
