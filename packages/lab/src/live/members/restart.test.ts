import { describe, expect, test } from 'vitest';
import type { ClusterStatus } from '../cluster/answers.ts';
import { clusterOf, member } from '../cluster/cluster.fixture.ts';
import { clusterAdvice, restartAdvice } from './restart.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const safe = (cluster: ClusterStatus): boolean[] => cluster.members.map(({ id }) => restartAdvice(id, cluster).isSafe);

test('of three members that are well each can be restarted', () => {
  const cluster = clusterOf([n1, n2, n3]);
  expect(safe(cluster)).toEqual([true, true, true]);
  expect(clusterAdvice(cluster).isSafe).toBe(true);
});

describe('while one cannot stand in, the others must stay', () => {
  test.each([
    [member('n3', { problem: 'nothing listens there' }), 'n3 does not answer'],
    [member('n3', { said: null }), 'n3 does not answer'],
    [member('n3', {}, { damaged: true }), 'n3 is repairing its data'],
    [member('n3', { lag: 100_000 }), 'n3 is 100000 entries behind'],
    [member('n3', {}, { term: 2 }), 'n3 has not heard of the leader yet'],
  ])('%#: %s', (weak, reason) => {
    const cluster = clusterOf([n1, n2, weak]);
    expect(safe(cluster)).toEqual([false, false, true]);
    expect(clusterAdvice(cluster)).toMatchObject({ isSafe: false, reason: expect.stringContaining(reason) });
  });
});

test('of five members one may be away already', () => {
  const gone = member('n5', { problem: 'gone' });
  expect(safe(clusterOf([n1, n2, n3, member('n4'), gone]))).toEqual([true, true, true, true, true]);
});

test('one or two members are all needed, and one that learns never is', () => {
  expect(safe(clusterOf([n1]))).toEqual([false]);
  expect(safe(clusterOf([n1, n2, member('n3', { isLearner: true })]))).toEqual([false, false, true]);
});

test('without a leader nothing is restarted, and who is missing is named', () => {
  const gone = [member('n2', { problem: 'gone' }), member('n3', { said: null })];
  const cluster = clusterOf([n1, ...gone], { leaderId: null });
  expect(safe(cluster)).toEqual([false, false, false]);
  expect(clusterAdvice(cluster).reason).toContain('n2 and n3 cannot be reached');
});

test('nobody is told to wait for members that are down, or that all is down when his node may be cut off', () => {
  const cluster = clusterOf([n1, member('n2', { problem: 'gone' }), member('n3', { said: null })], { leaderId: null });
  expect(restartAdvice(2, cluster).reason).toBe('nobody leads: if it is down, start it');
  expect(clusterAdvice(cluster).reason).toContain('only this node is cut off');
  expect(clusterAdvice(clusterOf([n1, n2, n3], { leaderId: null })).reason).not.toContain('cut off');
});
