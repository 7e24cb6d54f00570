import { expect, test } from 'vitest';
import { changedPart, replaceInText, type TextState, text } from '../index.ts';

const of = (value: string): TextState => text.merge(text.empty, text.insert(text.empty, 0, value, 'a'));
const replaced = (value: string, index: number, count: number, inserted: string): string => {
  const state = of(value);
  return text.value(text.merge(state, replaceInText(state, { index, count, inserted }, 'b')));
};

test('replaces a range and clamps positions to the end', () => {
  expect(replaced('milk', 1, 2, 'oo')).toBe('mook');
  expect(replaced('milk', 0, 9, 'tea')).toBe('tea');
  expect(replaced('milk', 9, 9, '!')).toBe('milk!');
  expect(replaced('milk', 2, 0, '')).toBe('milk');
  expect(
    text.value(text.merge(text.empty, replaceInText(text.empty, { index: 5, count: 5, inserted: 'a' }, 'b'))),
  ).toBe('a');
});

test('never splits a surrogate pair', () => {
  expect(replaced('a😀b', 2, 0, '!')).toBe('a!😀b');
  expect(replaced('a😀b', 2, 1, '')).toBe('ab');
  expect(replaced('a😀b', 1, 1, '')).toBe('a😀b');
});

test('rejects invalid arguments', () => {
  expect(() => replaced('milk', -1, 0, 'a')).toThrow('an index in a text must be a non-negative integer, not -1');
  expect(() => replaced('milk', 0, 0.5, 'a')).toThrow('a number of characters must be a non-negative integer, not 0.5');
  expect(() => replaced('milk', '1' as never, 0, 'a')).toThrow('non-negative integer, not "1"');
  expect(() => replaced('milk', Number.POSITIVE_INFINITY, 0, 'a')).toThrow(
    'not Infinity: to reach the end, pass the length',
  );
  expect(() => replaced('milk', 0, 0, 5 as never)).toThrow(
    'the inserted text must be a string, not 5: convert it first',
  );
  expect(() => changedPart('milk', 5 as never)).toThrow('the new text must be a string, not 5');
  expect(() => changedPart('milk', ['a'] as never)).toThrow('the new text must be a string, not an array');
  expect(() => text.insert(of('milk'), 0.5, 'a', 'b')).toThrow(
    'index 0.5 must be within the text: a whole number from 0 to 4',
  );
  expect(() => text.insert(of('milk'), 0, 5 as never, 'b')).toThrow(
    'must be a non-empty string without lone surrogates, not 5',
  );
  expect(() => text.delete(of('milk'), 0, 0.5)).toThrow('not negative, but is 0.5');
  expect(() => replaced('milk', 0, 0, '\ud83d')).toThrow(/half of a surrogate pair/);
});

test.each([
  ['', ''],
  ['milk', 'milk'],
  ['milk', 'silk'],
  ['aaa', 'aa'],
  ['aa', 'aaa'],
  ['a😀b', 'a😁b'],
  ['😀', ''],
  ['tea and milk', 'tea or milk'],
])('the change from "%s" to "%s" is one replacement', (before, after) => {
  const { index, count, inserted } = changedPart(before, after);
  expect(before.slice(0, index) + inserted + before.slice(index + count)).toBe(after);
  expect(
    [before.slice(0, index), inserted, before.slice(index, index + count)].every(
      (part) => !/\p{Surrogate}/u.test(part),
    ),
  ).toBe(true);
});

test.each([
  ['', '', 0, 0, ''],
  ['milk', 'milk', 4, 0, ''],
  ['milk', 'silk', 0, 1, 's'],
  ['milk', 'mild', 3, 1, 'd'],
  ['aaa', 'aa', 2, 1, ''],
  ['tea and milk', 'tea or milk', 4, 3, 'or'],
  ['😀b', '😁b', 0, 2, '😁'],
  // The same low surrogate.
  ['a\u{1f600}', 'a\u{1fa00}', 1, 2, '\u{1fa00}'],
  ['\u{1f600}b', '\u{1fa00}b', 0, 2, '\u{1fa00}'],
])('the change from "%s" to "%s" is minimal', (before, after, index, count, inserted) => {
  expect(changedPart(before, after)).toEqual({ index, count, inserted });
});

test.each(['\ud7ff', '\u{10000}', '\u{103ff}', '\u{10fc00}', '\u{10ffff}', '\ue000'])(
  'handles a character at the boundary of the surrogate range: %j',
  (character) => {
    expect(replaced(`${character}b`, character.length, 0, '!')).toBe(`${character}!b`);
    expect(replaced(`${character}b`, 1, 0, '!')).toBe(character.length === 1 ? `${character}!b` : `!${character}b`);
  },
);
