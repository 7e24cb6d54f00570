import { deleteMany, getMany, scan } from '@quorate/patterns/channels';
import type { KindName } from './kinds.ts';
import { aboutMany } from './session.ts';
import { Store } from './store.ts';
import { listOptionsOf, type ReadOptions, type WriteOptions } from './store-options.ts';

/** A store whose keys an application reads as values of type `V`. */
export abstract class ValueStore<K extends KindName, V> extends Store<K> {
  abstract get(key: string, options?: ReadOptions): Promise<V>;

  /** In the order of the keys. */
  getMany(keys: Iterable<string>, options?: ReadOptions): Promise<V[]> {
    return aboutMany(options, () =>
      getMany(
        keys,
        (key) => this.get(key, options),
        () => this.nextTurn(),
      ),
    );
  }

  /** Keys that begin with `prefix`, sorted, each with what it holds; they are read 256 at a time. */
  scan(prefix: string = '', options?: ReadOptions): AsyncIterableIterator<[key: string, value: Exclude<V, undefined>]> {
    return scan(
      () => this.keys(prefix, listOptionsOf(options)),
      (key) => this.get(key, options) as Promise<Exclude<V, undefined>>,
      () => this.nextTurn(),
    );
  }

  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be gone. */
  deleteMany(keys: Iterable<string>, options?: WriteOptions): Promise<void> {
    return aboutMany(options, () =>
      deleteMany(
        keys,
        (key) => this.delete(key, options),
        () => this.nextTurn(),
      ),
    );
  }
}
