import { expect, test } from 'vitest';
import { clusterOf, member } from '../../../cluster/cluster.fixture.ts';
import { activityBetween } from './activity.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const before = clusterOf([n1, n2, n3]);
const told = (now: typeof before): string[] => activityBetween(before, now).map(({ text }) => text);

test('changes of lag and revision are not logged', () => {
  expect(told(clusterOf([n1, n2, member('n3', { lag: 7 }, { revision: 11 })]))).toEqual([]);
});

test('the loss of the leader and the next election are logged', () => {
  const gone = member('n1', { problem: 'gone' });
  expect(told(clusterOf([gone, n2, n3], { leaderId: null }))).toEqual([
    'n1 became unreachable.',
    'The cluster has no leader.',
  ]);
  expect(told(clusterOf([gone, n2, n3], { leaderId: 2, term: 4 }))).toContain('n2 was elected leader in term 4.');
  expect(told(clusterOf([n1, n2, n3], { term: 5 }))).toEqual(['n1 was re-elected leader in term 5.']);
});

test('membership changes, upgrades and alarms are logged', () => {
  const now = clusterOf([n1, member('n2', {}, { version: '1.1.0' }), member('n4', { isLearner: true })], {
    alarms: [{ alarm: 'no-space', memberId: 1 }],
  });
  expect(told(now)).toEqual([
    'n2 changed from version 1.0.0 to 1.1.0.',
    'n4 joined the cluster.',
    'n3 was removed from the cluster.',
    'Alarm raised: no-space.',
  ]);
  expect(activityBetween(now, { ...now, alarms: [] }).map(({ text }) => text)).toEqual(['Alarm disarmed: no-space.']);
});
