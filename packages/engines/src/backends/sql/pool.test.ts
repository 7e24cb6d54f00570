import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { describeExhaustion, metered, saturatingRequests } from './pool.ts';

const pg = (idleCount: number, waitingCount: number, max = 2) => ({ idleCount, waitingCount, options: { max } });
const mysql2 = (free: number, waiting: number, connectionLimit = 2) => ({
  config: { connectionLimit },
  _freeConnections: { length: free },
  _connectionQueue: { length: waiting },
});

test.each([
  ['pg', pg(0, 1), pg(0, 0), pg(1, 1)],
  ['mysql2', mysql2(0, 1), mysql2(0, 0), mysql2(1, 1)],
  ['mysql2/promise', { pool: mysql2(0, 1) }, { pool: mysql2(0, 0) }, { pool: mysql2(1, 1) }],
])('a pool of %s is exhausted while a request waits for a connection', (_what, full, ...others) => {
  expect(describeExhaustion(full)).toContain('none of the 2 connections');
  for (const each of [...others, { options: { max: 1 } }]) expect(describeExhaustion(each)).toBeUndefined();
});

test('a job that loses its lease on an exhausted pool causes one warning, and one that completes causes none', () =>
  simulated(async (shared, env, { leases }) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    Object.assign(leases, { unavailableReason: 'no connection is free' });
    await shared.cron('report', { everyMs: 60_000 }, () => sleep(env, 20_000));
    await sleep(env, 180_000);
    expect(warnings).not.toHaveBeenCalled();
    vi.spyOn(leases, 'renew').mockReturnValue(new Promise(() => {}));
    await sleep(env, 180_000);
    expect(warnings.mock.calls).toEqual([[expect.stringContaining('concurrentMax'), { code: 'QUORATE_POOL' }]]);
    await shared.close();
    warnings.mockRestore();
  }));

test('a single connection counts as the smallest pool, and an unknown client as a default pool', () => {
  expect([{ connectionParameters: {} }, { threadId: 1 }, pg(0, 0, 1), {}].map(saturatingRequests)).toEqual([
    16, 16, 16, 40,
  ]);
});

test('statements that postgres.js pipelines behind other queries count as waiting for a connection', async () => {
  const stats = { connections: 2, opening: 0, idle: 1 };
  const responses: (() => void)[] = [];
  const respondLater = () => new Promise<void>((resolve) => responses.push(resolve));
  const { pool, query } = metered({ stats, options: { max: 2 } }, respondLater);
  const sent = [query()];
  stats.idle = 0;
  expect(pool.spareConnections!()).toBe(0);
  sent.push(query(), query());
  expect(pool.spareConnections!()).toBe(-2);
  for (const respond of responses) respond();
  await Promise.all(sent);
  expect(pool.spareConnections!()).toBe(0);
});
