export { type KvCost, type KvCostOptions, measureKvCost } from './cost.ts';
export { KvRun, type KvSeedOptions, type KvSeedResult } from './kv-run.ts';
export type { KvOutcomes } from './kv-workload.ts';
export type { KvShape, KvWorkloadName } from './shape.ts';
