/**
 * The layout of expiring stores. Many keys share one record of type `cells`, with a value cell and an expiry cell each.
 * A deleted key needs no tombstone, because the record's causal context covers it. Partitioned stores send only the
 * cells of the keys concerned.
 */
import { type Json, latestFirst } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { type Dot, DotContext } from '@quorate/patterns/time';
import { cellsType, cellType, mergeAll, type States } from '../records/kinds.ts';

type State = States['cells'];

/**
 * The number of records of a partitioned store, 512 per partition. It must never change, because it locates the keys.
 */
const RECORDS = 65_536;
const VALUE = 'v';
const END = 'e';
const encoder: TextEncoder = new TextEncoder();
const decoder: TextDecoder = new TextDecoder();

export const recordOf = (key: string): string => String(hashKey(key) % RECORDS);

export function valueOf(state: State, key: string, nowMs: number): Json | undefined {
  const bytes = isExpired(state, key, nowMs) ? undefined : cellOf(state, VALUE + key);
  return bytes && JSON.parse(decoder.decode(bytes));
}

/** Returns the keys of a record, each with whether it is still live. */
export function keysOf(state: State, nowMs: number): [key: string, isHeld: boolean][] {
  return cellsType
    .keys(state)
    .flatMap((name) => (name.startsWith(VALUE) ? [[name.slice(1), !isExpired(state, name.slice(1), nowMs)]] : []));
}

/** Returns the approximate number of keys in a record, including expired ones. O(1). */
export const countOf = ({ store }: State): number => Math.floor(store.entries.size / 2);

/**
 * Returns the keys that only take up space. They have expired, or only an expiry is left after a concurrent touch and
 * delete.
 */
export function expiredKeysIn(state: State, nowMs: number, keys: Iterable<string> = allIn(state)): string[] {
  return [...keys].filter((key) => isExpired(state, key, nowMs) || cellOf(state, VALUE + key) === undefined);
}

/** Returns the delta that sets a key. `endMs` is a wall-clock time, or 0 for no expiry. */
export function put(state: State, actor: string, atMs: number, key: string, value: Json, endMs: number): State {
  const written = write(state, actor, atMs, VALUE + key, encoder.encode(JSON.stringify(value)));
  const end = putOff(cellsType.merge(state, written), actor, atMs, key, endMs);
  return cellsType.merge(written, end);
}

/** Returns the delta that changes a key's expiry. */
export function putOff(state: State, actor: string, atMs: number, key: string, endMs: number): State {
  return write(state, actor, atMs, END + key, encoder.encode(endMs === 0 ? '' : String(endMs)));
}

/** Returns the delta that deletes the keys. */
export function drop(state: State, keys: readonly string[]): State {
  const removals = keys.flatMap((key) => [VALUE + key, END + key]).map((name) => cellsType.remove(state, name));
  return mergeAll(cellsType, [NOTHING, ...removals]);
}

/** Returns the part of a record that concerns the keys. It may be merged only with other excerpts for the same keys. */
export function excerptOf(state: State, keys: readonly string[]): State {
  return keys
    .flatMap((key) => [VALUE + key, END + key])
    .map((name) => cellsType.update(state, name, (held) => held))
    .reduce((a, b) => cellsType.merge(a, b));
}

/**
 * Merges excerpts into a delta for read repair. Its context covers only the writes to these keys, so any replica can
 * merge it.
 */
export function correctionOf(concluded: State, excerpts: readonly State[]): State {
  // An excerpt may have arrived after the read finished. Covering its writes without including them would delete them.
  const merged = excerpts.reduce((a, b) => cellsType.merge(a, b), concluded);
  const dots: Dot[] = [];
  for (const { store } of [merged, ...excerpts]) cellsType.store.forEachDot(store, (dot) => dots.push(dot));
  return { store: merged.store, context: DotContext.of(dots) };
}

const NOTHING: State = cellsType.remove(cellsType.empty, '');

/** Returns the keys that a record or delta mentions. */
export const namedIn = ({ store }: State): Set<string> => new Set(store.entries.keys().map((name) => name.slice(1)));

const allIn = (state: State): Set<string> => new Set(cellsType.keys(state).map((name) => name.slice(1)));

function write(state: State, actor: string, atMs: number, name: string, value: Uint8Array): State {
  return cellsType.update(state, name, (held) => cellType.set(held, { atMs, value }, actor));
}

/** Of concurrent expiry times, the furthest counts. Those that were set before the current value are ignored. */
export function isExpired(state: State, key: string, nowMs: number): boolean {
  const hasPassed = (end: Uint8Array): boolean => end.length > 0 && Number(decoder.decode(end)) <= nowMs;
  const ends = cellsOf(state, END + key);
  if (ends.length === 0 || !hasPassed(latestFirst(ends)[0]!)) return false;
  const [setAtMs = 0, otherAtMs] = cellsOf(state, VALUE + key)
    .map(({ atMs }) => atMs)
    .sort((a, b) => b - a);
  // If two values have the same timestamp, the expiry that wins the same tie-break decides.
  return setAtMs === otherAtMs || ends.every(({ atMs, value }) => atMs < setAtMs || hasPassed(value));
}

const cellOf = (state: State, name: string): Uint8Array | undefined => latestFirst(cellsOf(state, name))[0];

function cellsOf(state: State, name: string): ReturnType<typeof cellType.value> {
  const found = cellsType.get(state, name);
  return found === undefined ? [] : cellType.value(found);
}
