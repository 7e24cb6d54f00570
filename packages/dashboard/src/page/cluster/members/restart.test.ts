import type { StopAdvice } from '@quorate/cluster/client';
import { expect, test } from 'vitest';
import { clusterOf, member } from '../../../cluster/cluster.fixture.ts';
import type { Member } from '../../../cluster/status.ts';
import { clusterAdvice, restartAdvice } from './restart.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const refusing = (name: string, cost: StopAdvice['cost'], reason: string): Member =>
  member(name, { health: { stores: [], stop: { memberId: 0, isSafe: false, cost, reason } } });

test('any of three members is safe to restart if each says so', () => {
  expect([n1, n2, n3].map((each) => restartAdvice(each)?.isSafe)).toEqual([true, true, true]);
  expect(clusterAdvice(clusterOf([n1, n2, n3])).isSafe).toBe(true);
});

test('a member whose ranges need it is not safe to restart, although the core is healthy', () => {
  const needed = refusing('n2', 'availability', 'range 4: n3 has not received its data yet');
  expect(restartAdvice(needed)?.isSafe).toBe(false);
  expect(clusterAdvice(clusterOf([n1, needed, n3]))).toEqual({
    isSafe: false,
    reason: 'Not every member is safe to restart: range 4: n3 has not received its data yet.',
  });
});

test.each([
  ['is unreachable', member('n3', { problem: 'gone' })],
  ['has not reported its health', member('n3', { health: null })],
  ['cannot tell', refusing('n3', 'unknown', 'n3 runs an earlier release')],
])('the advice for a member that %s is unknown', (_, unknown) => {
  expect(restartAdvice(unknown)).toBeUndefined();
});

test('the cluster is not called safe while the advice for a running member is unknown', () => {
  expect(clusterAdvice(clusterOf([n1, n2, member('n3', { health: null })])).isSafe).toBe(false);
});

test('without a leader no restart is safe, and the unreachable members are named', () => {
  const gone = [member('n2', { problem: 'gone' }), member('n3', { said: null })];
  const cluster = clusterOf([n1, ...gone], { leaderId: null });
  expect(clusterAdvice(cluster).isSafe).toBe(false);
  expect(clusterAdvice(cluster).reason).toContain('n2 and n3 cannot be reached');
});

test('without a leader, the advice is to consider a partition', () => {
  const cluster = clusterOf([n1, member('n2', { problem: 'gone' }), member('n3', { said: null })], { leaderId: null });

  expect(clusterAdvice(cluster).reason).toContain('only this node is partitioned');
  expect(clusterAdvice(clusterOf([n1, n2, n3], { leaderId: null })).reason).not.toContain('partitioned');
});
