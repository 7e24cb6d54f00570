import { World } from '@quorate/sim/world';
import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import type { CoordinatorOptions } from '../../runtime/options.ts';
import { StartTimeout } from './start-timeout.ts';

/** Gives the memory backend transactions that only count how many are open. Its pool has `connectionsMax`. */
function withPool(env: EngineEnv, backend: MemoryBackend, connectionsMax: number, options?: CoordinatorOptions) {
  const open = { now: 0, most: 0 };
  const transactions: Transactions<unknown> = {
    async run(work) {
      open.most = Math.max(open.most, ++open.now);
      return work({}).finally(() => open.now--);
    },
    claim: async () => true,
    faultOf: () => undefined,
  };
  Object.assign(backend, { transactions, joined: { records: () => backend.records } });
  Object.assign(backend.meters, { pool: { minInFlight: 4, connectionsMax } });
  return { shared: new Coordinator(backend, env, undefined, options), open, transactions };
}

describe('the transactions of once()', () => {
  test.each([
    [10, 1, 7],
    [10, 2, 8],
    [10, 3, 9],
    [5, 2, 3],
    [2, 1, 1],
    [2, 2, 2],
  ])('on a pool of %i, %i deep, all finish with at most %i connections', (connectionsMax, depth, most) =>
    simulated(async (_shared, env, backend) => {
      const { shared, open } = withPool(env, backend, connectionsMax);
      const nest = (key: string, left: number): Promise<unknown> =>
        shared.once(`${key}/${left}`, () => sleep(env, 100).then(() => left === 1 || nest(key, left - 1)));
      await Promise.all(Array.from({ length: 40 }, (_, i) => nest(`k${i}`, depth)));
      expect(open.most).toBe(most);
    }),
  );

  test('share their limit between the coordinators of one pool', () =>
    simulated(async (_shared, env, backend) => {
      const { shared, open } = withPool(env, backend, 10);
      const both = [shared, new Coordinator(backend, env)];
      await Promise.all(Array.from({ length: 40 }, (_, i) => both[i % 2]!.once(`k${i}`, () => sleep(env, 100))));
      expect(open.most).toBe(7);
    }));

  test('time out without effect while all slots are taken, and a duplicate does not wait for one', () =>
    simulated(async (_shared, env, backend) => {
      const { shared } = withPool(env, backend, 4);
      const [first, work] = [shared.once('a', () => sleep(env, 60_000)), vi.fn()];
      await expect(shared.once('b', work)).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
      await expect(shared.once('a', work)).rejects.toMatchObject({ code: 'in-progress' });
      await first;
      expect([await shared.once('b', () => 'b'), work.mock.calls]).toEqual(['b', []]);
    }));

  test('do no work on a connection that arrives after the timeout', () =>
    simulated(async (_shared, env, backend) => {
      const { shared, transactions } = withPool(env, backend, 10);
      const { run } = transactions;
      transactions.run = (work) => sleep(env, 40_000).then(() => run(work));
      const work = vi.fn();
      await expect(shared.once('x', work)).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
      await sleep(env, 20_000);
      expect(work).not.toHaveBeenCalled();
    }));

  test.each([
    [1, 1],
    [2, 0],
  ])('on a pool of %i cause %i warning while a lock is held', (connectionsMax, count) =>
    simulated(async (_shared, env, backend) => {
      const onWarning = vi.fn();
      const { shared } = withPool(env, backend, connectionsMax, { onWarning });
      await shared.once('before', () => 1);
      expect(onWarning).not.toHaveBeenCalled();
      await shared.lock('report').run(() => Promise.all(['a', 'b'].map((key) => shared.once(key, () => 1))));
      expect(onWarning.mock.calls).toEqual(Array(count).fill([expect.objectContaining({ code: 'QUORATE_POOL' })]));
    }),
  );
});

test('a timeout during a pause of the process says so, and does not advise a larger pool', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const message = node.call((env) => new StartTimeout(env, 2000, 'x').expired.catch((error: Error) => error.message));
  await world.settle(
    node.call((env) => sleep(env, 100)),
    1000,
  );
  node.pause(4000);
  expect(await world.settle(message, 10_000)).toMatch(/had no effect; this process was paused during that time$/);
});
