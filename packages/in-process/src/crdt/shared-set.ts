import { orSet } from '@quorate/patterns/crdt';
import { Replica, type Shared, type SharedOptions } from './replica.ts';

/** A replica of a set CRDT. Iteration is in sorted order. */
export interface SharedSet extends Shared, Iterable<string> {
  /** The elements, sorted. */
  readonly value: string[];
  /** The number of elements. */
  readonly size: number;
  /** Returns whether the set contains `element`. */
  has(element: string): boolean;
  /** Adds `element`. */
  add(element: string): void;
  /** Removes `element`. A concurrent `add` on another replica wins. */
  delete(element: string): void;
  /** Removes all elements that this replica has seen. */
  clear(): void;
}

/**
 * Creates a replica of a set CRDT of strings (observed-remove set). Changes apply locally at once, also offline.
 * Replicas that have merged the same changes have the same elements. An add wins over a concurrent delete.
 *
 * @example
 * const tags = sharedSet();
 * tags.add('urgent');
 * socket.send(tags.changes());
 */
export function sharedSet(options: SharedOptions = {}): SharedSet {
  const replica = new Replica('sharedSet', orSet, options);
  const elements = (): string[] => orSet.value(replica.state).sort();
  return {
    get value() {
      return elements();
    },
    get size() {
      return orSet.value(replica.state).length;
    },
    has: (element) => orSet.has(replica.state, element),
    add: (element) => replica.change(orSet.add(replica.state, element, replica.actor)),
    delete: (element) => replica.change(orSet.remove(replica.state, element)),
    clear: () => replica.change(orSet.clear(replica.state)),
    [Symbol.iterator]: () => elements()[Symbol.iterator](),
    changes: () => replica.changes(),
    merge: (received) => replica.merge(received),
    save: () => replica.save(),
  };
}
