export { type CellChange, type CellEdit, type CellShare, type CellStore, Cells } from './api/cell-store.ts';
export type { GatewayLink } from './api/gateway-link.ts';
export type { Store, StoreChange } from './api/store.ts';
export type { ListOptions, ReadOptions, StoreOptions, WriteOptions } from './api/store-options.ts';
export type {
  CounterStore,
  MapStore,
  RegisterStore,
  SetStore,
} from './api/stores.ts';
export type { TextStore } from './api/text-store.ts';
export type { Channel } from './broadcast/channels.ts';
export { DataNode, type DataNodeConfig, type StoreTypes } from './data-node.ts';
export type { StoreDiskOptions } from './disk/opening.ts';
export { StoreDisk } from './disk/store-disk.ts';
export type { ExpiringOptions, ExpiringStore } from './expiry/expiring-store.ts';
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
} from './inspection/protocol.ts';
export type { AcceptedLoss } from './partitions/lifecycle/data-loss.ts';
export type { StorageNode } from './partitions/placement/ring.ts';
export type { LocalPartition, PartitionAssignment, RingView } from './partitions/placement/ring-view.ts';
export type { Presence } from './presence/presence.ts';
export type { PresenceChange, PresenceEntry } from './presence/roster.ts';
export type { Session } from './sessions/session.ts';
