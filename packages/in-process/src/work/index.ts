export { type Actor, type ActorHandler, type ActorOptions, actor } from './actor.ts';
export { type FailureDetector, type FailureDetectorOptions, failureDetector } from './failure-detector.ts';
export { type Idempotent, type IdempotentOptions, idempotent } from './idempotent.ts';
export { type OutboxEvent, type OutboxOptions, type OutboxRelay, outbox } from './outbox.ts';
export type { OutboxMessages } from './outbox-messages.ts';
export { SagaError, type SagaOptions, type SagaStep, saga } from './saga.ts';
