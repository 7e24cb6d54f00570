/** What can be done to a key, by name and in JSON: so that another process, which has the key, can be asked to do it. */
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
import { fromBase64 } from './base64.ts';

export interface Edit {
  readonly name: string;
  readonly args: readonly Json[];
  /** When its author made it: see `write-times.ts`. Of a sweep, by the wall clock. */
  readonly atMs: number;
}

interface Known<S> {
  /** Delta: this change of the state. */
  make(state: S, actor: string, atMs: number, ...args: readonly Json[]): S;
  /** It takes away what was seen there, so all that was written must have been. */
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
      // It says all that its writer has counted: also what a deletion has taken away that was not seen.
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
  // Of values that end by themselves; the first argument is the key.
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
    /** Of these keys those whose time is over. */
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
    return decodeCrdt(text, fromBase64(bytes));
  } catch (error) {
    throw new TypeError('these bytes did not come from `changes` or `save` of a sharedText', { cause: error });
  }
}

/** Of every kind. */
const CLEAR = 'clear';

/** The change as a delta. Throws `TypeError` for one that this version does not know, and what the types throw for wrong values. */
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

/** Letters are known by their author and a number that begins anew with each key, and one key's text may be merged into another's. */
export function authorOf(kind: KindName, writer: string, store: string, key: string): string {
  return kind === 'text' ? `${writer}/${hashKey(`${store}/${key}`).toString(36)}` : writer;
}

/** Of a record that many keys share, those that an edit is about. */
export function keysIn(kind: KindName, { name, args }: Edit): readonly string[] | undefined {
  if (kind !== 'cells') return undefined;
  return (name === 'sweep' ? args : args.slice(0, 1)) as string[];
}

/** About how large it is. O(values). */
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

/** It means nothing without what is there: an addition, or a value beside the earlier ones, does. */
export function needsState(kind: KindName, { name }: Edit): boolean {
  return kind === 'text' ? name !== 'merge' : name !== 'add' && name !== 'set';
}

/** With which other edits of its key it may go together. `likeness`: the same for calls that ask for the same, but for the edit. */
export function scopeOf(kind: KindName, edit: Edit, likeness: string | undefined): Scope {
  const { name, args } = edit;
  if (name === CLEAR || (name === 'set' && kind !== 'map')) return { kind: 'whole', likeness };
  if (kind === 'set' || kind === 'map') return { kind: 'part', part: String(args[0]) };
  return kind === 'counter' ? { kind: 'adding' } : { kind: 'whole' };
}
