export type { HistoryLimits } from '../core/service/compactor.ts';
export type { Passwords } from '../core/users/passwords.ts';
export { type CoreNodeConfig, type CrdtStores, NodeConfigError } from './config.ts';
export { type CoreNode, startCoreNode } from './core-node.ts';
export { clusterIdOf, founderIdOf } from './founder-ids.ts';
export { logHealth } from './health-log.ts';
export type { NodeRanges } from './node-ranges.ts';
export { type RecoverConfig, type RecoveryReport, recoverDataDirectory } from './recover.ts';
export { type RestoreConfig, type Restored, restoreDataDirectory } from './restore.ts';
