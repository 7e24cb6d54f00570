import { expect, test, vi } from 'vitest';
import { runToEnd, SLICE_KEYS } from '../api/slices.ts';
import { KeyPages } from './key-pages.ts';

test('keys are listed once for consecutive pages, and again for any other request', () => {
  const [pages, list] = [
    new KeyPages(),
    vi.fn(() => [
      ['e', 'b'],
      ['a', 'd', 'c'],
    ]),
  ];
  const page = (after?: string, store = 's') => runToEnd(pages.page({ ask: 'keys', store, after, limit: 2 }, list));
  expect([page(), page('b'), page('d')]).toEqual([
    { keys: ['a', 'b'], hasMore: true },
    { keys: ['c', 'd'], hasMore: true },
    { keys: ['e'], hasMore: false },
  ]);
  expect(list).toHaveBeenCalledTimes(1);
  expect([page(), page(), page('a'), page('c', 'other')].map(({ keys }) => keys.join(''))).toEqual([
    'ab',
    'ab',
    'bc',
    'de',
  ]);
  expect(list).toHaveBeenCalledTimes(5);
});

test('a page of very long keys is cut short, and a long listing yields between slices', () => {
  const long = ['a', 'b', 'c'].map((letter) => letter.repeat(600_000));
  const { keys, hasMore } = runToEnd(new KeyPages().page({ ask: 'keys', store: 's' }, () => [long]));
  expect([keys.length, hasMore]).toEqual([2, true]);
  const many = Array.from({ length: 3 * SLICE_KEYS }, (_, at) => String(at));
  expect([...new KeyPages().page({ ask: 'keys', store: 's' }, () => [many])].length).toBeGreaterThan(5);
});
