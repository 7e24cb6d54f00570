import { describe, expect, test } from 'vitest';
import { ELECTION_MS, HEARTBEAT_MS, Solo } from '../solo.fixture.ts';
import { NodeId } from '../types.ts';

const DRIFT_MS = 10;
const lease = { raft: { checkQuorum: true, reads: 'lease', clockDriftMs: DRIFT_MS } } as const;
const read = (node: Solo): string[] => node.step({ kind: 'read', id: 7 });
const READY = ['read-ready 7 at 1'];

/** Returns a leaseholder after `rounds` heartbeat rounds, each confirmed immediately by a quorum. */
function afterRounds(rounds: number, answering = 2): Solo {
  const node = new Solo(lease).leadAndReplicate();
  for (let round = 1; round <= rounds; round++) {
    node.wait(HEARTBEAT_MS);
    node.confirm(answering, round);
  }
  return node;
}

describe('a lease (thesis 6.4.1)', () => {
  test('runs from the last confirmed round, however many went before it', () => {
    const node = afterRounds(25);
    node.now = 25 * HEARTBEAT_MS + ELECTION_MS - DRIFT_MS - 1;
    expect(read(node)).toEqual(READY);
    node.now += 1;
    expect(read(node)).toContain('>2 heartbeat t1 commit 1 round 26');
  });

  test.each([1, 10, 25])('runs from the confirmed round even if later ones are in flight, after %i', (rounds) => {
    const node = afterRounds(rounds);
    node.wait(2 * HEARTBEAT_MS);
    node.confirm(2, rounds + 1);
    node.now = (rounds + 1) * HEARTBEAT_MS + ELECTION_MS - DRIFT_MS - 1;
    expect(read(node)).toEqual(READY);
    node.now += 1;
    expect(read(node)).toContain(`>2 heartbeat t1 commit 1 round ${rounds + 3}`);
  });

  test('is unaffected by a response that is older than any lease', () => {
    const node = afterRounds(15, 3);
    node.confirm(2, 1);
    expect(read(node)).toEqual(READY);
  });

  test('ends with the leadership, and the next term starts without one', () => {
    const node = afterRounds(25);
    node.step({ kind: 'transfer', to: NodeId.of(3) });
    node.heartbeat(2, 5);
    node.now += 2 * ELECTION_MS;
    node.leadAndReplicate();
    expect(read(node)).toContain('>2 heartbeat t6 commit 2 round 1');
    node.confirm(2, 1);
    expect(read(node)).toEqual(['read-ready 7 at 2']);
    node.now += ELECTION_MS - DRIFT_MS - 1;
    expect(read(node)).toEqual(['read-ready 7 at 2']);
    node.now += 1;
    expect(read(node)).toContain('>2 heartbeat t6 commit 2 round 2');
  });
});

describe('a round', () => {
  test('stays confirmed when a response to an earlier one arrives late', () => {
    const node = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    for (const id of [1, 2]) node.step({ kind: 'read', id });
    node.confirm(2, 2);
    node.confirm(2, 1);
    expect(node.confirm(3, 2)).toEqual(['read-ready 1 at 1', 'read-ready 2 at 1']);
  });

  test('is not confirmed by a response from before it was sent', () => {
    const node = new Solo().leadAndReplicate();
    node.confirm(2, 5);
    expect(read(node)).toEqual(['>2 heartbeat t1 commit 1 round 1', '>3 heartbeat t1 commit 1 round 1']);
  });

  test('shares one message object between followers with the same commit index', () => {
    const node = new Solo().leadAndReplicate();
    const effects = node.effectsOf({ kind: 'read', id: 7 });
    const [first, second] = effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message] : []));
    expect(first?.kind).toBe('heartbeat');
    expect(first).toBe(second);
  });
});

describe('announcing the commit index', () => {
  /** Returns a leader that has sent three entries, none of which is committed. */
  function leaderAt(now: number): Solo {
    const node = new Solo().leadAndReplicate();
    node.wait(5);
    node.now = now;
    node.propose('a', 'b', 'c');
    node.sync();
    return node;
  }

  test('does not delay the next heartbeat', () => {
    const node = leaderAt(9.5);
    node.accepted(2, 2);
    expect(node.raft.deadline).toBe(10);
  });

  test('is neither delayed by further commits nor sent early', () => {
    const node = leaderAt(5.5);
    node.accepted(2, 2);
    node.now = 6;
    node.accepted(2, 3);
    expect(node.raft.deadline).toBe(6.5);
    expect(node.step({ kind: 'tick' })).toEqual([]);
    expect(node.wait(0.5)).toEqual(['>2 heartbeat t1 commit 3 round 0']);
  });

  test('happens immediately on tell-commit, for the followers that lack it', () => {
    const node = leaderAt(5.5);
    node.accepted(2, 3);
    expect(node.step({ kind: 'tell-commit' })).toEqual(['>2 heartbeat t1 commit 3 round 0']);
    expect(node.step({ kind: 'tell-commit' })).toEqual([]);
    expect(node.raft.deadline).toBe(HEARTBEAT_MS);
  });

  test('is ignored on a follower', () => {
    expect(new Solo().step({ kind: 'tell-commit' })).toEqual([]);
  });

  test('is left to the next heartbeat if `commitNoticeMs` is as long as their interval', () => {
    const node = new Solo({ raft: { commitNoticeMs: HEARTBEAT_MS } }).leadAndReplicate();
    node.now = 0.5;
    node.propose('a');
    node.sync();
    node.accepted(2, 2);
    expect(node.raft.deadline).toBe(HEARTBEAT_MS);
  });

  test('is not scheduled if the commit index has not advanced', () => {
    const node = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    node.wait(5);
    node.accepted(2, 1);
    expect(node.raft.deadline).toBe(HEARTBEAT_MS);
    node.propose('a');
    node.accepted(2, 2);
    expect(node.raft.deadline).toBe(HEARTBEAT_MS);
  });
});
