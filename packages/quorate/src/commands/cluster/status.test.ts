import { expect, test } from 'vitest';
import { adviceFor, describeFailure } from './status.ts';

const members = ['a', 'b', 'c', 'd'].map((name, at) => ({
  id: at,
  name,
  peerAddress: `${name}:7410`,
  clientUrls: [],
  isLearner: name === 'd',
  lag: null,
}));

test('a node that does not run is told from one that does not answer', () => {
  const refused = 'status: no answer within 2000 ms (10.0.0.1:7410: connect ECONNREFUSED 10.0.0.1:7410)';
  expect(describeFailure(refused)).toBe('nothing listens there: start that node');
  expect(describeFailure('answered 500')).toBe('answered 500');
});
test('without a leader it is said how many voters must run', () => {
  expect(adviceFor([{ leaderId: null, members }])).toMatch(
    /^no leader: 2 of 3 members must be running.*; 1 responded\n/,
  );
});
test('there is nothing to advise while somebody leads, or when nobody can tell', () => {
  expect(
    adviceFor([
      { leaderId: null, members },
      { leaderId: 1, members },
    ]),
  ).toBeUndefined();
  expect(adviceFor([])).toBeUndefined();
});
