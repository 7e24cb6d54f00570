import { expect, test } from 'vitest';
import { compileGlob } from './glob.ts';

test.each([
  ['*', ['', 'abc'], []],
  ['a?c', ['abc', 'a\nc'], ['ac', 'abbc']],
  ['*b*d', ['bd', 'abcdd'], ['abcde', 'db']],
  ['user:[a-c]', ['user:a', 'user:c'], ['user:d', 'user:']],
  ['[^a-c]', ['d'], ['a']],
  ['[c-a\\]\\w]', ['b', ']', 'w'], ['x', '\\']],
  ['\\*+.', ['*+.'], ['a+.', '*++']],
  ['[ab', ['a', 'b'], ['[ab']],
  ['', [''], ['a']],
])('%s', (pattern, like, unlike) => {
  const matches = compileGlob(pattern);
  expect(like.filter((text) => !matches(text))).toEqual([]);
  expect(unlike.filter(matches)).toEqual([]);
});

test('a pattern with many stars does not take exponential time', () => {
  // A matcher that backtracks over every star would not finish.
  expect(compileGlob(`${'a*'.repeat(50)}b`)('a'.repeat(10_000))).toBe(false);
});
