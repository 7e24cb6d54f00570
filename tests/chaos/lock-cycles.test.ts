import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { cycleLocks, cyclesToFill } from './lock-cycles.ts';
import { ProcessCluster } from './process-cluster.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());

const QUOTA_BYTES = 400_000;

/** The long version of this test also checks memory and disk usage. */
test('locks keep working when their history would fill the quota ten times', async () => {
  await using cluster = await ProcessCluster.start(1, { quotaBytes: QUOTA_BYTES });
  await cycleLocks(env, cluster, { count: 10 * cyclesToFill(QUOTA_BYTES), samples: 1 });
  const status = await cluster.status(cluster.nodes[0]!);
  expect(status?.alarms).toEqual([]);
  expect(status?.sizeBytes).toBeLessThan(QUOTA_BYTES);
  expect(status?.compactRevision).toBeGreaterThan(0);
});
