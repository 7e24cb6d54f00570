import { type CoreStatus, coreHealthOf } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { problemsOf } from './health.ts';

test('a node that has a leader is still unhealthy while it is starting', () => {
  const status = { raft: { leader: 1, damaged: false }, alarms: [] } as unknown as CoreStatus;
  expect(problemsOf({ stores: [coreHealthOf(status)] })).toEqual([]);
  expect(problemsOf({ stores: [coreHealthOf({ ...status, starting: true })] })).toEqual([
    expect.stringContaining('still starting'),
  ]);
});

test('an alarm of any store makes a node unhealthy, and a warning does not', () => {
  const problems = [
    { code: 'no-space', severity: 'alarm', message: 'full' },
    { code: 'draining', severity: 'warning', message: 'draining' },
  ] as const;
  expect(problemsOf({ stores: [{ store: 'kv', problems, usedBytes: 2, quotaBytes: 1 }] })).toEqual(['full']);
});
