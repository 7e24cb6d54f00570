import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { sleep } from '../../runtime/async/time.ts';
import { timeLimit } from './time-limit.ts';

test('who waits for a connection for too long is told so, and nothing is done when it comes', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const late: string[] = [];
  const run = async (env: Env): Promise<void> => {
    const transactions: Transactions<unknown> = {
      async run(work) {
        await sleep(env, 40_000);
        return work({}).catch((error: Error) => {
          late.push(error.message);
          throw error;
        });
      },
      claim: () => Promise.reject(new Error('never')),
    };
    const shared = new Coordinator(Object.assign(new MemoryBackend(env), { transactions }), env);
    const done = shared.once('x', () => void late.push('done'));
    await expect(done).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
    expect(late).toEqual([]);
    await sleep(env, 20_000);
    expect(late).toEqual([expect.stringContaining('the pool had no free connection')]);
  };
  await world.settle(node.call(run), 600_000);
});

test('a process that stood still is told that, and not to enlarge its pool', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const told = node.call((env) => timeLimit(env, 2000, 'x').reached.catch((error: Error) => error.message));
  await world.settle(
    node.call((env) => sleep(env, 100)),
    1000,
  );
  node.pause(4000);
  expect(await world.settle(told, 10_000)).toMatch(/had no effect; this process was paused during that time$/);
});
