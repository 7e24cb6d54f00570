/** Index-based edits that tolerate a text having changed since the edit was computed. */
import { expectWellFormed, shownValue } from '../../base/index.ts';
import { type TextState, text } from './text.ts';

/** The difference between two strings, as a single replacement that may be empty. */
export interface ChangedPart {
  readonly index: number;
  /** The number of characters replaced, starting at `index`. */
  readonly count: number;
  /** The replacement text. */
  readonly inserted: string;
}

/**
 * Returns the part that differs, between the common prefix and the common suffix. Never splits a surrogate pair. Throws
 * `TypeError` if an argument is not a string.
 */
export function changedPart(before: string, after: string): ChangedPart {
  expectText(before, 'the old text');
  expectText(after, 'the new text');
  const shorter = Math.min(before.length, after.length);
  let index = 0;
  while (index < shorter && before[index] === after[index]) index += 1;
  if (isHighSurrogate(before, index - 1)) index -= 1;
  let end = 0;
  while (end < shorter - index && before[before.length - 1 - end] === after[after.length - 1 - end]) end += 1;
  if (isHighSurrogate(before, before.length - end - 1)) end -= 1;
  // Force a copy, because a slice would keep all of `after` in memory.
  const inserted = ` ${after.slice(index, after.length - end)}`.slice(1);
  return { index, count: before.length - end - index, inserted };
}

/**
 * Returns a delta that replaces `count` characters at `index` with `inserted`.
 *
 * Positions beyond the end are clamped to the end. A position inside a surrogate pair moves to the start of the pair.
 *
 * @throws `RangeError` unless `index` and `count` are non-negative integers, and `TypeError` unless `inserted` is a
 * string.
 */
export function replaceInText(state: TextState, { index, count, inserted }: ChangedPart, actor: string): TextState {
  expectWhole(index, 'an index in a text');
  expectWhole(count, 'a number of characters');
  expectText(inserted, 'the inserted text');
  expectWellFormed(inserted, 'the inserted text');
  const value = text.value(state);
  const from = whole(value, index);
  const gone = text.delete(state, from, whole(value, index + count) - from);
  if (inserted === '') return gone;
  return text.merge(gone, text.insert(text.merge(state, gone), from, inserted, actor));
}

function expectText(given: unknown, what: string): void {
  if (typeof given !== 'string')
    throw new TypeError(
      `${what} must be a string, not ${shownValue(given)}: convert it first, for example with String(…)`,
    );
}

function expectWhole(given: number, what: string): void {
  if (Number.isSafeInteger(given) && given >= 0) return;
  const advice = given > Number.MAX_SAFE_INTEGER ? ': to reach the end, pass the length of the text or more' : '';
  throw new RangeError(`${what} must be a non-negative integer, not ${shownValue(given)}${advice}`);
}

function whole(value: string, index: number): number {
  return Math.min(isHighSurrogate(value, index - 1) ? index - 1 : index, value.length);
}

function isHighSurrogate(value: string, at: number): boolean {
  const code = value.charCodeAt(at);
  return code >= 0xd800 && code < 0xdc00;
}
