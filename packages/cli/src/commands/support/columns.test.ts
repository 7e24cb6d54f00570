import { expect, test } from 'vitest';
import { columns } from './columns.ts';

test('pads columns to their widest cell and escapes control characters', () => {
  expect(
    columns([
      ['NAME', 'WHY'],
      ['a long one', ''],
      ['b', 'x\n\u001b[2Jy'],
    ]),
  ).toBe('NAME        WHY\na long one\nb           x\\u000a\\u001b[2Jy\n');
});

test('measures characters by their display width', () => {
  expect(columns(['締め', 'e\u0301', '🇯🇵'].map((name) => [name, 'x']))).toBe('締め  x\ne\u0301     x\n🇯🇵    x\n');
});

test('handles more rows than a function call can take as arguments', () => {
  expect(columns(Array(200_000).fill(['a']))).toHaveLength(400_000);
});
