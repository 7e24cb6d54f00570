import { type Codec, type Dated, dated, jsonCodec, latestFirst, mvRegister, orMap } from '@quorate/patterns/crdt';
import { runtimeOf } from '../platform/runtime.ts';
import { frozenJson, type Json } from './json.ts';
import { Replica, type Shared, type SharedOptions } from './replica.ts';

/** A replica of a map CRDT. Iteration is in key order. */
export interface SharedMap<V> extends Shared, Iterable<[key: string, value: V]> {
  /** The entries as a plain object. */
  readonly value: Record<string, V>;
  /** The number of keys. */
  readonly size: number;
  /** Returns the value of `key`. It is frozen; call `set` to change it. */
  get(key: string): V | undefined;
  /**
   * Returns all values that were set concurrently, starting with the one `get` returns. The next `set` replaces them
   * all.
   */
  getAll(key: string): V[];
  /** Returns whether `key` has a value. */
  has(key: string): boolean;
  /** Stores a copy of `value`. Throws if it is not a JSON value. */
  set(key: string, value: V): void;
  /** Removes `key`. A concurrent `set` on another replica wins. */
  delete(key: string): void;
}

/** Stores values without copying them: `set` has already copied, frozen and validated them. */
const writtenCodec: Codec<Dated<Json>> = { ...dated(jsonCodec), keep: (written) => written };
const register = mvRegister(writtenCodec);
const type = orMap(register);

/**
 * Creates a replica of a map CRDT with JSON values. Changes apply locally at once, also offline. Replicas that have
 * merged the same changes have the same entries.
 *
 * A write replaces the whole value, and every earlier write that its replica has seen. Of concurrent writes, `get`
 * returns the one with the latest wall-clock time, and `getAll` returns all.
 *
 * @example
 * const profile = sharedMap();
 * profile.set('theme', 'dark');
 * socket.send(profile.changes());
 */
export function sharedMap<V = Json>(options: SharedOptions = {}): SharedMap<V> {
  const replica = new Replica('sharedMap', type, options);
  const { clock } = runtimeOf(options);
  const getAll = (key: string): V[] => {
    const found = type.get(replica.state, key);
    if (found === undefined) return [];
    return latestFirst(register.value(found)) as V[];
  };
  const get = (key: string): V | undefined => getAll(key)[0];
  const entries = (): [string, V][] =>
    type
      .keys(replica.state)
      .sort()
      .map((key) => [key, get(key) as V]);
  return {
    get value() {
      return Object.fromEntries(entries());
    },
    get size() {
      return type.keys(replica.state).length;
    },
    get,
    getAll,
    has: (key) => type.get(replica.state, key) !== undefined,
    set(key, value) {
      const written = { atMs: Math.floor(clock.wall()), value: frozenJson(value, `sharedMap: the value of '${key}'`) };
      replica.change(type.update(replica.state, key, (state) => register.set(state, written, replica.actor)));
    },
    delete: (key) => replica.change(type.remove(replica.state, key)),
    [Symbol.iterator]: () => entries()[Symbol.iterator](),
    changes: () => replica.changes(),
    merge: (received) => replica.merge(received),
    save: () => replica.save(),
  };
}
