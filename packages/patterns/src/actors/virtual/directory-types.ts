import type { PlacementNode } from '../../partitioning/nodes.ts';
import type { PartitionPlacement } from './partition-placement.ts';

export interface ActorDirectoryOptions {
  /**
   * Number of partitions that actors are hashed to. It can never change, so allow at least ten per host at the largest
   * expected size.
   */
  readonly partitions: number;
  /** How long a host's lease lasts without renewal. Must match the hosts' setting. */
  readonly leaseMs: number;
  /** Maximum number of concurrent partition hand-offs. Default 16. */
  readonly movesMax?: number;
  /** Maximum number of hosts. Default 1,000. */
  readonly hostsMax?: number;
  /** Default `placeByHash()`. */
  readonly placement?: PartitionPlacement;
}

export type DirectoryInput =
  /**
   * Registers a host. Its id identifies one run of a process and must never be reused. May be retried until the lease
   * is renewed.
   */
  | { readonly kind: 'join'; readonly host: PlacementNode }
  /** Renews the host's lease. */
  | { readonly kind: 'renew'; readonly host: string; readonly id: number }
  /** Starts a graceful leave, in which the host hands off its partitions. */
  | { readonly kind: 'leave'; readonly host: string }
  /** The host acknowledges a grant. */
  | { readonly kind: 'confirmed'; readonly host: string; readonly partition: number; readonly generation: number }
  /** The host has stopped all actors of the partition and will start none in this generation. */
  | { readonly kind: 'released'; readonly host: string; readonly partition: number; readonly generation: number }
  | { readonly kind: 'tick' };

export type DirectoryEffect =
  /** May be resent. `generation` is higher than every earlier generation of any partition. */
  | { readonly kind: 'grant'; readonly host: string; readonly partition: number; readonly generation: number }
  /** May be sent again. */
  | { readonly kind: 'revoke'; readonly host: string; readonly partition: number; readonly generation: number }
  | { readonly kind: 'renewed'; readonly host: string; readonly id: number }
  /** The host is not registered and owns nothing. It may join under a new id. */
  | { readonly kind: 'unknown-host'; readonly host: string }
  /** The host has handed off all its partitions. */
  | { readonly kind: 'left'; readonly host: string }
  /** The host's lease expired, and its partitions are reassigned. */
  | { readonly kind: 'expired'; readonly host: string }
  /** The join was rejected because `hostsMax` is reached. */
  | { readonly kind: 'refused'; readonly host: string };

export interface PartitionOwner {
  readonly host: string;
  readonly generation: number;
}

/** The directory's durable state, as plain data. It excludes leases, which restart on restore. */
export interface DirectorySnapshot {
  readonly generation: number;
  readonly hosts: readonly { readonly host: PlacementNode; readonly isLeaving: boolean }[];
  readonly owners: readonly (PartitionOwner | undefined)[];
}
