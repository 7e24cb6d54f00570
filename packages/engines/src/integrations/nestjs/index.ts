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
  Trigger,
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
  TriggerDecoratorOptions,
} from './options.ts';
