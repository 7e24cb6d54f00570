export { measureOperations } from './metrics.ts';
export { measureProblems } from './problems.ts';
export { measureQueues, type QueueSource } from './queues.ts';
export { measureStreams, type StreamSource } from './streams.ts';
