import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Job } from './job.ts';

test.each<[string, number[][], number[]]>([
  ['one stops another and waits for it', [[0, 1], []], [1, 0]],
  [
    'two stop all',
    [
      [0, 1],
      [0, 1],
    ],
    [1, 0],
  ],
  ['three stop each other in a cycle', [[1], [2], [0]], [2, 1, 0]],
])('jobs do not deadlock when %s', (_how, stops, order) =>
  simulated(async (shared, env) => {
    const jobs: Job[] = [];
    const ended: number[] = [];
    for (const [i, others] of stops.entries())
      jobs[i] = await shared.cron(`job ${i}`, { everyMs: 60_000 }, async () => {
        await sleep(env, 1000 * (i + 1));
        await Promise.all(others.map((other) => jobs[other]!.stop()));
        ended.push(i);
      });
    await sleep(env, 200_000);
    expect([ended, await shared.locks()]).toEqual([order, []]);
  }),
);
