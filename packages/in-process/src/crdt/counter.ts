import { pnCounter } from '@quorate/patterns/crdt';
import { Replica, type Shared, type SharedOptions } from './replica.ts';

/** A replica of a counter CRDT. */
export interface Counter extends Shared {
  /** The sum of all changes that this replica has seen. */
  readonly value: number;
  /** Adds an integer, which may be negative. Default 1. */
  add(by?: number): void;
}

/**
 * Creates a replica of a counter CRDT (PN-counter). Changes apply locally at once, also offline. Replicas that have
 * merged the same changes have the same value. It cannot enforce a bound, such as stock that must not fall below 0.
 *
 * @example
 * const [here, there] = [counter(), counter()];
 * here.add(2);
 * there.merge(here.changes()); // there.value is 2
 */
export function counter(options: SharedOptions = {}): Counter {
  const replica = new Replica('counter', pnCounter, options);
  return {
    get value() {
      return pnCounter.value(replica.state);
    },
    add(by = 1) {
      if (!Number.isSafeInteger(by)) throw new TypeError(`counter: the amount to add must be an integer, not ${by}`);
      if (by > 0) replica.change(pnCounter.increment(replica.state, replica.actor, by));
      if (by < 0) replica.change(pnCounter.decrement(replica.state, replica.actor, -by));
    },
    changes: () => replica.changes(),
    merge: (received) => replica.merge(received),
    save: () => replica.save(),
  };
}
