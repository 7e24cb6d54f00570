import { expect, test, vi } from 'vitest';
import { KeyPages } from './key-pages.ts';

test('keys are listed once for all pages, and anew for any other question', () => {
  const [pages, list] = [new KeyPages(), vi.fn(() => ['e', 'b', 'a', 'd', 'c'])];
  const page = (after?: string, store = 's') => pages.page({ ask: 'keys', store, after, limit: 2 }, list);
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
