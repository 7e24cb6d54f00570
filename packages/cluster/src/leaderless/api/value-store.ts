import { deleteMany, getMany, scan } from '@quorate/patterns/channels';
import type { KindName } from '../records/kinds.ts';
import { withBulkSession } from '../sessions/session.ts';
import { Store } from './store.ts';
import { listOptionsOf, type ReadOptions, type WriteOptions } from './store-options.ts';

/** A store whose keys are read as values of type `V`. */
export abstract class ValueStore<K extends KindName, V> extends Store<K> {
  /** Returns a key's value. */
  abstract get(key: string, options?: ReadOptions): Promise<V>;

  /** Returns the values of several keys, in the order given. */
  getMany(keys: Iterable<string>, options?: ReadOptions): Promise<V[]> {
    return withBulkSession(options, () =>
      getMany(
        keys,
        (key) => this.get(key, options),
        () => this.nextTurn(),
      ),
    );
  }

  /** Iterates over the keys that start with `prefix` and their values, in key order. Values are read 256 at a time. */
  scan(prefix: string = '', options?: ReadOptions): AsyncIterableIterator<[key: string, value: Exclude<V, undefined>]> {
    return scan(
      () => this.keys(prefix, listOptionsOf(options)),
      (key) => this.get(key, options) as Promise<Exclude<V, undefined>>,
      () => this.nextTurn(),
    );
  }

  /** Deletes several keys, not atomically. After a rejection with outcome `unknown`, some may have been deleted. */
  deleteMany(keys: Iterable<string>, options?: WriteOptions): Promise<void> {
    return withBulkSession(options, () =>
      deleteMany(
        keys,
        (key) => this.delete(key, options),
        () => this.nextTurn(),
      ),
    );
  }
}
