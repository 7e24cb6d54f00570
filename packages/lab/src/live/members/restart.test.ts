import { describe, expect, test } from 'vitest';
import { clusterOf, member } from '../cluster/cluster.fixture.ts';
import type { ClusterStatus } from '../cluster/status.ts';
import { clusterAdvice, restartAdvice } from './restart.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const safe = (cluster: ClusterStatus): boolean[] => cluster.members.map(({ id }) => restartAdvice(id, cluster).isSafe);

test('any of three healthy members is safe to restart', () => {
  const cluster = clusterOf([n1, n2, n3]);
  expect(safe(cluster)).toEqual([true, true, true]);
  expect(clusterAdvice(cluster).isSafe).toBe(true);
});

describe('while one of three members is unhealthy, the other two are not safe to restart', () => {
  test.each([
    [member('n3', { problem: 'nothing listens there' }), 'n3 is unreachable'],
    [member('n3', { said: null }), 'n3 is unreachable'],
    [member('n3', {}, { damaged: true }), 'n3 is repairing its log'],
    [member('n3', { lag: 100_000 }), 'n3 is 100000 log entries behind'],
    [member('n3', {}, { term: 2 }), 'n3 is not in the current term yet'],
  ])('%#: %s', (weak, reason) => {
    const cluster = clusterOf([n1, n2, weak]);
    expect(safe(cluster)).toEqual([false, false, true]);
    expect(clusterAdvice(cluster)).toMatchObject({ isSafe: false, reason: expect.stringContaining(reason) });
  });
});

test('five members tolerate a restart while one is already down', () => {
  const gone = member('n5', { problem: 'gone' });
  expect(safe(clusterOf([n1, n2, n3, member('n4'), gone]))).toEqual([true, true, true, true, true]);
});

test('a cluster of one or two needs all its voters, but never a learner', () => {
  expect(safe(clusterOf([n1]))).toEqual([false]);
  expect(safe(clusterOf([n1, n2, member('n3', { isLearner: true })]))).toEqual([false, false, true]);
});

test('without a leader no restart is safe, and the unreachable members are named', () => {
  const gone = [member('n2', { problem: 'gone' }), member('n3', { said: null })];
  const cluster = clusterOf([n1, ...gone], { leaderId: null });
  expect(safe(cluster)).toEqual([false, false, false]);
  expect(clusterAdvice(cluster).reason).toContain('n2 and n3 cannot be reached');
});

test('without a leader, the advice is to start stopped members and to consider a partition', () => {
  const cluster = clusterOf([n1, member('n2', { problem: 'gone' }), member('n3', { said: null })], { leaderId: null });
  expect(restartAdvice(2, cluster).reason).toBe('there is no leader; if it is down, start it');
  expect(clusterAdvice(cluster).reason).toContain('only this node is partitioned');
  expect(clusterAdvice(clusterOf([n1, n2, n3], { leaderId: null })).reason).not.toContain('partitioned');
});
