import { expect, test, vi } from 'vitest';
import type { AcquireRequest } from '../../ports/backend.ts';
import { simulated } from '../workflow/workflow.fixture.ts';
import { batchedAcquirer } from './batched-acquirer.ts';

test('requests of one tick share a batch, and only one of those with the same name gets its lease', () =>
  simulated(async ({ backend: { leases } }) => {
    const acquireEach = vi.fn((all: readonly AcquireRequest[]) => Promise.all(all.map((each) => leases.acquire(each))));
    const acquirer = batchedAcquirer(Object.assign(leases, { acquireEach }))!;
    const acquire = async (name: string, at: number) =>
      `${name} ${(await acquirer.acquire({ name, attempt: `${at}`.repeat(24), ttlMs: 1000, waits: false })).kind}`;
    expect((await Promise.all(['a', 'b', 'a'].map(acquire))).sort()).toEqual(['a busy', 'a taken', 'b taken']);
    expect(await acquire('c', 3)).toBe('c taken');
    expect(acquireEach.mock.calls.map(([all]) => all.map(({ name }) => name))).toEqual([['a', 'b']]);
  }));
