import type { CoreStatus } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import { problemsOf } from './health.ts';

test('a node that has a leader is still unhealthy while it is starting', () => {
  const status = { raft: { leader: 1, damaged: false }, alarms: [] } as unknown as CoreStatus;
  expect(problemsOf(status)).toEqual([]);
  expect(problemsOf({ ...status, starting: true })).toEqual([expect.stringContaining('still starting')]);
});
