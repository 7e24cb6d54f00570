import { expect, test } from 'vitest';
import { columns } from './columns.ts';

test('columns are as wide as their widest cell, and nothing in a cell moves the cursor', () => {
  expect(
    columns([
      ['NAME', 'WHY'],
      ['a long one', ''],
      ['b', 'x\n\u001b[2Jy'],
    ]),
  ).toBe('NAME        WHY\na long one\nb           x\\u000a\\u001b[2Jy\n');
});

test('signs count by the places that they take', () => {
  expect(columns(['締め', 'e\u0301', '🇯🇵'].map((name) => [name, 'x']))).toBe('締め  x\ne\u0301     x\n🇯🇵    x\n');
});

test('there may be more rows than a call has arguments', () => {
  expect(columns(Array(200_000).fill(['a']))).toHaveLength(400_000);
});
