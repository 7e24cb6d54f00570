/**
 * Values that end by themselves, in partitions: many keys share a record, under two names each, so one that is gone leaves nothing behind but its place in the record's own clock. What
 * travels of a record is what concerns one key.
 */
import { type Json, latestFirst } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { type Dot, DotContext } from '@quorate/patterns/time';
import { cellsType, cellType, mergeAll, type States } from '../records/kinds.ts';

type State = States['cells'];

/** Never changes: processes find a key by it. 512 for each partition. */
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

/** All that a record has, or had until their time was over: whether they are still there. */
export function keysOf(state: State, nowMs: number): [key: string, isHeld: boolean][] {
  return cellsType
    .keys(state)
    .flatMap((name) => (name.startsWith(VALUE) ? [[name.slice(1), !isExpired(state, name.slice(1), nowMs)]] : []));
}

/** How many those are, about. O(1). */
export const countOf = ({ store }: State): number => Math.floor(store.entries.size / 2);

/** Keys that only take up room: their time is over, or one process has put off their end while another has deleted them. */
export function expiredKeysIn(state: State, nowMs: number, keys: Iterable<string> = allIn(state)): string[] {
  return [...keys].filter((key) => isExpired(state, key, nowMs) || cellOf(state, VALUE + key) === undefined);
}

/** Delta. `endMs`: by the wall clock; 0 for never. */
export function put(state: State, actor: string, atMs: number, key: string, value: Json, endMs: number): State {
  const written = write(state, actor, atMs, VALUE + key, encoder.encode(JSON.stringify(value)));
  const end = putOff(cellsType.merge(state, written), actor, atMs, key, endMs);
  return cellsType.merge(written, end);
}

/** Delta: it has another end. */
export function putOff(state: State, actor: string, atMs: number, key: string, endMs: number): State {
  return write(state, actor, atMs, END + key, encoder.encode(endMs === 0 ? '' : String(endMs)));
}

/** Delta. */
export function drop(state: State, keys: readonly string[]): State {
  const removals = keys.flatMap((key) => [VALUE + key, END + key]).map((name) => cellsType.remove(state, name));
  return mergeAll(cellsType, [NOTHING, ...removals]);
}

/** What a record says of these keys. Only to be merged with what others say of the same. */
export function excerptOf(state: State, keys: readonly string[]): State {
  return keys
    .flatMap((key) => [VALUE + key, END + key])
    .map((name) => cellsType.update(state, name, (held) => held))
    .reduce((a, b) => cellsType.merge(a, b));
}

/** What has come of several excerpts, as a delta that any of their records can take: it has seen nothing but what was there of these keys. */
export function correctionOf(concluded: State, excerpts: readonly State[]): State {
  // One may have come after the read was concluded: to have seen its writes, and not to hold them, would delete them.
  const merged = excerpts.reduce((a, b) => cellsType.merge(a, b), concluded);
  const dots: Dot[] = [];
  for (const { store } of [merged, ...excerpts]) cellsType.store.forEachDot(store, (dot) => dots.push(dot));
  return { store: merged.store, context: DotContext.of(dots) };
}

const NOTHING: State = cellsType.remove(cellsType.empty, '');

/** The keys that a record or a change of it is about. */
export const namedIn = ({ store }: State): Set<string> => new Set(store.entries.keys().map((name) => name.slice(1)));

const allIn = (state: State): Set<string> => new Set(cellsType.keys(state).map((name) => name.slice(1)));

function write(state: State, actor: string, atMs: number, name: string, value: Uint8Array): State {
  return cellsType.update(state, name, (held) => cellType.set(held, { atMs, value }, actor));
}

/** Of ends that were given at once, the furthest counts; none that was given before the value was set. */
export function isExpired(state: State, key: string, nowMs: number): boolean {
  const hasPassed = (end: Uint8Array): boolean => end.length > 0 && Number(decoder.decode(end)) <= nowMs;
  const ends = cellsOf(state, END + key);
  if (ends.length === 0 || !hasPassed(latestFirst(ends)[0]!)) return false;
  const [setAtMs = 0, otherAtMs] = cellsOf(state, VALUE + key)
    .map(({ atMs }) => atMs)
    .sort((a, b) => b - a);
  // A tie between values is decided as that between their ends.
  return setAtMs === otherAtMs || ends.every(({ atMs, value }) => atMs < setAtMs || hasPassed(value));
}

const cellOf = (state: State, name: string): Uint8Array | undefined => latestFirst(cellsOf(state, name))[0];

function cellsOf(state: State, name: string): ReturnType<typeof cellType.value> {
  const found = cellsType.get(state, name);
  return found === undefined ? [] : cellType.value(found);
}
