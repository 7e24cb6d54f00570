import type { DynamicModule, FactoryProvider, Provider } from '@nestjs/common';
import { APP_INTERCEPTOR, LazyModuleLoader, ModulesContainer } from '@nestjs/core';
import { type AnyWorkflowContract, Coordinator } from '../../index.ts';
import { attach, checkKnown, invalid, type Names } from '../../internal.ts';
import { CronRegistry } from './cron-registry.ts';
import { getQueueToken, getStreamToken, getWorkflowToken } from './decorators.ts';
import { ErrorObserver } from './error-observer.ts';
import { Handlers } from './handlers.ts';
import { Lifecycle, OutermostHooks, OutermostModule } from './lifecycle.ts';
import type {
  QuorateModuleAsyncOptions,
  QuorateModuleOptions,
  QuorateOptionsFactory,
  RegisterContractOptions,
  RegisterQueueOptions,
  RegisterStreamOptions,
  RegisterWorkflowOptions,
} from './options.ts';
import { OPTIONS_TOKEN } from './root-check.ts';

const OPTIONS: Names<QuorateModuleOptions> = {
  coordinator: true,
  prepare: true,
  runHandlers: true,
  close: true,
  afterClose: true,
};

const ASYNC_OPTIONS: Names<QuorateModuleAsyncOptions> = {
  imports: true,
  useFactory: true,
  inject: true,
  useClass: true,
  useExisting: true,
};

/**
 * The NestJS module. Import `forRoot()` or `forRootAsync()` once, and `registerQueue()` wherever a queue is injected.
 *
 * The application refuses to start if two handlers have the same queue, workflow, consumer group or cron job name. A
 * handler does not run if its queue, workflow, stream or coordinator is a mock. The handlers of a lazily loaded module
 * start before `LazyModuleLoader.load()` resolves. If loads overlap, the last one starts those of all.
 *
 * At shutdown, requests and the `onModuleDestroy` and `beforeApplicationShutdown` hooks can still use the coordinator.
 * It waits at most `requestsMs` for the HTTP server, and a request that still awaits a `result()` then gets `closed`.
 *
 * @example
 * \@Module({ imports: [QuorateModule.forRoot({ coordinator: postgres(pool), afterClose: () => pool.end() })] })
 * class AppModule {}
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class QuorateModule {
  /** Provides the coordinator to all modules, and runs their decorated handlers. */
  static forRoot(options: QuorateModuleOptions): DynamicModule {
    return QuorateModule.forRootAsync({ useFactory: () => options });
  }

  /** Like `forRoot()`, with options that depend on other providers. */
  static forRootAsync(options: QuorateModuleAsyncOptions): DynamicModule {
    checkKnown('QuorateModule.forRootAsync', options, ASYNC_OPTIONS);
    return {
      module: QuorateModule,
      global: true,
      imports: [
        { module: OutermostModule, providers: [constructed(OutermostHooks, [Lifecycle, ModulesContainer])] },
        ...(options.imports ?? []),
      ],
      providers: [
        ...optionProviders(options),
        distinct(),
        CronRegistry,
        { provide: APP_INTERCEPTOR, useValue: new ErrorObserver() },
        { provide: Coordinator, inject: [OPTIONS_TOKEN], useFactory: prepared },
        constructed(Handlers, [Coordinator, ModulesContainer, CronRegistry]),
        constructed(Lifecycle, [OPTIONS_TOKEN, Coordinator, Handlers, ModulesContainer, LazyModuleLoader]),
      ],
      exports: [Coordinator, CronRegistry, Handlers, Lifecycle],
    };
  }

  /** Makes queues available to `@InjectQueue()`. */
  static registerQueue(...queues: readonly RegisterQueueOptions[]): DynamicModule {
    const providers = queues.map(({ name, ...options }) => ({
      provide: getQueueToken(name),
      inject: [Coordinator],
      useFactory: (shared: Coordinator) => shared.queue(name, options),
    }));
    return { module: QuorateModule, providers, exports: providers };
  }

  /** Makes workflows available to `@InjectWorkflow()`. A contract by itself needs no processor in this application. */
  static registerWorkflow(
    ...workflows: readonly (RegisterWorkflowOptions | RegisterContractOptions | AnyWorkflowContract)[]
  ): DynamicModule {
    const providers = workflows.map((options) => ({
      provide: getWorkflowToken('contract' in options ? options.contract : options.name),
      inject: [Handlers],
      useFactory: (handlers: Handlers) => handlers.register(options),
    }));
    return { module: QuorateModule, providers: [...providers, distinct()], exports: providers };
  }

  /** Makes streams available to `@InjectStream()`. */
  static registerStream(...streams: readonly RegisterStreamOptions[]): DynamicModule {
    const providers = streams.map(({ name, ...options }) => ({
      provide: getStreamToken(name),
      inject: [Coordinator],
      useFactory: (shared: Coordinator) => shared.stream(name, options),
    }));
    return { module: QuorateModule, providers, exports: providers };
  }
}

let modulesCreated = 0;

/** NestJS 10 merges dynamic modules whose factories have the same source text, which would hide a conflict. */
const distinct = (): Provider => ({ provide: 'QuorateModuleNumber', useValue: ++modulesCreated });

/** A class provider whose dependencies are listed, because this package is compiled without decorators. */
function constructed(type: new (...parts: never[]) => unknown, inject: FactoryProvider['inject'] = []): Provider {
  return { provide: type, inject, useFactory: (...parts: never[]) => new type(...parts) };
}

function optionProviders({ useFactory, inject = [], useClass, useExisting }: QuorateModuleAsyncOptions): Provider[] {
  if (useFactory !== undefined) return [{ provide: OPTIONS_TOKEN, inject, useFactory }];
  const factory = useClass ?? useExisting;
  if (factory === undefined) throw invalid('forRootAsync() needs useFactory, useClass or useExisting');
  const create = (provider: QuorateOptionsFactory): unknown => provider.createQuorateOptions();
  return [
    ...(useClass === undefined ? [] : [useClass]),
    { provide: OPTIONS_TOKEN, inject: [factory], useFactory: create },
  ];
}

async function prepared(options: QuorateModuleOptions): Promise<Coordinator<unknown>> {
  checkKnown('QuorateModule', options, OPTIONS);
  if (attach(options?.coordinator, 'QuorateModule').shutdown.phase !== 'open')
    throw invalid(
      'the coordinator of QuorateModule has been closed, perhaps by an earlier application: create it in the useFactory of forRootAsync()',
    );
  if (options.prepare !== false) await options.coordinator.prepare();
  return options.coordinator;
}
