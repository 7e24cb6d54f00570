import { describe, expect, test } from 'vitest';
import { Instant } from '../../base/index.ts';
import { Raft } from './raft.ts';
import { ELECTION_MS, HEARTBEAT_MS, Solo } from './solo.fixture.ts';
import { NodeId } from './types.ts';

describe('a node', () => {
  test('builds its status at most once per step', () => {
    const node = new Solo();
    const before = node.status;
    expect(node.status).toBe(before);
    node.heartbeat(2, 1);
    expect(node.status).not.toBe(before);
  });

  test('tracks the applied index, which never decreases', () => {
    const node = new Solo({ log: [1, 1, 1] });
    node.heartbeat(2, 1, 3);
    node.step({ kind: 'applied', index: 2 });
    expect(node.status.appliedIndex).toBe(2);
    node.step({ kind: 'applied', index: 1 });
    expect(node.status.appliedIndex).toBe(2);
  });

  test('stops if the state machine applies an uncommitted index', () => {
    const node = new Solo({ log: [1, 1] });
    node.heartbeat(2, 1, 1);
    expect(() => node.step({ kind: 'applied', index: 2 })).toThrow('is beyond the commit index 1');
  });
});

describe('a read request from another term (section 5.1)', () => {
  test('fails with the current term if its own is lower', () => {
    const node = new Solo({ term: 3 }).lead();
    expect(node.hear(2, 'read-request', { term: 3, id: 9 })).toEqual(['>2 read-response t4 ask again']);
  });

  test('deposes the leader and fails if its term is higher', () => {
    const node = new Solo({ term: 3 }).lead();
    expect(node.hear(2, 'read-request', { term: 7, id: 9 })).toContain('>2 read-response t7 ask again');
  });
});

describe('after a stall', () => {
  const snapshotOf2 = (node: Solo): string[] =>
    node.step({
      kind: 'snapshot-received',
      from: NodeId.of(2),
      term: 1,
      mark: { index: 1, term: 1, configuration: node.status.configuration },
    });
  test.each([
    ['a heartbeat', (node: Solo) => node.heartbeat(2, 1)],
    ['a snapshot', snapshotOf2],
  ])('a received %s allows a grace period for the next stall', (_what, hear) => {
    const node = new Solo({ term: 1 });
    node.heartbeat(2, 1);
    for (let stall = 0; stall < 3; stall++) {
      node.now += 50 * ELECTION_MS;
      expect(node.step({ kind: 'tick' })).toEqual([]);
      expect(node.raft.deadline).toBe(node.now + HEARTBEAT_MS);
      hear(node);
    }
    expect(node.status).toMatchObject({ role: 'follower', leader: 2 });
  });
});

test('a non-finite time is rejected, since no election would ever be due after it', () => {
  for (const now of [Number.NaN, Number.POSITIVE_INFINITY]) {
    const node = new Solo();
    node.now = now;
    expect(() => node.step({ kind: 'tick' })).toThrow('now must be a finite number of milliseconds');
    const restart = { state: { term: 0, vote: undefined }, entries: [], applied: 0, damaged: false };
    const mark = { index: 0, term: 0, configuration: node.status.configuration };
    const options = { id: NodeId.of(1), random: () => 0.5 };
    expect(() => new Raft(options, { ...restart, mark }, Instant.of(now))).toThrow(/now must be a finite number/);
  }
});
