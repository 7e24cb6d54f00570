import type { Json } from '@quorate/patterns/crdt';
import type { DataMetrics, InspectionRequest, InspectionResponses } from './inspection/protocol.ts';
import type { StorageNode } from './partitions/placement/ring.ts';
import type { LocalPartition, PartitionAssignment } from './partitions/placement/ring-view.ts';
import type { PresenceEntry } from './presence/roster.ts';

/** @deprecated Use {@link StorageNode}. */
export type Keeper = StorageNode;

/** @deprecated Use {@link PartitionAssignment}. */
export type KeptPartition = PartitionAssignment;

/** @deprecated Use {@link LocalPartition}. */
export type HeldPartition = LocalPartition;

/** @deprecated Use {@link PresenceEntry}. */
export type Present<T = Json> = PresenceEntry<T>;

/** @deprecated Use {@link DataMetrics}. */
export type DataFigures = DataMetrics;

/** @deprecated Use {@link InspectionRequest}. */
export type Question = InspectionRequest;

/** @deprecated Use {@link InspectionResponses}. */
export type Answers = InspectionResponses;
