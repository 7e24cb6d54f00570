export { ActorError, type ActorErrorCode } from './actor-error.ts';
export {
  type AskCounts,
  type AskEffect,
  type AskFailure,
  type AskInput,
  Asks,
  type AsksOptions,
  deadlineOnArrival,
} from './asks.ts';
export { type Call, type CallChain, cycleOf } from './call-chain.ts';
export { type ActorContext, type Handler, LocalActors, type LocalActorsOptions } from './local-actors.ts';
export { Mailbox, type MailboxCounts, type MailboxOptions, type Offer, type Overflow } from './mailbox.ts';
export { RestartIntensity, type RestartIntensityOptions } from './supervision/restart-intensity.ts';
export { SupervisionTree, type TreeEffect, type TreeInput, type TreeSpec } from './supervision/supervision-tree.ts';
export type {
  ChildEnd,
  ChildSpec,
  Directive,
  DownReason,
  RestartType,
  StopPolicy,
  Strategy,
  SupervisorEffect,
  SupervisorInput,
  SupervisorOptions,
} from './supervision/supervision-types.ts';
export { Supervisor } from './supervision/supervisor.ts';
export type {
  ActorOptions,
  Reentrancy,
  Rejection,
  TurnEffect,
  TurnInput,
  TurnSchedulerOptions,
} from './turn-types.ts';
export { TurnScheduler } from './turns.ts';
export { ActorDirectory } from './virtual/actor-directory.ts';
export { ActorHost } from './virtual/actor-host.ts';
export type {
  ActorDirectoryOptions,
  DirectoryEffect,
  DirectoryInput,
  DirectorySnapshot,
  PartitionOwner,
} from './virtual/directory-types.ts';
export { FenceTable, type FenceTableOptions, type FenceToken } from './virtual/fence-table.ts';
export type {
  ActorHostOptions,
  DeactivationReason,
  Fence,
  HostEffect,
  HostInput,
  HostRejection,
} from './virtual/host-types.ts';
export { type PartitionPlacement, placeByHash, placeEvenly } from './virtual/partition-placement.ts';
export { Passivation, type PassivationOptions } from './virtual/passivation.ts';
export {
  type Probe,
  type WaitForEffect,
  WaitForGraph,
  type WaitForGraphOptions,
  type WaitForInput,
} from './wait-for-graph.ts';
