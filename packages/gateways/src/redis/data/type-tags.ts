/** The one-character tags that start cell names, and the rules for reading cells. `value.ts` describes the layout. */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { findReset, RESETS } from '../repair/counter-resets.ts';
import { encodeNumber, isNumber, toFloat } from './numbers.ts';

/** If concurrent writes leave several types in one key, the first in this order wins. */
export const TYPES = { s: 'string', h: 'hash', e: 'set', z: 'zset', l: 'list' } as const;
export type TypeTag = keyof typeof TYPES;
export type TypeName = (typeof TYPES)[TypeTag];
const TAGS = Object.keys(TYPES) as readonly TypeTag[];
/** For each type, the tag of the cells that hold increments. */
export const INCREMENT_TAGS: Readonly<Partial<Record<TypeTag, string>>> = { s: '+', h: 'i', z: 'y' };

export const TYPE = 't';
export const EXPIRY = 'x';
/** A value with more cells is sorted, read and deleted in slices. */
export const LARGE_CELLS: number = 4000;
/** The number of significant decimal digits that a double always preserves. */
const DIGITS = 15;

/** Returns undefined for an empty key. Strings need no type cell, so most keys have a single cell. */
export function typeTagOf(cells: Cells): TypeTag | undefined {
  if (cells.has('s')) return 's';
  if (cells.size <= (cells.has(TYPE) ? 1 : 0) + (cells.has(EXPIRY) ? 1 : 0) + (cells.has(RESETS) ? 1 : 0))
    return undefined;
  const declared = declaredTag(cells);
  const found = declared === undefined ? cells.names.map((name) => name[0]!) : [declared];
  return TAGS.find((tag) => found.includes(tag) || found.includes(INCREMENT_TAGS[tag] ?? tag));
}

/** Returns the hidden cells of types that lost against a concurrent write of another type. */
export function shadowedCells(cells: Cells): string[] {
  if (cells.has('s') || declaredTag(cells) !== undefined) return [];
  const tag = typeTagOf(cells);
  const visibleTags = [TYPE, EXPIRY, RESETS, tag, tag && INCREMENT_TAGS[tag]];
  return cells.names.filter((name) => !visibleTags.includes(name[0]));
}

/**
 * Returns the tag in the type cell. It is undefined after concurrent writes of different types, or if a node removed
 * the last element that it knew while another node added one.
 */
function declaredTag(cells: Cells): string | undefined {
  const [first, ...others] = cells.all(TYPE).map((bytes) => binaryFromBytes(bytes));
  return others.every((other) => other === first) ? first : undefined;
}

/**
 * Returns a stored value plus its increments. The increments are ignored if a concurrent write made the value
 * non-numeric.
 */
export function valueWithIncrements(cells: Cells, tag: TypeTag, name: string): Uint8Array | undefined {
  const text = cells.get(tag + name);
  const added = cells.shares(INCREMENT_TAGS[tag] + name);
  if (added.length === 0 || (text !== undefined && !isNumber(text))) return text;
  const sum = added.reduce(
    (sum, share) => sumOf(tag, sum, remainderOf(cells, tag, name, share)),
    text === undefined ? 0 : toFloat(text),
  );
  return tag === 'z' ? encodeNumber(sum) : bytesFromBinary(withoutExponent(sum));
}

/** Returns the part of one writer's increments that no delete has observed. */
function remainderOf(cells: Cells, tag: TypeTag, name: string, share: CellShare): number {
  const taken = findReset(cells, INCREMENT_TAGS[tag] + name, share);
  if (taken === undefined) return toFloat(share.bytes);
  if (taken.count >= share.count) return 0;
  return sumOf(tag, toFloat(share.bytes), -toFloat(bytesFromBinary(taken.total)));
}

/**
 * Adds two numbers. Redis computes with more digits than it shows, except for scores, so the sum is rounded to match:
 * 0.1 + 0.2 is 0.3, and 100.1 - 100 is 0.1.
 */
export function sumOf(tag: TypeTag, a: number, b: number): number {
  const sum = a + b;
  // Two nodes concurrently added infinities of opposite signs.
  if (Number.isNaN(sum)) return 0;
  if (tag === 'z' || Number.isInteger(sum) || !Number.isFinite(sum) || a === 0) return sum;
  const decimals = DIGITS - 1 - Math.floor(Math.log10(Math.max(Math.abs(a), Math.abs(b))));
  return Number(sum.toFixed(Math.min(100, Math.max(0, decimals))));
}

function withoutExponent(sum: number): string {
  const text = String(Number.isInteger(sum) ? sum : Number(sum.toPrecision(DIGITS)));
  if (!text.includes('e')) return text;
  return sum.toLocaleString('en', { useGrouping: false, maximumFractionDigits: 17 });
}
