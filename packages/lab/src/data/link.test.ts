import { expect, test } from 'vitest';
import { DEFAULT_LINK, formatDataLink, readDataLink } from './link.ts';

test('a link round-trips', () => {
  const text = 'seed=7&nodes=4&copies=0&do=add.n1.tea@2500,cut.n2@4000,paint.n3.red@4050&at=6000';
  expect(formatDataLink(readDataLink(`#${text}`))).toBe(text);
  expect(readDataLink('')).toEqual(DEFAULT_LINK);
});

test('actions are sorted by time and rounded to steps', () => {
  const { acts } = readDataLink('do=cut.n2@4010,kill.n1@1000');
  expect(acts.map(({ kind, atMs }) => [kind, atMs])).toEqual([
    ['kill', 1000],
    ['cut', 4000],
  ]);
});

test.each([
  ['nodes=9', 'nodes must be a whole number from 1 to 7'],
  ['seed=x', 'seed must be a whole number'],
  ['do=add.n1.gold@10', 'do has "add.n1.gold@10"'],
  ['do=burn.n1@10', 'expected something like add.n1.tea@2500'],
  ['do=kill.n8@10', 'do has "kill.n8@10"'],
])('an invalid link is rejected with a reason: %s', (text, reason) => {
  expect(() => readDataLink(text)).toThrow(reason);
});
