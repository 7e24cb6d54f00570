/** What the names of cells begin with, and what cells say. See `values.ts`. */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { findReset, RESETS } from '../repair/counter-resets.ts';
import { encodeNumber, isNumber, toFloat } from './numbers.ts';

/** Where writes that were made at once left several, the first one counts. */
export const TYPES = { s: 'string', h: 'hash', e: 'set', z: 'zset', l: 'list' } as const;
export type TypeTag = keyof typeof TYPES;
export type TypeName = (typeof TYPES)[TypeTag];
const TAGS = Object.keys(TYPES) as readonly TypeTag[];
/** Beside the letter of each type, that of what was added. */
export const INCREMENT_TAGS: Readonly<Partial<Record<TypeTag, string>>> = { s: '+', h: 'i', z: 'y' };

export const TYPE = 't';
export const EXPIRY = 'x';
/** So many of a fraction are sure. */
const DIGITS = 15;

/** Undefined: nothing is there. A text says by itself what it is, so that most keys have a single cell. */
export function typeTagOf(cells: Cells): TypeTag | undefined {
  if (cells.has('s')) return 's';
  if (cells.size <= (cells.has(TYPE) ? 1 : 0) + (cells.has(EXPIRY) ? 1 : 0) + (cells.has(RESETS) ? 1 : 0))
    return undefined;
  const declared = declaredTag(cells);
  const found = declared === undefined ? cells.names.map((name) => name[0]!) : [declared];
  return TAGS.find((tag) => found.includes(tag) || found.includes(INCREMENT_TAGS[tag] ?? tag));
}

/** The cells of types that have lost against another, written at the same time. Nobody sees them. */
export function shadowedCells(cells: Cells): string[] {
  if (cells.has('s') || declaredTag(cells) !== undefined) return [];
  const tag = typeTagOf(cells);
  const kept = [TYPE, EXPIRY, RESETS, tag, tag && INCREMENT_TAGS[tag]];
  return cells.names.filter((name) => !kept.includes(name[0]));
}

/** Undefined when several were said at once, or none: whoever took away the last that he knew of took the type with it, though somebody has added more. */
function declaredTag(cells: Cells): string | undefined {
  const [first, ...others] = cells.all(TYPE).map((bytes) => binaryFromBytes(bytes));
  return others.every((other) => other === first) ? first : undefined;
}

/** A text, and what was added to the number that it is: nothing, when somebody has written at the same time what is none. */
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

/** What no removal has seen of it. */
function remainderOf(cells: Cells, tag: TypeTag, name: string, share: CellShare): number {
  const taken = findReset(cells, INCREMENT_TAGS[tag] + name, share);
  if (taken === undefined) return toFloat(share.bytes);
  if (taken.count >= share.count) return 0;
  return sumOf(tag, toFloat(share.bytes), -toFloat(bytesFromBinary(taken.total)));
}

/** As Redis, which adds with more digits than it shows, but not to scores: 0.1 and 0.2 are 0.3, and 100.1 less 100 is 0.1. */
export function sumOf(tag: TypeTag, a: number, b: number): number {
  const sum = a + b;
  // Infinities that two nodes have added at once, one of each sign.
  if (Number.isNaN(sum)) return 0;
  if (tag === 'z' || Number.isInteger(sum) || !Number.isFinite(sum) || a === 0) return sum;
  const places = DIGITS - 1 - Math.floor(Math.log10(Math.max(Math.abs(a), Math.abs(b))));
  return Number(sum.toFixed(Math.min(100, Math.max(0, places))));
}

/** Without an exponent. */
function withoutExponent(sum: number): string {
  const text = String(Number.isInteger(sum) ? sum : Number(sum.toPrecision(DIGITS)));
  if (!text.includes('e')) return text;
  return sum.toLocaleString('en', { useGrouping: false, maximumFractionDigits: 17 });
}
