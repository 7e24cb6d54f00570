export { type TraceOptions, traceOperations } from './opentelemetry.ts';
