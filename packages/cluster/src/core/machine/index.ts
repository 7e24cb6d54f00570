export { ALARMS_MAX } from '../../commands/alarm.ts';
export { LEASE_TTL_SECONDS_MIN, LEASES_MAX } from '../../commands/lease-grant.ts';
export { MEMBERS_MAX } from '../../commands/members.ts';
export { needsSpace } from '../../commands/table.ts';
export { CoreMachine, type CoreMachineOptions, type CoreProposal } from './core-machine.ts';
export { type KeyRange, keyRange } from './keys/key-range.ts';
export type { Lease, LeaseListener } from './leases/replicated-leases.ts';
export { plainResponse, Reply } from './reply.ts';
export { type ForeignState, type ForeignVersion, foreignSnapshot } from './snapshots/foreign-state.ts';
export { foundingSnapshot, type SnapshotSummary, summarizeSnapshot } from './snapshots/snapshot-copies.ts';
export { SNAPSHOT_VERSION } from './snapshots/snapshot-format.ts';
export {
  SESSION_REPLIES_BYTES_MAX,
  SESSION_WINDOW_MAX,
  SESSIONS_MAX,
} from './state.ts';
export type { StateHash } from './state-hash.ts';
export { WatchHub } from './watch-hub.ts';
