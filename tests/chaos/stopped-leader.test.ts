import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { AcknowledgedWrites } from './acknowledged-writes.ts';
import { ProcessCluster } from './process-cluster.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const ROUNDS = 5;
/** A longer gap counts as a hang. */
const STUCK_MS = 10_000;

test('pausing the leader with its connections open loses no acknowledged write, and writes resume without it', async () => {
  await using cluster = await ProcessCluster.start(3);
  await using client = await connect({ env, endpoints: cluster.endpoints });
  const writes = new AcknowledgedWrites();
  writes.start(client, 16);
  const gaps: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const leader = await cluster.untilLeader(3);
    await pause(300);
    const stoppedAt = performance.now();
    leader.child!.kill('SIGSTOP');
    while (writes.gapAround(stoppedAt) === Number.POSITIVE_INFINITY && performance.now() - stoppedAt < STUCK_MS)
      await pause(5);
    gaps.push(writes.gapAround(stoppedAt));
    leader.child!.kill('SIGCONT');
  }
  await writes.stop();
  const shown = gaps.map((gap) => gap.toFixed(0)).join(', ');
  console.info(`leader stopped ${ROUNDS} times under load (${writes.count} writes): gaps of ${shown} ms`);
  expect(await writes.lost(client)).toEqual([]);
  expect(Math.max(...gaps)).toBeLessThan(STUCK_MS);
}, 240_000);
