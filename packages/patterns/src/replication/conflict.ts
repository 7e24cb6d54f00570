/**
 * Conflict detection and resolution for a record that several leaders write concurrently. Parker et al., "Detection of
 * Mutual Inconsistency in Distributed Systems", 1983; Almeida et al., DAIS 2014 (dotted version vector sets); DeCandia
 * et al., "Dynamo", SOSP 2007, section 4.4.
 *
 * A version is kept until a write that has seen it replaces it. Conflicts are resolved on read, without writing.
 * Leaders that resolve the same conflict concurrently therefore create no new one, and replicas with the same versions
 * read the same value.
 *
 * Records are immutable. A write supersedes all versions on its leader unless it passes an older context, so there is
 * normally at most one sibling per leader.
 */
import { compareNodeTimestamps, DottedVersionVectorSet, type NodeTimestamp, type VectorClock } from '../time/index.ts';

/** One version. `value` is undefined when the record was deleted. */
export interface RecordVersion<V> {
  readonly value: V | undefined;
  /** The leader's hybrid timestamp, made unique by its node id. Used only to order concurrent versions. */
  readonly stamp: NodeTimestamp;
}

export type ConflictResolution<V> =
  /** Return all concurrent versions. Nothing is lost, and the application decides. */
  | { readonly kind: 'keep-siblings' }
  /**
   * Return the version with the highest timestamp. The other concurrent writes, although acknowledged, are lost when
   * the record is next overwritten.
   */
  | { readonly kind: 'last-writer' }
  /** Merge all versions into one value, ignoring concurrent deletions. `merge` must pass `checkMerge`. */
  | { readonly kind: 'merge'; readonly merge: (a: V, b: V) => V };

export interface Resolved<V> {
  /** The resolved values: empty if the record does not exist, and several only with `keep-siblings`. */
  readonly values: readonly V[];
  /** Concurrent versions that the resolution left out. */
  readonly hidden: readonly V[];
}

/**
 * An immutable record that keeps concurrent writes as siblings until a later write supersedes them.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/kinds.ts.
 */
export class ReplicatedRecord<V> {
  static none<V>(): ReplicatedRecord<V> {
    return new ReplicatedRecord<V>(DottedVersionVectorSet.of<RecordVersion<V>>([]));
  }

  /** The underlying version set, for codecs and read repair. */
  readonly versions: DottedVersionVectorSet<RecordVersion<V>>;

  constructor(versions: DottedVersionVectorSet<RecordVersion<V>>) {
    this.versions = versions;
  }

  /** The number of concurrent versions. More than one means a conflict. */
  get siblings(): number {
    return this.versions.size;
  }

  /** The causal context to give a reader, which passes it back with its next write. */
  get context(): VectorClock {
    return this.versions.context;
  }

  /**
   * Writes `value` on the leader `actor`, or deletes the record if it is undefined. The write supersedes the versions
   * that `context` covers; by default, all of them.
   */
  write(
    value: V | undefined,
    by: { readonly actor: string; readonly stamp: NodeTimestamp; readonly context?: VectorClock },
  ): ReplicatedRecord<V> {
    const version = { value, stamp: by.stamp };
    const written = DottedVersionVectorSet.write<RecordVersion<V>>(by.context ?? this.context, version);
    return new ReplicatedRecord(written.update(by.actor, this.versions));
  }

  /** Merges two replicas of the record. Commutative, associative and idempotent. */
  merge(other: ReplicatedRecord<V>): ReplicatedRecord<V> {
    return new ReplicatedRecord(this.versions.merge(other.versions));
  }

  /** Resolves concurrent versions for a reader. O(siblings · log siblings). */
  resolve(resolution: ConflictResolution<V>): Resolved<V> {
    // Newest first. Ties (after a node is restored from a backup) keep their dot order, which all replicas share.
    const versions = this.versions.values.sort((a, b) => compareNodeTimestamps(b.stamp, a.stamp));
    const live = versions.flatMap(({ value }): V[] => (value === undefined ? [] : [value]));
    switch (resolution.kind) {
      case 'keep-siblings':
        return { values: live, hidden: [] };
      case 'last-writer': {
        const last = versions[0]?.value;
        return last === undefined ? { values: [], hidden: live } : { values: [last], hidden: live.slice(1) };
      }
      case 'merge':
        return live.length === 0 ? { values: [], hidden: [] } : { values: [live.reduce(resolution.merge)], hidden: [] };
    }
  }
}

/**
 * Tests that `merge` is idempotent, commutative and associative on all triples of `samples`. Returns a description of
 * the first violation, or undefined. O(samples³).
 *
 * These laws matter because several leaders write back resolved values, which are then merged with each other and with
 * their inputs. Without them, updates are counted twice or replicas never converge.
 */
export function checkMerge<V>(
  merge: (a: V, b: V) => V,
  samples: readonly V[],
  equals: (a: V, b: V) => boolean,
): string | undefined {
  const broken = (law: string, got: V, wanted: V, ...from: V[]): string | undefined =>
    equals(got, wanted)
      ? undefined
      : `${law}: the inputs ${from.map((one) => JSON.stringify(one)).join(', ')} gave ${JSON.stringify(got)} and ${JSON.stringify(wanted)}`;
  for (const a of samples) {
    const idempotent = broken('idempotent', merge(a, a), a, a);
    if (idempotent !== undefined) return idempotent;
    for (const b of samples) {
      const found =
        broken('commutative', merge(a, b), merge(b, a), a, b) ??
        samples.map((c) => broken('associative', merge(merge(a, b), c), merge(a, merge(b, c)), a, b, c)).find(Boolean);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}
