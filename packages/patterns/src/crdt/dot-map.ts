/**
 * A map from keys to dot stores (DotMap in Almeida et al., JPDC 2018, figure 7). OR-sets and OR-maps are built on it.
 *
 * A *full* map holds everything that is live under its context. A missing key means that all its dots in the context
 * were removed, so merging two full maps must visit every key that they do not share.
 *
 * A *partial* map lists every key that its context affects, with removed keys as empty stores. Merging it visits only
 * those keys. Mutators return partial maps, and merging one into a full map yields a full map. Both forms represent the
 * same lattice but have different encodings.
 */
import { assert } from '../base/index.ts';
import type { DotContext } from '../time/index.ts';
import type { DotStore } from './causal.ts';
import { PersistentMap, PersistentMapBuilder } from './persistent-map/persistent-map.ts';

export interface DotMap<V> {
  readonly entries: PersistentMap<V>;
  /** True for a partial map, in which unlisted keys are unaffected rather than removed. */
  readonly part: boolean;
}

export function dotMapStore<V>(values: DotStore<V>): DotStore<DotMap<V>> {
  const empty: DotMap<V> = { entries: PersistentMap.empty(), part: false };

  const join = (a: DotMap<V>, ca: DotContext, b: DotMap<V>, cb: DotContext): DotMap<V> => {
    if (a === b) return a;
    // A replica with an empty context can adopt a full map unchanged.
    if (!b.part && ca.actors.length === 0) return b;
    const part = a.part && b.part;
    // A partial map lists removed keys as empty, and a full map omits them.
    const listed = (value: V): V | undefined => (part || !values.isEmpty(value) ? value : undefined);
    const rule = {
      both: (mine: V, theirs: V) => listed(values.join(mine, ca, theirs, cb)),
      // If `a` is full and lacks the key, its context tells whether the dots were removed or not yet seen.
      theirs: (theirs: V) => listed(a.part ? theirs : values.join(values.empty, ca, theirs, cb)),
    };
    const mine = (mine: V): V | undefined => listed(values.join(mine, ca, values.empty, cb));
    const entries = a.entries.merge(b.entries, b.part ? rule : { ...rule, mine });
    return entries === a.entries && part === a.part ? a : { entries, part };
  };

  return {
    empty,
    isEmpty: ({ entries, part }) => {
      if (!part) return entries.size === 0;
      for (const [, value] of entries.entries()) if (!values.isEmpty(value)) return false;
      return true;
    },
    join,
    forEachDot: ({ entries }, visit) => {
      entries.forEach((value) => {
        values.forEachDot(value, visit);
      });
    },
    equals: (a, b) =>
      a.part === b.part
        ? a.entries.equals(b.entries, values.equals)
        : liveOf(values, a).equals(liveOf(values, b), values.equals),
    write: ({ entries, part }, writer) => {
      writer.uint(2 * entries.size + (part ? 1 : 0));
      entries.forEach((value, key) => {
        writer.text(key);
        values.write(value, writer);
      });
    },
    read: (reader) => {
      const head = reader.uint();
      const part = head % 2 === 1;
      const read = new PersistentMapBuilder<V>();
      // An entry takes at least 2 bytes: the key length and one byte of the value.
      for (let left = reader.atLeast(Math.floor(head / 2), 2); left > 0; left--) {
        const key = reader.text();
        const value = values.read(reader);
        assert(part || !values.isEmpty(value), `key ${key} of a full map must not be empty`);
        read.add(key, value);
      }
      return { entries: read.build(), part };
    },
  };
}

/** Returns the non-empty entries. */
function liveOf<V>(values: DotStore<V>, { entries }: DotMap<V>): PersistentMap<V> {
  let live = entries;
  entries.forEach((value, key) => {
    if (values.isEmpty(value)) live = live.delete(key);
  });
  return live;
}

/** Returns a partial map with a single key. */
export function partOf<V>(key: string, value: V): DotMap<V> {
  return { entries: PersistentMap.ofOne(key, value), part: true };
}
