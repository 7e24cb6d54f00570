/** What the names of cells begin with, and what cells say. See `values.ts`. */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { TAKEN, takenOf } from '../repair/counter-resets.ts';
import { isNumber, numberOf, numberText } from './numbers.ts';

/** Where writes that were made at once left several, the first one counts. */
export const TYPES = { s: 'string', h: 'hash', e: 'set', z: 'zset', l: 'list' } as const;
export type Letter = keyof typeof TYPES;
export type TypeName = (typeof TYPES)[Letter];
const LETTERS = Object.keys(TYPES) as readonly Letter[];
/** Beside the letter of each type, that of what was added. */
export const ADDED: Readonly<Partial<Record<Letter, string>>> = { s: '+', h: 'i', z: 'y' };

export const TYPE = 't';
export const EXPIRY = 'x';
/** So many of a fraction are sure. */
const DIGITS = 15;

/** Undefined: nothing is there. A text says by itself what it is, so that most keys have a single cell. */
export function letterOf(cells: Cells): Letter | undefined {
  if (cells.has('s')) return 's';
  if (cells.size <= (cells.has(TYPE) ? 1 : 0) + (cells.has(EXPIRY) ? 1 : 0) + (cells.has(TAKEN) ? 1 : 0))
    return undefined;
  const said = saidOf(cells);
  const found = said === undefined ? cells.names.map((name) => name[0]!) : [said];
  return LETTERS.find((letter) => found.includes(letter) || found.includes(ADDED[letter] ?? letter));
}

/** The cells of types that have lost against another, written at the same time. Nobody sees them. */
export function losersOf(cells: Cells): string[] {
  if (cells.has('s') || saidOf(cells) !== undefined) return [];
  const letter = letterOf(cells);
  const kept = [TYPE, EXPIRY, TAKEN, letter, letter && ADDED[letter]];
  return cells.names.filter((name) => !kept.includes(name[0]));
}

/** Undefined when several were said at once, or none: whoever took away the last that he knew of took the type with it, though somebody has added more. */
function saidOf(cells: Cells): string | undefined {
  const [first, ...others] = cells.all(TYPE).map((bytes) => binaryFromBytes(bytes));
  return others.every((other) => other === first) ? first : undefined;
}

/** A text, and what was added to the number that it is: nothing, when somebody has written at the same time what is none. */
export function countedOf(cells: Cells, letter: Letter, name: string): Uint8Array | undefined {
  const text = cells.get(letter + name);
  const added = cells.shares(ADDED[letter] + name);
  if (added.length === 0 || (text !== undefined && !isNumber(text))) return text;
  const sum = added.reduce(
    (sum, share) => sumOf(letter, sum, restOf(cells, letter, name, share)),
    text === undefined ? 0 : numberOf(text),
  );
  return letter === 'z' ? numberText(sum) : bytesFromBinary(plain(sum));
}

/** What no removal has seen of it. */
function restOf(cells: Cells, letter: Letter, name: string, share: CellShare): number {
  const taken = takenOf(cells, ADDED[letter] + name, share);
  if (taken === undefined) return numberOf(share.bytes);
  if (taken.count >= share.count) return 0;
  return sumOf(letter, numberOf(share.bytes), -numberOf(bytesFromBinary(taken.total)));
}

/** As Redis, which adds with more digits than it shows, but not to scores: 0.1 and 0.2 are 0.3, and 100.1 less 100 is 0.1. */
export function sumOf(letter: Letter, a: number, b: number): number {
  const sum = a + b;
  // Infinities that two nodes have added at once, one of each sign.
  if (Number.isNaN(sum)) return 0;
  if (letter === 'z' || Number.isInteger(sum) || !Number.isFinite(sum) || a === 0) return sum;
  const places = DIGITS - 1 - Math.floor(Math.log10(Math.max(Math.abs(a), Math.abs(b))));
  return Number(sum.toFixed(Math.min(100, Math.max(0, places))));
}

/** Without an exponent. */
function plain(sum: number): string {
  const text = String(Number.isInteger(sum) ? sum : Number(sum.toPrecision(DIGITS)));
  if (!text.includes('e')) return text;
  return sum.toLocaleString('en', { useGrouping: false, maximumFractionDigits: 17 });
}
