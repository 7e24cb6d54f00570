import { expect, test } from 'vitest';
import { adviceFor, describeFailure, storeNotes } from './status.ts';

const members = ['a', 'b', 'c', 'd'].map((name, at) => ({
  id: at,
  name,
  peerAddress: `${name}:7410`,
  clientUrls: [],
  isLearner: name === 'd',
  lag: null,
}));

test('summarises a refused connection and leaves other errors unchanged', () => {
  const refused = 'status: no answer within 2000 ms (10.0.0.1:7410: connect ECONNREFUSED 10.0.0.1:7410)';
  expect(describeFailure(refused)).toBe('connection refused: check that the node is running');
  expect(describeFailure('HTTP status 500')).toBe('HTTP status 500');
});
test('reports how many voters are needed when there is no leader', () => {
  expect(adviceFor([{ leaderId: null, members }])).toMatch(
    /^no leader: 2 of 3 members must be running.*; 1 responded\n/,
  );
});
test('gives no advice when there is a leader or no node responded', () => {
  expect(
    adviceFor([
      { leaderId: null, members },
      { leaderId: 1, members },
    ]),
  ).toBeUndefined();
  expect(adviceFor([])).toBeUndefined();
});

test('says nothing of unused stores', () => {
  const core = { store: 'core', problems: [], usedBytes: 0, quotaBytes: null } as const;
  expect(storeNotes([core, { ...core, store: 'kv' }])).toEqual([]);
});
