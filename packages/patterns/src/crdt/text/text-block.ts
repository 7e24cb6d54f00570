/**
 * A block of text: characters that one actor typed consecutively.
 *
 * A character's position (block, index) never changes, and its state only advances from unseen to present to deleted.
 * Merging takes the later state of each character, so it is commutative and idempotent.
 */
import type { Dot } from '../../time/index.ts';

export interface TextBlock {
  readonly id: Dot;
  /** The parent block, or undefined for a child of the root. */
  readonly parent: Dot | undefined;
  /** Position in the parent: 2i is just before its character i, and 2i + 1 just after. Always 1 under the root. */
  readonly offset: number;
  /**
   * At least one run, ascending and not overlapping. Gaps are unseen characters. Adjacent runs in the same state are
   * merged.
   */
  readonly runs: readonly TextRun[];
}

export interface TextRun {
  /** Index of the run's first character in the block, in UTF-16 code units. */
  readonly from: number;
  readonly length: number;
  /** Undefined if the characters are deleted. */
  readonly text: string | undefined;
}

export const ROOT_OFFSET: number = 1;

export function sameDot(a: Dot, b: Dot): boolean {
  return a === b || (a.counter === b.counter && a.actor === b.actor);
}

/** Returns the index after the last character seen. */
export function endOf(block: TextBlock): number {
  const last = block.runs[block.runs.length - 1]!;
  return last.from + last.length;
}

/** Returns whether the block has no unseen gaps and all its characters are deleted. */
export function isGone(block: TextBlock): boolean {
  return block.runs.length === 1 && block.runs[0]!.from === 0 && block.runs[0]!.text === undefined;
}

/** Merges two versions of a block by taking each character's later state. Returns `a` if `b` adds nothing. O(runs). */
export function mergeBlocks(a: TextBlock, b: TextBlock): TextBlock {
  const runs = mergeRuns(a.runs, b.runs);
  return sameRuns(runs, a.runs) ? a : { ...a, runs };
}

function mergeRuns(a: readonly TextRun[], b: readonly TextRun[]): TextRun[] {
  const merged: TextRun[] = [];
  let at = 0;
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    const x = a[i];
    const y = b[j];
    const fromX = x === undefined ? Number.POSITIVE_INFINITY : Math.max(at, x.from);
    const fromY = y === undefined ? Number.POSITIVE_INFINITY : Math.max(at, y.from);
    const from = Math.min(fromX, fromY);
    const endX = x === undefined ? Number.POSITIVE_INFINITY : x.from + x.length;
    const endY = y === undefined ? Number.POSITIVE_INFINITY : y.from + y.length;
    // Advance to the next boundary: the end of a run that covers `from`, or the start of the other run.
    at = Math.min(fromX === from ? endX : fromX, fromY === from ? endY : fromY);
    const isOfY = fromX > from || (fromY === from && y!.text === undefined);
    append(merged, from, at, isOfY ? y! : x!);
    if (at >= endX) i += 1;
    if (at >= endY) j += 1;
  }
  return merged;
}

/** Appends characters `[from, end)` of `source`, extending the last run if it is adjacent and in the same state. */
export function append(runs: TextRun[], from: number, end: number, source: TextRun): void {
  const text = source.text?.slice(from - source.from, end - source.from);
  const last = runs[runs.length - 1];
  if (last === undefined || last.from + last.length !== from || (last.text === undefined) !== (text === undefined)) {
    runs.push({ from, length: end - from, text });
    return;
  }
  const joined = text === undefined ? undefined : last.text! + text;
  runs[runs.length - 1] = { from: last.from, length: end - last.from, text: joined };
}

/** Returns whether two lists cover the same positions in the same states. Equal positions imply equal characters. */
export function sameRuns(a: readonly TextRun[], b: readonly TextRun[]): boolean {
  if (a.length !== b.length) return false;
  return a.every(({ from, length, text }, at) => {
    const other = b[at]!;
    return from === other.from && length === other.length && (text === undefined) === (other.text === undefined);
  });
}

/** Orders sibling blocks by offset and then by id. The order is arbitrary but the same on every replica. */
export function compareBlocks(a: TextBlock, b: TextBlock): number {
  if (a.offset !== b.offset) return a.offset - b.offset;
  if (a.id.actor !== b.id.actor) return a.id.actor < b.id.actor ? -1 : 1;
  return a.id.counter - b.id.counter;
}
