/** What operators ask a process that shares data, and what it says: JSON, over a connection of its own to the data port. */
import type { MemberState } from '@quorate/patterns/detection';
import type { AcceptedLoss } from '../partitions/lifecycle/data-loss.ts';
import type { PartitionFigures } from '../partitions/partitions.ts';
import type { KindName } from '../records/kinds.ts';

/** An operator's request to a process of the shared store. */
export type InspectionRequest =
  /** Who is there. */
  | { readonly ask: 'members' }
  /** What there is. */
  | { readonly ask: 'stores' }
  /** Keys that hold something, in order; `limit` at most, those behind `after`. */
  | {
      readonly ask: 'keys';
      readonly store: string;
      readonly prefix?: string | undefined;
      readonly after?: string | undefined;
      readonly limit?: number | undefined;
    }
  /** What one key holds. */
  | { readonly ask: 'key'; readonly store: string; readonly key: string }
  /** Who keeps the keys of stores that not all processes have. */
  | { readonly ask: 'ring' }
  /** Give the partitions that this process keeps to others, and say how many are left: to be asked again until it is done. */
  | { readonly ask: 'drain' }
  /** Gives up the data that is unavailable. With `isDryRun`, it only reports what that is. */
  | { readonly ask: 'acceptLoss'; readonly isDryRun?: boolean | undefined }
  /** Look for others at these data ports too, and share data with them from then on. */
  | { readonly ask: 'join'; readonly seeds: readonly string[] }
  /** Which keys this process uses most; `limit` at most. */
  | { readonly ask: 'hot'; readonly limit?: number | undefined }
  /** Which keys hold several values, because they were set at once: some of them. */
  | { readonly ask: 'siblings' }
  /** Numbers to watch. */
  | { readonly ask: 'figures' };

export interface SeenMember {
  /** `host:port` of its data port. */
  readonly address: string;
  readonly state: MemberState['rank'];
  /** Wall clock at which the process that answers learned that it is in this state. */
  readonly sinceMs: number;
  /** By its own clock. */
  readonly startedMs: number;
  /** Data goes to and fro. Of the process itself: true. */
  readonly isConnected: boolean;
  /** All that it had when that began has come here. Of the process itself: true. An earlier release does not say. */
  readonly isHeard?: boolean;
  /** φ: how surprising it is that it has not answered what it was asked about partitions. From 8 on calls go round it. An earlier release does not say. */
  readonly suspicion?: number;
  /** The process that answers. */
  readonly isSelf: boolean;
}

export interface SeenStore {
  readonly name: string;
  readonly type: KindName | 'expiring';
  /** Keys that hold something. Of a store with `replicas`: those that this process keeps. */
  readonly keys: number;
  /** Keys of which only the removal is known. */
  readonly removed: number;
  /** It says `replicas`, and this process has a part of it. */
  readonly isPart?: true;
}

export interface SeenKeys {
  readonly keys: readonly string[];
  /** There are more behind the last one. */
  readonly hasMore: boolean;
}

export interface SeenKey {
  readonly type: KindName | 'expiring';
  /** As JSON. Of a register all that were set by processes that did not know of each other's, the latest first. */
  readonly value: unknown;
  /** In memory and on the wire, with what is known of removals. */
  readonly bytes: number;
}

export interface SeenPartition {
  readonly replicas: number;
  readonly partition: number;
  readonly epoch: number;
  readonly owners: readonly string[];
  /** Who keeps it once it has moved: the same, when it stays. */
  readonly next: readonly string[];
  /** A consistent core has agreed to it. Earlier releases do not say. */
  readonly isCommitted?: boolean;
}

export interface SeenRing {
  readonly keepers: readonly { readonly name: string; readonly zone?: string | undefined }[];
  readonly partitions: readonly SeenPartition[];
}

export interface SeenSiblings {
  readonly store: string;
  readonly key: string;
  /** The latest first, as JSON: the beginnings of some. */
  readonly values: readonly string[];
}

export interface SeenDraining {
  /** The process that gives them away. */
  readonly address: string;
  /** Partitions that it still keeps, or holds for others. */
  readonly left: number;
  /** Others have all that it has, of all stores. An earlier release does not say. */
  readonly isDone?: boolean;
}

/** What one process does, as the mean of the last ten to twenty seconds. */
export interface SeenHeat {
  /** Reads and writes of all keys. */
  readonly perSecond: number;
  /** The most used first. */
  readonly keys: readonly SeenHotKey[];
}

export interface SeenHotKey {
  readonly store: string;
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** So much more than others that whoever keeps it has more to do than the rest. */
  readonly isHot: boolean;
}

/** Since the process started, unless it says otherwise. */
/** The metrics of one process of the shared store. */
export interface DataMetrics extends PartitionFigures {
  /** Live processes, including this one. */
  readonly members: number;
  /** Live processes that are currently suspected of having failed. */
  readonly suspected: number;
  /** How often a process has been suspected. */
  readonly suspicions: number;
  /** How often a process has been declared dead. */
  readonly deaths: number;
  /** The local health score, from 0 (healthy) to 7. */
  readonly healthScore: number;
  /** Other processes that this one is connected to. */
  readonly connected: number;
  /** Key changes sent, counted once per recipient. */
  readonly changesSent: number;
  /** Key changes received. */
  readonly changesReceived: number;
  /** Anti-entropy comparisons with other processes. */
  readonly comparisons: number;
  /** Comparisons that found a difference. */
  readonly differences: number;
  /** The number of keys in fully replicated stores. */
  readonly keys: number;
  /** The number of tombstones in those stores. */
  readonly removedKeys: number;
  /** The size of all keys with their metadata, as of the last comparison. */
  readonly bytes: number;
  /** Keys that this process uses so heavily that their replicas carry extra load. */
  readonly hotKeys: number;
  /** Reads and writes per second of the key that this process uses most. */
  readonly hottestPerSecond: number;
}

/** Maps each inspection request to its response. */
export interface InspectionResponses {
  readonly members: readonly SeenMember[];
  readonly stores: readonly SeenStore[];
  readonly keys: SeenKeys;
  readonly key: SeenKey;
  readonly ring: SeenRing;
  readonly drain: SeenDraining;
  readonly acceptLoss: AcceptedLoss;
  readonly join: null;
  readonly hot: SeenHeat;
  readonly siblings: readonly SeenSiblings[];
  readonly figures: DataMetrics;
}
