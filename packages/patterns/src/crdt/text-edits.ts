/** Edits of a text that may have changed since they were worked out: by other people, or because they come from somewhere that had not heard of all. */
import { expectWellFormed, shownValue } from '../base/index.ts';
import { type TextState, text } from './text.ts';

/** How one text differs from another: in one part, which may be empty. */
export interface ChangedPart {
  readonly index: number;
  /** So many characters from there on were replaced … */
  readonly count: number;
  /** … by these. */
  readonly inserted: string;
}

/** The part between what both begin with and what both end with. A character of two halves is never cut. `TypeError` for what is no text. */
export function changedPart(before: string, after: string): ChangedPart {
  expectText(before, 'the old text');
  expectText(after, 'the new text');
  const shorter = Math.min(before.length, after.length);
  let index = 0;
  while (index < shorter && before[index] === after[index]) index += 1;
  if (isFirstHalf(before, index - 1)) index -= 1;
  let end = 0;
  while (end < shorter - index && before[before.length - 1 - end] === after[after.length - 1 - end]) end += 1;
  if (isFirstHalf(before, before.length - end - 1)) end -= 1;
  // A copy: a slice would keep all of `after` in memory.
  const inserted = ` ${after.slice(index, after.length - end)}`.slice(1);
  return { index, count: before.length - end - index, inserted };
}

/**
 * Delta: `count` characters from `index` on are replaced by `inserted`. What is beyond the end, by now, counts as the end; an index within a character of two halves as the one
 * before it, and of such a character all is deleted or nothing. `RangeError` unless both numbers are whole and from 0 on, `TypeError` when what is inserted is no text.
 */
export function replaceInText(state: TextState, { index, count, inserted }: ChangedPart, actor: string): TextState {
  expectWhole(index, 'an index in a text');
  expectWhole(count, 'a number of characters');
  expectText(inserted, 'what is inserted');
  expectWellFormed(inserted, 'what is inserted');
  const value = text.value(state);
  const from = whole(value, index);
  const gone = text.delete(state, from, whole(value, index + count) - from);
  if (inserted === '') return gone;
  return text.merge(gone, text.insert(text.merge(state, gone), from, inserted, actor));
}

function expectText(given: unknown, what: string): void {
  if (typeof given !== 'string')
    throw new TypeError(`${what} must be a string, not ${shownValue(given)}: make one of it first, as with String(…)`);
}

function expectWhole(given: number, what: string): void {
  if (Number.isSafeInteger(given) && given >= 0) return;
  const advice = given > Number.MAX_SAFE_INTEGER ? ': to reach the end, say the length of the text, or more' : '';
  throw new RangeError(`${what} must be a whole number from 0 on, not ${shownValue(given)}${advice}`);
}

function whole(value: string, index: number): number {
  return Math.min(isFirstHalf(value, index - 1) ? index - 1 : index, value.length);
}

function isFirstHalf(value: string, at: number): boolean {
  const code = value.charCodeAt(at);
  return code >= 0xd800 && code < 0xdc00;
}
