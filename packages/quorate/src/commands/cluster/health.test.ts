import type { CoreStatus } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import { problemsOf } from './health.ts';

test('a node whose core is well is not healthy while more of it is being started', () => {
  const status = { raft: { leader: 1, damaged: false }, alarms: [] } as unknown as CoreStatus;
  expect(problemsOf(status)).toEqual([]);
  expect(problemsOf({ ...status, starting: true })).toEqual([expect.stringContaining('still starting')]);
});
