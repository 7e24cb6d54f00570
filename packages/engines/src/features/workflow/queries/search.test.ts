import { expect, test } from 'vitest';
import type { JobIndexSearch } from '../../../ports/job-index.ts';
import { idTerm } from '../storage/format/terms.ts';
import type { RunStore } from '../storage/run-store.ts';
import { queryOf, type WorkflowRunFilter } from './filter.ts';
import { search } from './search.ts';

const RUNS = 200_000;
const OLD_RUNS = 11_111;
const positionOf = (n: number): string => String(n).padStart(24, '0');
const isFailed = (n: number): boolean => n >= OLD_RUNS && n % 25 === 0;

/** Finds a page among runs that exist only as numbers, because storing so many takes too long. */
async function firstPage(filter: WorkflowRunFilter): Promise<{ found: number[]; read: number }> {
  let read = 0;
  const port = {
    async search(_queue: string, wanted: JobIndexSearch, limit: number) {
      if ('prefix' in wanted) return Array.from({ length: Math.min(limit, OLD_RUNS) }, (_, n) => positionOf(n));
      const positions: string[] = [];
      for (let n = Number(wanted.before ?? RUNS) - 1; n >= 0 && positions.length < limit; n--)
        if ('term' in wanted || isFailed(n)) positions.push(positionOf(n));
      return positions;
    },
    async get(_queue: string, ids: readonly string[]) {
      read += ids.length;
      return ids.map((position) => {
        const n = Number(position);
        const terms = [idTerm(n < OLD_RUNS ? `old-${n}` : `new-${n}`)];
        return { id: position, index: { position, terms, phase: isFailed(n) ? 'failed' : 'completed' } };
      });
    },
  };
  const store = { port, call: (request: () => unknown) => request() } as unknown as RunStore;
  const { value = [] } = await search(store, queryOf(filter), 25, 0).next();
  return { found: value.map(({ id }) => Number(id)), read };
}

test('many old runs with a prefix are found without reading the newer runs', async () => {
  const { found, read } = await firstPage({ idPrefix: 'old-' });
  expect(found.slice(0, 2)).toEqual([OLD_RUNS - 1, OLD_RUNS - 2]);
  expect(read).toBeLessThan(5000);
});

test('a long list of a prefix does not replace a shorter list of a state', async () => {
  const { found, read } = await firstPage({ idPrefix: 'old-', state: 'failed' });
  expect(found).toEqual([]);
  expect(read).toBeLessThan(5000);
});
