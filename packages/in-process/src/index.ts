export {
  type CallContext,
  type CircuitState,
  ResilienceError,
  type ResilienceErrorCode,
  type ResilienceEvent,
} from '@quorate/patterns/resilience';
export * from './crdt/index.ts';
export * from './hashing/index.ts';
export * from './ids/index.ts';
export type * from './platform/bytes.ts';
export type * from './platform/events.ts';
export * from './platform/response-error.ts';
export type * from './platform/runtime.ts';
export * from './resilience/index.ts';
export * from './work/index.ts';
