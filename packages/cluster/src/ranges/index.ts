export type { DrainOptions, RangeAdministration, RangeCallOptions } from './client/range-administration.ts';
export type { EngineChange, EngineEntry, RangeEngine } from './machine/engine.ts';
export type { RangesRecovery, RecoveredSpan } from './offline/salvage.ts';
export type { RangeNodeStatus, RangeStatus, RangesStatus, ReplicaSummary } from './protocol/status.ts';
export type { RangeCounters } from './range-service.ts';
export type { RangesConfig } from './settings.ts';
