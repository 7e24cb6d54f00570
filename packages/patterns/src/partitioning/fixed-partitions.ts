/**
 * Fixed partitions: keys are hashed to a fixed number of partitions, and a table maps each partition to its nodes.
 * Rebalancing moves whole partitions, and a key never changes partition. Use `planPlacement` to compute the table.
 * Dynamo, SOSP 2007, section 6.2 (strategy 3); Joshi, "Patterns of Distributed Systems", "Fixed Partitions".
 *
 * Immutable. Each table has an epoch, which requests carry so that stale routing can be detected. If partitions move
 * independently and updates arrive in any order, use `adopt` with per-partition epochs. Tables that have adopted the
 * same entries then agree.
 */
import { hashKey } from './key-hash.ts';

export const PARTITIONS_MAX = 65_536;

/**
 * A table's epoch relative to a request's. If `behind`, the receiver must fetch a newer table before responding. If
 * `ahead`, the sender must.
 */
export type EpochStanding = 'current' | 'behind' | 'ahead';

/**
 * Returns a key's partition, from 0 to `count` − 1: its MurmurHash3 modulo `count`. This mapping will never change.
 * Throws `RangeError` unless `count` is from 1 to 65,536. O(key length).
 */
export function partitionOf(key: string, count: number): number {
  expectCount(count);
  return hashKey(key) % count;
}

function expectCount(count: number): void {
  if (!Number.isInteger(count) || count < 1 || count > PARTITIONS_MAX)
    throw new RangeError(`a table must have 1 to ${PARTITIONS_MAX} partitions, got ${count}`);
}

/** A versioned assignment of one partition. */
export interface PartitionEntry {
  readonly epoch: number;
  /** The entry's author. Between entries with the same epoch, the greater name wins. */
  readonly by: string;
  /** The distinct nodes that hold the partition. */
  readonly nodes: readonly string[];
}

export class PartitionTable<Entry extends PartitionEntry = PartitionEntry> {
  /** Increases by one with each change. */
  readonly epoch: number;
  /** The nodes that hold each partition, leader first. Empty for an unassigned partition. */
  readonly replicas: readonly (readonly string[])[];
  /** The last adopted entry of each partition. All are undefined in a table created by `of` or `change`. */
  readonly entries: readonly (Entry | undefined)[];

  private constructor(
    epoch: number,
    replicas: readonly (readonly string[])[],
    entries: readonly (Entry | undefined)[] = replicas.map(() => undefined),
  ) {
    this.entries = entries;
    this.epoch = epoch;
    this.replicas = replicas;
  }

  /**
   * Creates a table of `count` unassigned partitions at epoch 0. Choose at least ten per node for the largest expected
   * cluster. Throws `RangeError` unless `count` is from 1 to 65,536.
   */
  static empty<Entry extends PartitionEntry = PartitionEntry>(count: number): PartitionTable<Entry> {
    expectCount(count);
    return new PartitionTable<Entry>(
      0,
      Array.from({ length: count }, () => []),
    );
  }

  /** Restores a stored table. Throws `RangeError` for an invalid partition count or epoch, or a duplicate replica. */
  static of(epoch: number, replicas: readonly (readonly string[])[]): PartitionTable {
    expectCount(replicas.length);
    if (!Number.isSafeInteger(epoch) || epoch < 0)
      throw new RangeError(`the epoch of a table must be a non-negative integer, got ${epoch}`);
    replicas.forEach((nodes, partition) => {
      if (new Set(nodes).size < nodes.length)
        throw new RangeError(`the replicas of partition ${partition} must be distinct nodes, got ${nodes.join(', ')}`);
    });
    return new PartitionTable(epoch, replicas);
  }

  get count(): number {
    return this.replicas.length;
  }

  partitionOf(key: string): number {
    return hashKey(key) % this.count;
  }

  /** The nodes that hold a key, the leader first. O(length of the key). */
  replicasOf(key: string): readonly string[] {
    return this.replicas[this.partitionOf(key)]!;
  }

  /** Returns the leader of a key's partition, or undefined if it is unassigned. */
  ownerOf(key: string): string | undefined {
    return this.replicasOf(key)[0];
  }

  /** The partitions that a node holds a replica of. O(partitions). */
  heldBy(node: string): number[] {
    return this.replicas.flatMap((nodes, partition) => (nodes.includes(node) ? [partition] : []));
  }

  /**
   * Returns the next table, with the given partitions reassigned. Throws `RangeError` for an unknown partition.
   * O(partitions).
   */
  change(changes: Iterable<readonly [partition: number, nodes: readonly string[]]>): PartitionTable {
    const replicas = [...this.replicas];
    for (const [partition, nodes] of changes) {
      this.#expectPartition(partition);
      replicas[partition] = [...nodes];
    }
    return PartitionTable.of(this.epoch + 1, replicas);
  }

  /**
   * Returns the next table with this entry, or this table if its entry is the same or newer. Throws `RangeError` for an
   * unknown partition. O(partitions).
   */
  adopt(partition: number, entry: Entry): PartitionTable<Entry> {
    this.#expectPartition(partition);
    if (!isLater(entry, this.entries[partition])) return this;
    const [replicas, entries] = [[...this.replicas], [...this.entries]];
    replicas[partition] = entry.nodes;
    entries[partition] = entry;
    return new PartitionTable(this.epoch + 1, replicas, entries);
  }

  /** Compares this table's epoch with a request's. */
  standing(requestEpoch: number): EpochStanding {
    if (requestEpoch === this.epoch) return 'current';
    return requestEpoch > this.epoch ? 'behind' : 'ahead';
  }

  #expectPartition(partition: number): void {
    if (this.replicas[partition] === undefined)
      throw new RangeError(`there is no partition ${partition}: they are numbered from 0 to ${this.count - 1}`);
  }
}

function isLater(entry: PartitionEntry, other: PartitionEntry | undefined): boolean {
  if (other === undefined) return true;
  return entry.epoch === other.epoch ? entry.by > other.by : entry.epoch > other.epoch;
}
