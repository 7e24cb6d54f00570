export {
  Cron,
  type CronOptions,
  getQueueToken,
  InjectCoordinator,
  InjectQueue,
  Interval,
  Processor,
  WorkerHost,
} from './decorators.ts';
export { CronRegistry } from './lifecycle.ts';
export { QuorateModule } from './module.ts';
export type {
  QuorateModuleAsyncOptions,
  QuorateModuleOptions,
  QuorateOptionsFactory,
  RegisterQueueOptions,
} from './options.ts';
