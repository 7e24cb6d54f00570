export type { DrainStrategy } from '../engine/drain.ts';
export { DeterminismError } from '../engine/guard.ts';
export type { WorldObservation } from '../engine/observation.ts';
export type { Trace, TraceEntry, TraceMode } from '../engine/trace.ts';
export type * from './process-parts.ts';
export type * from './runner.ts';
export type * from './sim-node.ts';
export * from './world.ts';
