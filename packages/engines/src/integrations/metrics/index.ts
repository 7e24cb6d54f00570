export { measureOperations } from './metrics.ts';
export { measureQueues, type QueueSource } from './queues.ts';
