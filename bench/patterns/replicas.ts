/** A common interface to the CRDTs of Quorate, Yjs and Automerge. */
import * as Automerge from '@automerge/automerge';
import {
  type Crdt,
  decodeCrdt,
  embedded,
  encodeCrdt,
  lwwRegister,
  type OrMap,
  orMap,
  orSet,
  pnCounter,
  textCodec,
} from '@quorate/patterns/crdt';
import { hybridTimestamp } from '@quorate/patterns/time';
import * as Y from 'yjs';
import type { PeerName } from './row.ts';

export interface Replica {
  /** Makes this replica's i-th change and returns the encoded update for other replicas. */
  change(i: number): Uint8Array;
  /** Makes the first `count` changes, in one transaction if the library supports that. */
  changeAll(count: number): void;
  /** Applies another replica's encoded update or saved state. */
  apply(bytes: Uint8Array): void;
  save(): Uint8Array;
  /** Returns the value as plain, sorted data that can be compared across libraries. */
  value(): unknown;
  /** Reads the whole value, as an application would to display it, and returns its size. */
  read(): number;
  /** Frees WebAssembly memory, which is not garbage collected. */
  free?(): void;
}

export interface Library extends PeerName {
  /** Creates a replica. Actors are numbered from 1. */
  readonly create: (actor: number) => Replica;
}

/** The value of a replica: a counter, a text, a set of keys or a map. */
type Content = number | string | Iterable<string> | ReadonlyMap<string, string>;

function plain(content: Content): unknown {
  if (typeof content === 'number' || typeof content === 'string') return content;
  return content instanceof Map ? Object.fromEntries([...content.entries()].sort(byKey)) : [...content].sort();
}

const byKey = ([a]: [string, unknown], [b]: [string, unknown]): number => (a < b ? -1 : 1);

function amount(content: Content): number {
  if (typeof content === 'number') return content;
  if (typeof content === 'string') return content.length;
  let length = 0;
  for (const item of content) length += item.length;
  return length;
}

/** Returns the key of an actor's i-th change. With 1,000 changes each, consecutive actors share half of their keys. */
export const keyOf = (actor: number, i: number): string => `key-${actor * 500 + i}`;

/** Creates a replica of a Quorate CRDT. */
export function ownReplica<S>(
  crdt: Crdt<S>,
  delta: (state: S, i: number) => S,
  valueOf: (state: S) => Content,
): Replica {
  let state = crdt.empty;
  return {
    change: (i) => {
      const made = delta(state, i);
      state = crdt.merge(state, made);
      return encodeCrdt(crdt, made);
    },
    changeAll: (count) => {
      for (let i = 0; i < count; i++) state = crdt.merge(state, delta(state, i));
    },
    apply: (bytes) => {
      state = crdt.merge(state, decodeCrdt(crdt, bytes));
    },
    save: () => encodeCrdt(crdt, state),
    value: () => plain(valueOf(state)),
    read: () => amount(valueOf(state)),
  };
}

export function yjsReplica(
  actor: number,
  change: (doc: Y.Doc, i: number) => void,
  valueOf: (doc: Y.Doc) => Content,
): Replica {
  const doc = new Y.Doc();
  doc.clientID = actor;
  let last: Uint8Array = new Uint8Array();
  doc.on('update', (update: Uint8Array, origin: unknown) => {
    if (origin !== 'remote') last = update;
  });
  return {
    change: (i) => {
      doc.transact(() => change(doc, i));
      return last;
    },
    changeAll: (count) =>
      doc.transact(() => {
        for (let i = 0; i < count; i++) change(doc, i);
      }),
    apply: (bytes) => Y.applyUpdate(doc, bytes, 'remote'),
    save: () => Y.encodeStateAsUpdate(doc),
    value: () => plain(valueOf(doc)),
    read: () => amount(valueOf(doc)),
  };
}

/** Saved initial documents by name. Automerge replicas must start from a common ancestor. */
const initialDocuments = new Map<string, Uint8Array>();

