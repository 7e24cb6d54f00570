export { CronRegistry } from './cron-registry.ts';
export {
  Consume,
  ConsumeBatches,
  Cron,
  getQueueToken,
  getStreamToken,
  getWorkflowToken,
  InjectCoordinator,
  InjectQueue,
  InjectStream,
  InjectWorkflow,
  Interval,
  Processor,
  WorkerHost,
  WorkflowHost,
  WorkflowProcessor,
} from './decorators.ts';
export { QuorateModule } from './module.ts';
export type {
  CronOptions,
  CronSchedule,
  QuorateModuleAsyncOptions,
  QuorateModuleOptions,
  QuorateOptionsFactory,
  RegisterContractOptions,
  RegisterQueueOptions,
  RegisterStreamOptions,
  RegisterWorkflowOptions,
} from './options.ts';
