import { expect, test } from 'vitest';
import { textKey } from '../index.ts';

const of = textKey as (key: unknown, what?: string) => string;

test('a string is its own key, and a number becomes its decimal form', () => {
  expect(['', 'a', '7', 7, -0, 1.5, 2 ** 53, 12n].map((key) => of(key))).toEqual([
    '',
    'a',
    '7',
    '7',
    '0',
    '1.5',
    '9007199254740992',
    '12',
  ]);
});

test('other values are rejected with the argument’s name', () => {
  for (const key of [undefined, null, true, Number.NaN, Number.POSITIVE_INFINITY, Symbol('s')])
    expect(() => of(key, 'an actor')).toThrow(
      new TypeError(`an actor must be a string or a number, not ${String(key)}`),
    );
  for (const key of [{}, [], new Uint8Array(2)])
    expect(() => of(key)).toThrow('a key must be a string or a number, not an object');
});