export function automergeReplica<T>(
  actor: number,
  initial: { readonly name: string; readonly of: T & Record<string, unknown> },
  change: (doc: T, i: number) => void,
  valueOf: (doc: T) => Content,
): Replica {
  const { name } = initial;
  if (!initialDocuments.has(name))
    initialDocuments.set(name, Automerge.save(Automerge.from(initial.of, { actor: '00' })));
  let doc = Automerge.load<T>(initialDocuments.get(name)!, { actor: actor.toString(16).padStart(2, '0') });
  return {
    change: (i) => {
      doc = Automerge.change(doc, (draft) => change(draft as T, i));
      return Automerge.getLastLocalChange(doc)!;
    },
    changeAll: (count) => {
      doc = Automerge.change(doc, (draft) => {
        for (let i = 0; i < count; i++) change(draft as T, i);
      });
    },
    // `loadIncremental` also accepts the output of `save`.
    apply: (bytes) => {
      doc = Automerge.loadIncremental(doc, bytes);
    },
    save: () => Automerge.save(doc),
    value: () => plain(valueOf(doc)),
    read: () => amount(valueOf(doc)),
    free: () => Automerge.free(doc),
  };
}

const sum = (numbers: Iterable<number>): number => {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
};

const sharedCounter = pnCounter;
export const counters: readonly Library[] = [
  {
    name: 'pnCounter',
    create: (actor) =>
      ownReplica(sharedCounter, (state) => sharedCounter.increment(state, `n${actor}`), sharedCounter.value),
  },
  {
    // Yjs has no counter. The usual substitute is the sum of one map entry per client.
    name: 'yjs, a key per client',
    create: (actor) =>
      yjsReplica(
        actor,
        (doc, i) => doc.getMap('count').set(String(actor), i + 1),
        (doc) => sum(doc.getMap<number>('count').values()),
      ),
  },
  {
    name: 'automerge, Counter',
    kind: 'WebAssembly',
    create: (actor) =>
      automergeReplica(
        actor,
        { name: 'counter', of: { count: new Automerge.Counter(0) } },
        (doc) => doc.count.increment(1),
        (doc) => doc.count.value,
      ),
  },
];

export const sets: readonly Library[] = [
  {
    name: 'orSet',
    create: (actor) => ownReplica(orSet, (state, i) => orSet.add(state, keyOf(actor, i), `n${actor}`), orSet.value),
  },
  {
    name: 'yjs, keys of a Y.Map',
    create: (actor) =>
      yjsReplica(
        actor,
        (doc, i) => doc.getMap('set').set(keyOf(actor, i), true),
        (doc) => doc.getMap('set').keys(),
      ),
  },
  {
    name: 'automerge, keys of a map',
    kind: 'WebAssembly',
    create: (actor) =>
      automergeReplica(
        actor,
        { name: 'set', of: { set: {} as Record<string, boolean> } },
        (doc, i) => {
          doc.set[keyOf(actor, i)] = true;
        },
        (doc) => Object.keys(doc.set),
      ),
  },
];

const register = embedded(lwwRegister(textCodec));
const table = orMap(register);
type Table = OrMap<(typeof register)['store']['empty']>;
const cellOf = (state: Table, key: string): string => {
  const cell = table.get(state, key);
  return cell === undefined ? '' : (register.inner(cell)?.value ?? '');
};

/** The value depends only on the key, so that all libraries agree whichever write wins. */
const valueFor = (key: string): string => `value of ${key}`;

export const maps: readonly Library[] = [
  {
    name: 'orMap of registers',
    create: (actor) =>
      ownReplica<Table>(
        table,
        (state, i) => {
          const key = keyOf(actor, i);
          const stamp = { at: hybridTimestamp(1_700_000_000_000 + i), node: `n${actor}` };
          return table.update(state, key, (cell) =>
            register.update(cell, `n${actor}`, () => ({ stamp, value: valueFor(key) })),
          );
        },
        (state) => new Map(table.keys(state).map((key) => [key, cellOf(state, key)])),
      ),
  },
  {
    name: 'yjs, Y.Map',
    create: (actor) =>
      yjsReplica(
        actor,
        (doc, i) => doc.getMap('map').set(keyOf(actor, i), valueFor(keyOf(actor, i))),
        (doc) => new Map(doc.getMap<string>('map').entries()),
      ),
  },
  {
    name: 'automerge, map',
    kind: 'WebAssembly',
    create: (actor) =>
      automergeReplica(
        actor,
        { name: 'map', of: { map: {} as Record<string, string> } },
        (doc, i) => {
          doc.map[keyOf(actor, i)] = valueFor(keyOf(actor, i));
        },
        (doc) => new Map(Object.entries(doc.map).map(([key, value]) => [key, String(value)])),
      ),
  },
];
