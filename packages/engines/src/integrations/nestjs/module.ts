import type { DynamicModule, Provider } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { Coordinator } from '../../index.ts';
import { attach, checkKnown, invalid, type Names } from '../../internal.ts';
import { getQueueToken } from './decorators.ts';
import { CronRegistry, Lifecycle } from './lifecycle.ts';
import type {
  QuorateModuleAsyncOptions,
  QuorateModuleOptions,
  QuorateOptionsFactory,
  RegisterQueueOptions,
} from './options.ts';

const OPTIONS_TOKEN = 'QuorateModuleOptions';
const OPTIONS: Names<QuorateModuleOptions> = {
  coordinator: true,
  prepare: true,
  runHandlers: true,
  close: true,
  afterClose: true,
};

/**
 * The NestJS module. Import `forRoot()` or `forRootAsync()` once, and `registerQueue()` wherever a queue is injected.
 *
 * @example
 * \@Module({ imports: [QuorateModule.forRoot({ coordinator: postgres(pool), afterClose: () => pool.end() })] })
 * class AppModule {}
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class QuorateModule {
  /** Provides the coordinator to all modules, and runs their processors and cron jobs. */
  static forRoot(options: QuorateModuleOptions): DynamicModule {
    return QuorateModule.forRootAsync({ useFactory: () => options });
  }

  /** Like `forRoot()`, with options that depend on other providers. */
  static forRootAsync(options: QuorateModuleAsyncOptions): DynamicModule {
    return {
      module: QuorateModule,
      global: true,
      imports: [DiscoveryModule, ...(options.imports ?? [])],
      providers: [
        ...optionProviders(options),
        CronRegistry,
        { provide: Coordinator, inject: [OPTIONS_TOKEN], useFactory: prepared },
        {
          provide: Lifecycle,
          inject: [OPTIONS_TOKEN, DiscoveryService, CronRegistry],
          useFactory: (...parts: ConstructorParameters<typeof Lifecycle>) => new Lifecycle(...parts),
        },
      ],
      exports: [Coordinator, CronRegistry],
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
  attach(options?.coordinator, 'QuorateModule');
  if (options.prepare !== false) await options.coordinator.prepare();
  return options.coordinator;
}
