/**
 * How to compare and merge the states that replicas hold for one key. `ReadRepair` takes this as an option, so that it
 * works with both siblings and last-writer-wins.
 */
import {
  type CausalOrder,
  compareNodeTimestamps,
  type DottedVersionVectorSet,
  type NodeTimestamp,
} from '../time/index.ts';
import type { ReplicatedRecord } from './conflict.ts';

export interface Versions<S> {
  /** How `a` compares with `b`. */
  compare(a: S, b: S): CausalOrder;
  /** Returns the least upper bound of two states. */
  merge(a: S, b: S): S;
}

/** Siblings with dotted version vectors: concurrent values are kept side by side. */
export function dottedVersions<V>(): Versions<DottedVersionVectorSet<V>> {
  return { compare: (a, b) => a.compare(b), merge: (a, b) => a.merge(b) };
}

/** For `ReplicatedRecord` states, which are compared by their sibling sets. */
export function recordVersions<V>(): Versions<ReplicatedRecord<V>> {
  return { compare: (a, b) => a.versions.compare(b.versions), merge: (a, b) => a.merge(b) };
}

/** Last-writer-wins by hybrid timestamp. One of two concurrent writes is lost, even if both were acknowledged. */
export function lastWriterVersions<S extends { readonly stamp: NodeTimestamp }>(): Versions<S> {
  return {
    compare: (a, b) => {
      const order = compareNodeTimestamps(a.stamp, b.stamp);
      return order === 0 ? 'equal' : order < 0 ? 'before' : 'after';
    },
    merge: (a, b) => (compareNodeTimestamps(a.stamp, b.stamp) >= 0 ? a : b),
  };
}

/**
 * For states with their own merge function, such as CRDTs. It must return its first argument if the second adds
 * nothing.
 */
export function mergingVersions<S>(merge: (a: S, b: S) => S): Versions<S> {
  return {
    compare: (a, b) => {
      const [isAfter, isBefore] = [merge(a, b) === a, merge(b, a) === b];
      if (isAfter && isBefore) return 'equal';
      if (isAfter) return 'after';
      return isBefore ? 'before' : 'concurrent';
    },
    merge,
  };
}
