/** The inspection protocol: JSON requests and responses over a client connection to the data port. */
import type { MemberState } from '@quorate/patterns/detection';
import type { AcceptedLoss } from '../partitions/lifecycle/data-loss.ts';
import type { PartitionFigures } from '../partitions/partitions.ts';
import type { KindName } from '../records/kinds.ts';

/** An operator's request to a process of the shared store. */
export type InspectionRequest =
  /** Lists the known members. */
  | { readonly ask: 'members' }
  /** Lists the stores. */
  | { readonly ask: 'stores' }
  /** Lists the keys that have a value, in order: at most `limit` of them, starting after `after`. */
  | {
      readonly ask: 'keys';
      readonly store: string;
      readonly prefix?: string | undefined;
      readonly after?: string | undefined;
      readonly limit?: number | undefined;
    }
  /** Reads one key. */
  | { readonly ask: 'key'; readonly store: string; readonly key: string }
  /** Returns the partition assignments of the stores with `replicas`. */
  | { readonly ask: 'ring' }
  /** Starts handing this process's partitions to others, and reports how many are left. Repeat it until it is done. */
  | { readonly ask: 'drain' }
  /** Gives up the data that is unavailable. With `isDryRun`, it only reports what that is. */
  | { readonly ask: 'acceptLoss'; readonly isDryRun?: boolean | undefined }
  /** Adds these data ports as seeds, and shares data with the processes found there. */
  | { readonly ask: 'join'; readonly seeds: readonly string[] }
  /** Lists the keys that this process uses most, up to `limit`. */
  | { readonly ask: 'hot'; readonly limit?: number | undefined }
  /** Lists some of the keys that have concurrent values. */
  | { readonly ask: 'siblings' }
  /** Returns the metrics. */
  | { readonly ask: 'figures' };

export interface SeenMember {
  /** The `host:port` of the member's data port. */
  readonly address: string;
  readonly state: MemberState['rank'];
  /** The wall-clock time at which the responding process learned of this state. */
  readonly sinceMs: number;
  /** The member's start time, by its own clock. */
  readonly startedMs: number;
  /** Whether there is a connection. True for the responding process itself. */
  readonly isConnected: boolean;
  /**
   * Whether the member's data has been received since it connected. True for the responding process itself.
   */
  readonly isHeard?: boolean;
  /**
   * The φ suspicion level of the member's silence on partition requests. From 8 on, calls avoid it.
   */
  readonly suspicion?: number;
  /** Whether this is the responding process. */
  readonly isSelf: boolean;
}

export interface SeenStore {
  readonly name: string;
  readonly type: KindName | 'expiring';
  /** The number of keys that have a value. With `replicas`, only those stored in this process. */
  readonly keys: number;
  /** The number of keys that only record a removal. */
  readonly removed: number;
  /** Set if the store has `replicas`, so that this process has only part of it. */
  readonly isPart?: true;
}

export interface SeenKeys {
  readonly keys: readonly string[];
  /** Whether more keys follow. */
  readonly hasMore: boolean;
}

export interface SeenKey {
  readonly type: KindName | 'expiring';
  /** The value as JSON. For a register, all concurrent values, latest first. */
  readonly value: unknown;
  /** The encoded size, including metadata. */
  readonly bytes: number;
}

export interface SeenPartition {
  readonly replicas: number;
  readonly partition: number;
  readonly epoch: number;
  readonly owners: readonly string[];
  /** The replicas after the current move. Equal to `owners` if the partition is not moving. */
  readonly next: readonly string[];
  /** Whether a Raft cluster has committed this assignment. */
  readonly isCommitted?: boolean;
}

export interface SeenRing {
  readonly keepers: readonly { readonly name: string; readonly zone?: string | undefined }[];
  readonly partitions: readonly SeenPartition[];
}

export interface SeenSiblings {
  readonly store: string;
  readonly key: string;
  /** The beginnings of the JSON of some of the values, latest first. */
  readonly values: readonly string[];
}

export interface SeenDraining {
  /** The address of the draining process. */
  readonly address: string;
  /** The number of partitions that it still owns or holds hints for. */
  readonly left: number;
  /** Whether other processes have all its data, of all stores. */
  readonly isDone?: boolean;
}

/** One process's activity, averaged over the last 10 to 20 seconds. */
export interface SeenHeat {
  /** Reads and writes per second, over all keys. */
  readonly perSecond: number;
  /** The most used keys, in descending order. */
  readonly keys: readonly SeenHotKey[];
}

export interface SeenHotKey {
  readonly store: string;
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** Whether the key is used so heavily that its replicas carry more load than the others. */
  readonly isHot: boolean;
}

/** The metrics of one process of the shared store. Counts are since the process started. */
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
