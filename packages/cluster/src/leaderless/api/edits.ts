/**
 * Write operations as a name with JSON arguments, so that they can be forwarded to a replica of the key. The names are
 * part of the wire format.
 */
import {
  changedPart,
  decodeCrdt,
  type Json,
  type PnCounter,
  pnCounter,
  replaceInText,
  type TextState,
  text,
} from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { drop, expiredKeysIn, put, putOff } from '../expiry/expiring-record.ts';
import type { Scope } from '../partitions/quorum/key-order.ts';
import { counterType, type KindName, kinds, mapType, registerType, type States, setType } from '../records/kinds.ts';

export interface Edit {
  readonly name: string;
  readonly args: readonly Json[];
  /** The write's timestamp from `write-clock.ts`. For a sweep, it is the wall-clock time. */
  readonly atMs: number;
}

interface Known<S> {
  /** Returns the operation's delta. */
  make(state: S, actor: string, atMs: number, ...args: readonly Json[]): S;
  /**
   * Whether the operation overwrites what it observes. It must then be applied to a state that has all earlier writes.
   */
  readonly replaces: boolean;
}

type KnownEdits<S> = { readonly [name: string]: Known<S> | undefined };

const EDITS: { readonly [K in KindName]: KnownEdits<States[K]> } = {
  register: {
    set: {
      replaces: true,
      make: (state, actor, atMs, value) => registerType.set(state, { atMs, value: value! }, actor),
    },
  },
  counter: {
    add: {
      // The delta carries the actor's running total, which would undo a deletion that the replica has not seen.
      replaces: true,
      make: (state, actor, _atMs, by) => {
        return counterType.update(state, actor, (count) => counted(count, actor, by as number));
      },
    },
  },
  set: {
    add: { replaces: false, make: (state, actor, _atMs, item) => setType.add(state, item as string, actor) },
    remove: { replaces: true, make: (state, _actor, _atMs, item) => setType.remove(state, item as string) },
  },
  map: {
    set: {
      replaces: true,
      make: (state, actor, atMs, name, value) =>
        mapType.update(state, name as string, (held) => registerType.set(held, { atMs, value: value! }, actor)),
    },
    remove: { replaces: true, make: (state, _actor, _atMs, name) => mapType.remove(state, name as string) },
  },
  text: {
    replace: {
      replaces: true,
      make: (state, actor, _atMs, index, count, inserted) =>
        replaceInText(state, { index: index as number, count: count as number, inserted: inserted as string }, actor),
    },
    set: {
      replaces: true,
      make: (state, actor, _atMs, value) =>
        replaceInText(state, changedPart(text.value(state), value as string), actor),
    },
    merge: { replaces: false, make: (_state, _actor, _atMs, bytes) => receivedText(bytes as string) },
  },
  marks: {},
  // The operations of expiring stores. The first argument is the key.
  cells: {
    set: {
      replaces: true,
      make: (state, actor, atMs, key, value, endMs) => put(state, actor, atMs, key as string, value!, endMs as number),
    },
    putOff: {
      replaces: true,
      make: (state, actor, atMs, key, endMs) => putOff(state, actor, atMs, key as string, endMs as number),
    },
    delete: { replaces: true, make: (state, _actor, _atMs, key) => drop(state, [key as string]) },
    /** Removes those of the given keys that have expired. */
    sweep: {
      replaces: true,
      make: (state, _actor, atMs, ...keys) => drop(state, expiredKeysIn(state, atMs, keys as string[])),
    },
  },
};

function counted(count: PnCounter, actor: string, by: number): PnCounter {
  if (!Number.isSafeInteger((by > 0 ? count.up : count.down).get(actor) + Math.abs(by)))
    throw new RangeError(
      'one process may add at most 2^53 to a counter in total, and subtract as much: delete the counter, then add its value again',
    );
  return (by > 0 ? pnCounter.increment : pnCounter.decrement)(count, actor, Math.abs(by));
}

function receivedText(bytes: string): TextState {
  try {
    return decodeCrdt(text, Uint8Array.fromBase64(bytes));
  } catch (error) {
    throw new TypeError('these bytes did not come from `changes` or `save` of a sharedText', { cause: error });
  }
}

/** The operation that deletes a key of any kind. */
const CLEAR = 'clear';

/**
 * Returns the delta of an operation. Throws `TypeError` for an unknown operation, and the CRDT's own errors for invalid
 * arguments.
 */
export function deltaOf<K extends KindName>(
  kind: K,
  { name, args, atMs }: Edit,
  state: States[K],
  by: string,
): States[K] {
  if (name === CLEAR) return kinds[kind].clear(state as never) as States[K];
  const known = EDITS[kind][name] as Known<States[K]> | undefined;
  if (known === undefined) throw new TypeError(`values of type ${kind} have no operation "${name}"`);
  return known.make(state, by, atMs, ...args);
}

/**
 * Returns the actor id for a write. Text characters are identified by actor and a per-key counter, and one key's text
 * may be merged into another's, so text actors include the key.
 */
export function authorOf(kind: KindName, writer: string, store: string, key: string): string {
  return kind === 'text' ? `${writer}/${hashKey(`${store}/${key}`).toString(36)}` : writer;
}

/** For an edit of a record that many keys share, returns the keys that it affects. */
export function keysIn(kind: KindName, { name, args }: Edit): readonly string[] | undefined {
  if (kind !== 'cells') return undefined;
  return (name === 'sweep' ? args : args.slice(0, 1)) as string[];
}

/** Estimates the size of a value in bytes. O(size). */
export function sizeOf(value: Json): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 8;
  let size = 0;
  for (const each of Array.isArray(value) ? value : Object.entries(value)) size += sizeOf(each as Json);
  return size;
}

export function isReplacing(kind: KindName, { name }: Edit): boolean {
  return name === CLEAR || EDITS[kind][name]?.replaces === true;
}

/**
 * Whether the operation is meaningless without the current state. An add or a set is not, because it merges as a
 * concurrent write.
 */
export function needsState(kind: KindName, { name }: Edit): boolean {
  return kind === 'text' ? name !== 'merge' : name !== 'add' && name !== 'set';
}

/**
 * Returns the scope that determines which other edits of the key may run concurrently. `likeness` is equal for calls
 * with the same options.
 */
export function scopeOf(kind: KindName, edit: Edit, likeness: string | undefined): Scope {
  const { name, args } = edit;
  if (name === CLEAR || (name === 'set' && kind !== 'map')) return { kind: 'whole', likeness };
  if (kind === 'set' || kind === 'map') return { kind: 'part', part: String(args[0]) };
  return kind === 'counter' ? { kind: 'adding' } : { kind: 'whole' };
}
