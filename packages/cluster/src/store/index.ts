export type { PresenceChange, PresenceEntry } from './attendance.ts';
export { type CellChange, type CellEdit, type CellShare, type CellStore, Cells } from './cell-store.ts';
export { DataNode, type DataNodeConfig, type StoreTypes } from './data-node.ts';
export type { Answers, DataFigures, HeldPartition, Keeper, KeptPartition, Present, Question } from './deprecated.ts';
export type { StoreDiskOptions } from './disk/opening.ts';
export { StoreDisk } from './disk/store-disk.ts';
export type { ExpiringOptions, ExpiringStore } from './expiring-store.ts';
export { DataClient, DataHandshakeError } from './inspection/data-client.ts';
export type {
  DataMetrics,
  InspectionRequest,
  InspectionResponses,
  SeenDraining,
  SeenHeat,
  SeenHotKey,
  SeenKey,
  SeenKeys,
  SeenMember,
  SeenPartition,
  SeenRing,
  SeenSiblings,
  SeenStore,
} from './inspection/questions.ts';
export type { StorageNode } from './partitions/ring.ts';
export type { LocalPartition, PartitionAssignment, RingView } from './partitions/ring-view.ts';
export type { Presence } from './presence.ts';
export type { Channel } from './publications.ts';
export type { Session } from './session.ts';
export type { Store, StoreChange } from './store.ts';
export type { ListOptions, ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';
export type {
  CounterStore,
  MapStore,
  RegisterStore,
  SetStore,
} from './stores.ts';
export type { TextStore } from './text-store.ts';
