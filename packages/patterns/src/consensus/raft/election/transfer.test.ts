import { describe, expect, test } from 'vitest';
import { ELECTION_MS, Solo } from '../solo.fixture.ts';
import { NodeId } from '../types.ts';

const transfer = (node: Solo, to: number): string[] => node.step({ kind: 'transfer', to: NodeId.of(to) });

describe('leadership transfer (thesis 3.10)', () => {
  test('the leader sends timeout-now immediately to an up-to-date target', () => {
    expect(transfer(new Solo().leadAndReplicate(), 3)).toEqual(['>3 timeout-now t1']);
  });

  test('a lagging target is caught up first', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    expect(transfer(node, 3)).toEqual([]);
    expect(node.accepted(3, 2)).toContain('>3 timeout-now t1');
  });

  test('the leader refuses proposals and membership changes during the transfer', () => {
    const node = new Solo().leadAndReplicate();
    transfer(node, 3);
    expect(node.propose('a')).toEqual(['refused: transferring under 1']);
    expect(node.configure([1, 2])).toEqual(['refused: transferring under 1']);
  });

  test('it is aborted after an election timeout, and the leader resumes', () => {
    const node = new Solo().leadAndReplicate();
    transfer(node, 3);
    expect(node.status.transferringTo).toBe(3);
    node.wait(ELECTION_MS);
    expect(node.status.transferringTo).toBeUndefined();
    expect(node.propose('a')[0]).toBe('proposed 2..2@1');
  });

  test('it is aborted at its deadline, not at a later heartbeat', () => {
    const node = new Solo().leadAndReplicate();
    node.wait(5);
    transfer(node, 3);
    node.wait(ELECTION_MS - 1);
    expect(node.status.transferringTo).toBe(3);
    node.wait(1);
    expect(node.status.transferringTo).toBeUndefined();
  });

  test('timeout-now is sent once, even if the target acknowledges repeatedly', () => {
    const node = new Solo().leadAndReplicate();
    transfer(node, 3);
    expect(node.accepted(3, 1)).toEqual([]);
  });

  test('it ends when the leader is deposed, and does not carry over to its next term', () => {
    const node = new Solo().leadAndReplicate();
    transfer(node, 3);
    node.heartbeat(3, 2);
    expect(node.status.transferringTo).toBeUndefined();
    expect(node.leadAndReplicate().propose('a')[0]).toBe('proposed 3..3@3');
  });

  test('a new target replaces the first, and repeating the same one has no effect', () => {
    const node = new Solo().leadAndReplicate();
    transfer(node, 3);
    expect(transfer(node, 3)).toEqual([]);
    expect(transfer(node, 2)).toEqual(['>2 timeout-now t1']);
  });

  test('the target must be a voter of the new configuration, other than the leader', () => {
    const node = new Solo({ learners: [4] }).leadAndReplicate();
    for (const to of [1, 4, 9]) expect(transfer(node, to)).toEqual([]);
    expect(transfer(new Solo(), 2)).toEqual([]);
  });

  test('the target skips the pre-vote, and marks its request as a transfer', () => {
    const node = new Solo({ term: 1, raft: { preVote: true, checkQuorum: true } });
    node.heartbeat(2, 1);
    expect(node.hear(2, 'timeout-now', { term: 1 })).toContain('>3 vote-request t2 log 0@0 transfer after #1');
  });

  test('a target that is not a voter, or is in a later term, does nothing', () => {
    expect(new Solo({ id: 4, learners: [4], term: 1 }).hear(2, 'timeout-now', { term: 1 })).toEqual([]);
    expect(new Solo({ term: 3 }).hear(2, 'timeout-now', { term: 1 })).toEqual([]);
  });
});
