import { expect, test } from 'vitest';
import { search } from './job-index.ts';
import type { JobTable } from './job-table.ts';

test.each([false, true])('a long list is read in several responses (reversed: %s)', async (isReversed) => {
  const positions = Array.from({ length: 12_000 }, (_, n) => String(n).padStart(38, '0'));
  if (isReversed) positions.reverse();
  const limits: number[] = [];
  const directory = {
    async scan(prefix: string, { from, to, limit }: { from: string; to: string; limit: number }) {
      limits.push(limit);
      const keys = positions.map((position) => `all/${position}`).filter((key) => key >= from && key < to);
      return { entries: keys.slice(0, limit).map((key) => ({ key: prefix + key })) };
    },
  };
  const found = await search({ directory } as unknown as JobTable, { term: 'all', isReversed }, 11_000);
  expect(found).toEqual(positions.slice(0, 11_000));
  expect(limits).toEqual([5000, 5000, 1000]);
});
