import { expect, test } from 'vitest';
import { queuePosition } from './revision-queue.ts';

const entries = (...revisions: number[]) => revisions.map((createRevision) => ({ createRevision }));

test.each([
  [3, 1, { kind: 'admitted' }],
  [5, 1, { kind: 'waiting', ahead: entries(3) }],
  [9, 1, { kind: 'waiting', ahead: entries(8) }],
  [5, 2, { kind: 'admitted' }],
  [8, 2, { kind: 'waiting', ahead: entries(5, 3) }],
  [9, 2, { kind: 'waiting', ahead: entries(8, 5) }],
  [2, 1, { kind: 'gone' }],
  [6, 9, { kind: 'gone' }],
])('the position of token %d with %d permits does not depend on the order of the read', (token, permits, position) => {
  expect(queuePosition(entries(5, 9, 3, 8), token, permits)).toEqual(position);
  expect(queuePosition(entries(9, 8, 5, 3), token, permits)).toEqual(position);
});

test('revisions may be bigints, and a lock has one permit', () => {
  const queue = [{ createRevision: 1n }, { createRevision: 2n }];
  expect(queuePosition(queue, 2n)).toEqual({ kind: 'waiting', ahead: [queue[0]] });
});
