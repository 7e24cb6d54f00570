import { describe, expect, test } from 'vitest';
import { ENTRY_OVERHEAD_BYTES } from '../log/log.ts';
import { ELECTION_MS, HEARTBEAT_MS, Solo } from '../solo.fixture.ts';
import { NodeId } from '../types.ts';

const progressOf = (node: Solo, id: number) => node.status.progress.find((peer) => peer.id === id);

describe('a leader (section 5.3)', () => {
  test('starts its term with a no-op entry, sent to all followers immediately (section 8)', () => {
    const node = new Solo({ log: [1] });
    node.step({ kind: 'campaign' });
    node.sync();
    expect(node.grant(2)).toEqual([
      'persist #2 [2@2]',
      '>2 append t2 prev 1@1 [2@2] commit 0',
      '>3 append t2 prev 1@1 [2@2] commit 0',
      'leader in term 2',
    ]);
  });

  test('sends a proposal to all in parallel with its own disk (thesis 10.2.1)', () => {
    const node = new Solo().leadAndReplicate();
    expect(node.propose('a', 'b')).toEqual([
      'proposed 2..3@1',
      'persist #3 [2@1 3@1]',
      '>2 append t1 prev 1@1 [2@1 3@1] commit 1',
      '>3 append t1 prev 1@1 [2@1 3@1] commit 1',
    ]);
  });

  test('shares one object between identical requests', () => {
    const node = new Solo().leadAndReplicate();
    const effects = node.effectsOf({ kind: 'propose', id: 1, data: [new Uint8Array(1)] });
    const [first, second] = effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message] : []));
    expect(first).toBe(second);
  });

  test('commits once a majority holds the entry, with all that come before it', () => {
    const node = new Solo({ log: [1, 1] }).lead();
    expect(node.accepted(2, 3)).toEqual(['commit [1@1 2@1 3@2]']);
    expect(node.status.commitIndex).toBe(3);
  });

  test('counts itself only once its own ticket is durable (thesis 10.2.1)', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    expect(node.accepted(2, 2)).toEqual([]);
    expect(node.sync()).toEqual(['commit [2@1]']);
  });

  test('commits without its own disk if a majority of followers is faster', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    node.accepted(2, 2);
    expect(node.accepted(3, 2)).toEqual(['commit [2@1]']);
  });

  test('of a single-node group commits only once the entry is durable', () => {
    const node = new Solo({ voters: [1] });
    node.step({ kind: 'campaign' });
    expect(node.sync()).toEqual(['persist #2 [1@1]', 'leader in term 1']);
    expect(node.sync()).toEqual(['commit [1@1]']);
    expect(node.propose('a')).toEqual(['proposed 2..2@1', 'persist #3 [2@1]']);
    expect(node.sync()).toEqual(['commit [2@1]']);
  });

  test('sends the commit index with the next append request', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    node.sync();
    node.accepted(2, 2);
    expect(node.propose('b')).toContain('>3 append t1 prev 2@1 [3@1] commit 2');
  });

  test('sends it in an early heartbeat if there is no next request', () => {
    const node = new Solo().leadAndReplicate();
    node.now = 0.5;
    node.propose('a');
    node.sync();
    node.accepted(2, 2);
    expect(node.raft.deadline).toBe(1.5);
    expect(node.wait(1)).toEqual(['>2 heartbeat t1 commit 2 round 0']);
    // The other follower gets the commit index as soon as it has the entry.
    node.accepted(3, 2);
    expect(node.wait(1)).toEqual(['>3 heartbeat t1 commit 2 round 0']);
  });

  test('never sends a follower a commit index beyond its match index', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    node.sync();
    node.accepted(2, 2);
    const beats = node.wait(HEARTBEAT_MS).filter((line) => line.startsWith('>3'));
    expect(beats).toEqual(['>3 heartbeat t1 commit 1 round 1']);
  });

  test('keeps probing a follower that does not respond', () => {
    const node = new Solo().lead();
    expect(node.wait(ELECTION_MS).filter((line) => line.startsWith('>3 heartbeat')).length).toBe(10);
    node.confirm(3, 0);
    expect(node.confirm(3, 1)).toEqual(['>3 append t1 prev 0@0 [1@1] commit 0']);
  });

  test('ignores responses from non-members', () => {
    const node = new Solo().leadAndReplicate();
    expect(node.accepted(9, 1)).toEqual([]);
    expect(node.hear(9, 'append-rejected', { term: 1, rejectedIndex: 1, hintIndex: 0, hintTerm: 0 })).toEqual([]);
    expect(node.confirm(9, 0)).toEqual([]);
    expect(node.hear(9, 'repair-request', { term: 1, id: 1 })).toEqual([]);
    expect(node.step({ kind: 'snapshot-sent', to: NodeId.of(9), index: 1, delivered: true })).toEqual([]);
  });

  test('ignores an acknowledgement beyond the end of its own log', () => {
    const node = new Solo().leadAndReplicate();
    expect(node.accepted(2, 99)).toEqual([]);
    expect(progressOf(node, 2)?.matchIndex).toBe(1);
  });

  test('does not reuse a request that it built in an earlier term', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    expect(node.propose('b')).toContain('>2 append t1 prev 2@1 [3@1] commit 1');
    node.append(2, 2, [1, 1], [2]);
    node.step({ kind: 'campaign' });
    node.sync();
    expect(node.grant(2)).toContain('>2 append t3 prev 2@2 [3@3] commit 1');
  });

  test('discards its followers’ progress when it steps down', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    expect(node.status.progress).toHaveLength(2);
    node.heartbeat(2, 5);
    expect(node.status).toMatchObject({ progress: [], uncommittedBytes: 0 });
  });

  test('never changes or drops an entry of its own log', () => {
    const node = new Solo({ log: [1, 2, 2] }).lead();
    node.hear(2, 'append-rejected', { term: 3, rejectedIndex: 3, hintIndex: 0, hintTerm: 0 });
    expect(node.status).toMatchObject({ lastIndex: 4, lastTerm: 3 });
  });
});

test('an empty proposal is a caller bug', () => {
  expect(() => new Solo().leadAndReplicate().propose()).toThrow('at least one item');
});

describe('what may be committed (section 5.4.2, figure 8)', () => {
  test('an entry of an older term is committed not by counting replicas, but by a later entry of the current term', () => {
    const node = new Solo({ log: [1, 2], term: 3, voters: [1, 2, 3, 4, 5] }).lead();
    node.accepted(2, 2);
    expect(node.accepted(3, 2)).not.toContain('commit [1@1 2@2]');
    node.accepted(2, 3);
    expect(node.accepted(3, 3)).toContain('commit [1@1 2@2 3@4]');
  });
});

describe('a follower (section 5.3)', () => {
  test('appends entries, and responds once they are durable', () => {
    const node = new Solo({ term: 1 });
    expect(node.append(2, 1, [0, 0], [1, 1])).toEqual([
      'persist #1 [1@1 2@1]',
      '>2 accepted t1 match 2 after #1',
      'follower in term 1 under 2',
    ]);
  });

  test('rejects entries whose predecessor does not match its log', () => {
    const node = new Solo({ log: [1, 1] });
    expect(node.append(2, 1, [3, 1], [1])).toContain('>2 rejected t1 at 3 hint 2@1');
    expect(node.append(2, 2, [2, 2], [2])).toContain('>2 rejected t2 at 2 hint 2@1');
    expect(node.status.lastIndex).toBe(2);
  });

  test('overwrites a conflicting entry and all that follow it', () => {
    const node = new Solo({ log: [1, 2, 2, 2] });
    expect(node.append(2, 3, [1, 1], [3])).toContain('persist #1 term 3 [2@3]');
    expect(node.status).toMatchObject({ lastIndex: 2, lastTerm: 3 });
  });

  test('overwrites from the first conflicting entry, not from the start of the request', () => {
    const node = new Solo({ log: [1, 2, 2, 2] });
    expect(node.append(2, 3, [0, 0], [1, 3, 3])).toContain('persist #1 term 3 [2@3 3@3]');
    expect(node.status).toMatchObject({ lastIndex: 3, lastTerm: 3 });
  });

  test('does not count overwriting entries as durable until they are written', () => {
    const node = new Solo({ log: [1, 2, 2] });
    node.append(2, 3, [1, 1], [3, 3]);
    expect(node.status.durableIndex).toBe(1);
    node.sync();
    expect(node.status.durableIndex).toBe(3);
  });

  test('keeps non-conflicting entries when a request is late or duplicated', () => {
    const node = new Solo({ log: [1, 1, 1] });
    expect(node.append(2, 1, [0, 0], [1])).toEqual(['>2 accepted t1 match 1', 'follower in term 1 under 2']);
    expect(node.append(2, 1, [1, 1], [])).toEqual(['>2 accepted t1 match 1']);
    expect(node.status.lastIndex).toBe(3);
  });

  test('delays its response to a duplicate request until the first is durable', () => {
    const node = new Solo({ term: 1 });
    node.append(2, 1, [0, 0], [1]);
    expect(node.append(2, 1, [0, 0], [1])).toEqual(['>2 accepted t1 match 1 after #1']);
    node.sync();
    expect(node.append(2, 1, [0, 0], [1])).toEqual(['>2 accepted t1 match 1']);
  });

  test('commits up to the leader’s commit index, but not beyond the verified prefix', () => {
    const node = new Solo({ log: [1, 1, 1] });
    expect(node.append(2, 1, [0, 0], [1], 3)).toContain('commit [1@1]');
    expect(node.heartbeat(2, 1, 2)).toContain('commit [2@1]');
  });

  test('emits committed entries before they are durable locally', () => {
    const node = new Solo({ term: 1 });
    const seen = node.append(2, 1, [0, 0], [1], 1);
    expect(seen).toEqual([
      'persist #1 [1@1]',
      '>2 accepted t1 match 1 after #1',
      'commit [1@1]',
      'follower in term 1 under 2',
    ]);
    expect(node.status.durableIndex).toBe(0);
  });

  test('appends only the new entries of a request that starts before its commit index', () => {
    const node = new Solo({ log: [1, 1, 1], applied: 2 });
    expect(node.append(2, 2, [0, 0], [1, 1, 2])).toContain('persist #1 term 2 [3@2]');
    expect(node.append(2, 2, [0, 0], [1])).toContain('>2 accepted t2 match 2 after #1');
  });

  test('appends the new entries of a request that starts before its snapshot', () => {
    const node = new Solo({ snapshot: { index: 3, term: 1 }, log: [1] });
    expect(node.append(2, 1, [1, 1], [1, 1, 1, 1])).toEqual([
      'persist #1 [5@1]',
      '>2 accepted t1 match 5 after #1',
      'follower in term 1 under 2',
    ]);
  });

  test('commits nothing on the leader’s word after its disk has reverted to an older copy', () => {
    const node = new Solo({ log: [1, 3, 3], term: 6 });
    node.heartbeat(2, 6, 3);
    expect(node.status.commitIndex).toBe(0);
    expect(() => node.append(2, 6, [3, 6], [6])).toThrow(
      "the leader has committed index 3, but this node's log has a different entry at that index: this node has lost acknowledged data",
    );
  });

  test('does not carry a match with an earlier leader over to the current one', () => {
    const node = new Solo({ log: [1, 1], term: 1 });
    node.append(2, 1, [2, 1], []);
    node.heartbeat(3, 5, 2);
    expect(node.status.commitIndex).toBe(0);
  });

  test('after a restart, commits only entries that are verified or from the current term', () => {
    const node = new Solo({ log: [1, 3, 3, 6], term: 6 });
    node.heartbeat(2, 6, 3);
    expect(node.status.commitIndex).toBe(0);
    node.heartbeat(2, 6, 4);
    expect(node.status.commitIndex).toBe(4);
    const other = new Solo({ log: [1, 3, 3], term: 6 });
    other.append(2, 6, [3, 3], []);
    other.heartbeat(2, 6, 3);
    expect(other.status.commitIndex).toBe(3);
  });

  test('stops rather than replace a committed entry', () => {
    const node = new Solo({ log: [1, 1], applied: 2 });
    expect(() => node.heartbeat(2, 1, 9)).toThrow('this node has lost acknowledged data');
  });
});

describe('log backtracking (section 5.3)', () => {
  test('the follower skips the terms that the leader does not have', () => {
    const follower = new Solo({ log: [1, 2, 2, 2, 2, 2] });
    expect(follower.append(2, 4, [6, 3], [4])).toContain('>2 rejected t4 at 6 hint 6@2');
    expect(follower.append(2, 4, [5, 1], [4])).toContain('>2 rejected t4 at 5 hint 1@1');
  });

  test('the leader skips the terms that the follower does not have', () => {
    const leader = new Solo({ log: [1, 3, 3, 3, 3, 3], term: 3 }).lead();
    leader.confirm(2, 0);
    expect(leader.hear(2, 'append-rejected', { term: 4, rejectedIndex: 6, hintIndex: 6, hintTerm: 2 })).toEqual([
      '>2 append t4 prev 1@1 [2@3 3@3 4@3 5@3 6@3 7@4] commit 0',
    ]);
  });

  test('the leader backtracks once per rejection, and ignores a duplicate', () => {
    const leader = new Solo({ log: [1, 3, 3, 3, 3, 3], term: 3 }).lead();
    const rejection = { term: 4, rejectedIndex: 6, hintIndex: 6, hintTerm: 2 };
    expect(leader.hear(2, 'append-rejected', rejection)).toHaveLength(1);
    expect(leader.hear(2, 'append-rejected', rejection)).toEqual([]);
  });

  test('the leader backtracks on every rejection, whatever the hint', () => {
    const leader = new Solo({ log: [1, 3, 3, 3, 3, 3], term: 3 }).lead();
    expect(leader.hear(2, 'append-rejected', { term: 4, rejectedIndex: 6, hintIndex: 9, hintTerm: 4 })).toEqual([
      '>2 append t4 prev 5@3 [6@3 7@4] commit 0',
    ]);
  });

  test('the leader resumes after the follower’s acknowledged index, not at its own probe position', () => {
    const leader = new Solo({ log: [1, 1, 1, 1] }).lead();
    expect(leader.accepted(2, 2)).toEqual(['>2 append t2 prev 2@1 [3@1 4@1 5@2] commit 0']);
  });

  test('a reordered, stale response changes nothing', () => {
    const leader = new Solo({ log: [1, 1] }).lead();
    leader.accepted(2, 3);
    expect(leader.hear(2, 'append-rejected', { term: 2, rejectedIndex: 2, hintIndex: 0, hintTerm: 0 })).toEqual([]);
    expect(progressOf(leader, 2)).toMatchObject({ matchIndex: 3, state: 'replicate' });
  });
});

describe('flow control (thesis 10.2.1)', () => {
  const large = ENTRY_OVERHEAD_BYTES + 1;

  test('in the probe state, one request is in flight and the next waits for a response', () => {
    const node = new Solo().lead();
    expect(progressOf(node, 2)?.state).toBe('probe');
    expect(node.propose('a').some((line) => line.startsWith('>2'))).toBe(false);
    expect(node.accepted(2, 1)).toContain('>2 append t1 prev 1@1 [2@1] commit 1');
    expect(progressOf(node, 2)?.state).toBe('replicate');
  });

  test('in the replicate state, requests are pipelined', () => {
    const node = new Solo().leadAndReplicate();
    expect(node.propose('a')).toContain('>2 append t1 prev 1@1 [2@1] commit 1');
    expect(node.propose('b')).toContain('>2 append t1 prev 2@1 [3@1] commit 1');
  });

  test('the window is bounded in messages', () => {
    const node = new Solo({ raft: { inflightMessagesMax: 2 } }).leadAndReplicate();
    node.propose('a');
    node.propose('b');
    expect(node.propose('c').some((line) => line.startsWith('>2'))).toBe(false);
    expect(node.accepted(2, 2)).toContain('>2 append t1 prev 3@1 [4@1] commit 1');
  });

  test('the window is bounded in bytes', () => {
    const node = new Solo({ raft: { inflightBytesMax: large } }).leadAndReplicate();
    node.propose('a');
    expect(progressOf(node, 2)?.inflightBytes).toBe(large);
    expect(node.propose('b', 'c').some((line) => line.startsWith('>2'))).toBe(false);
    expect(node.accepted(2, 2)).toContain('>2 append t1 prev 2@1 [3@1 4@1] commit 1');
  });

  test('a request is bounded in bytes, but holds at least one entry', () => {
    const node = new Solo({ raft: { appendBytesMax: 2 * large } }).leadAndReplicate();
    expect(node.propose('a', 'b', 'c').filter((line) => line.startsWith('>2'))).toEqual([
      '>2 append t1 prev 1@1 [2@1 3@1] commit 1',
      '>2 append t1 prev 3@1 [4@1] commit 1',
    ]);
    expect(node.propose('x'.repeat(1000))).toContain('>2 append t1 prev 4@1 [5@1] commit 1');
  });

  test('a lost request is detected by the next one, and the entries are resent', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    node.propose('b');
    const answer = node.hear(2, 'append-rejected', { term: 1, rejectedIndex: 2, hintIndex: 1, hintTerm: 1 });
    expect(answer).toEqual(['>2 append t1 prev 1@1 [2@1 3@1] commit 1']);
  });

  test('the loss of the last request or its response is detected by heartbeats', () => {
    const node = new Solo().leadAndReplicate();
    node.propose('a');
    node.confirm(2, 0);
    expect(node.confirm(2, 0)).toEqual(['>2 append t1 prev 2@1 [] commit 1']);
  });

  test('that check sends no entries and takes no space in the window', () => {
    const node = new Solo({ raft: { inflightMessagesMax: 2 } }).leadAndReplicate();
    for (const item of ['a', 'b', 'c']) node.propose(item);
    node.confirm(2, 0);
    expect(node.confirm(2, 0)).toEqual(['>2 append t1 prev 3@1 [] commit 1']);
    expect(node.accepted(2, 2)).toContain('>2 append t1 prev 3@1 [4@1] commit 1');
  });

  test('nothing is sent to an up-to-date follower after it was unreachable', () => {
    const node = new Solo().leadAndReplicate();
    node.step({ kind: 'unreachable', peer: NodeId.of(2) });
    expect(node.confirm(2, 0)).toEqual([]);
  });

  test('a late response from an unreachable follower counts as contact, but does not resume pipelining', () => {
    const node = new Solo().leadAndReplicate();
    node.step({ kind: 'unreachable', peer: NodeId.of(2) });
    node.propose('a');
    expect(node.accepted(2, 0)).toEqual(['>2 append t1 prev 1@1 [2@1] commit 1']);
    expect(progressOf(node, 2)?.state).toBe('probe');
    expect(node.propose('b').some((line) => line.startsWith('>2'))).toBe(false);
  });

  test('a request includes all new entries, even if another follower was sent a shorter one', () => {
    const node = new Solo({ raft: { inflightMessagesMax: 1 } }).leadAndReplicate();
    node.step({ kind: 'unreachable', peer: NodeId.of(3) });
    expect(node.propose('a')).toContain('>2 append t1 prev 1@1 [2@1] commit 1');
    node.propose('b');
    expect(node.confirm(3, 0)).toEqual(['>3 append t1 prev 1@1 [2@1 3@1] commit 1']);
  });

  test('nothing is pipelined to a node that the transport cannot reach', () => {
    const node = new Solo().leadAndReplicate();
    node.step({ kind: 'unreachable', peer: node.status.progress[0]!.id });
    expect(node.propose('a').some((line) => line.startsWith('>2'))).toBe(false);
    expect(node.confirm(2, 0)).toEqual(['>2 append t1 prev 1@1 [2@1] commit 1']);
  });

  test('uncommitted entries are bounded: then proposals are refused until something is committed', () => {
    const node = new Solo({ raft: { uncommittedBytesMax: 2 * large } }).leadAndReplicate();
    node.propose('a', 'b');
    expect(node.propose('c')).toEqual(['refused: uncommitted-log-full under 1']);
    node.accepted(2, 2);
    node.accepted(3, 2);
    expect(node.propose('c')[0]).toBe('proposed 4..4@1');
  });

  test('uncommittedBytesMax counts the data plus 32 bytes for each entry', () => {
    const node = new Solo({ raft: { uncommittedBytesMax: 200 } }).leadAndReplicate();
    node.propose('a'.repeat(68));
    expect(node.status.uncommittedBytes).toBe(100);
    expect(node.propose('b'.repeat(18), 'b'.repeat(19))).toEqual(['refused: uncommitted-log-full under 1']);
    expect(node.propose('b'.repeat(18), 'b'.repeat(18))[0]).toBe('proposed 3..4@1');
    expect(node.status.uncommittedBytes).toBe(200);
  });

  test('entries that an earlier leader left uncommitted count towards uncommittedBytesMax', () => {
    const node = new Solo({ log: [1, 1, 1], applied: 1 }).lead();
    expect(node.status.uncommittedBytes).toBe(34 + 34 + 32);
    node.accepted(2, 4);
    expect(node.status.uncommittedBytes).toBe(0);
  });

  test('a proposal larger than uncommittedBytesMax is accepted when nothing else is uncommitted', () => {
    const node = new Solo({ raft: { uncommittedBytesMax: 10 } }).leadAndReplicate();
    expect(node.propose('x'.repeat(100))[0]).toBe('proposed 2..2@1');
    expect(node.propose('y')).toEqual(['refused: uncommitted-log-full under 1']);
  });
});

test('only the leader accepts proposals, and a refusal names it', () => {
  const node = new Solo();
  expect(node.propose('a')).toEqual(['refused: not-leader']);
  node.heartbeat(2, 1);
  expect(node.propose('a')).toEqual(['refused: not-leader under 2']);
  expect(node.configure([1])).toEqual(['refused: not-leader under 2']);
});

describe('check-quorum (thesis 6.2)', () => {
  test('a leader that hears no quorum for an election timeout steps down', () => {
    const node = new Solo({ raft: { checkQuorum: true } }).leadAndReplicate();
    node.wait(ELECTION_MS - 1);
    expect(node.status.role).toBe('leader');
    expect(node.wait(1)).toContain('follower in term 1');
  });

  test('any response from a quorum keeps it the leader', () => {
    const node = new Solo({ raft: { checkQuorum: true } }).leadAndReplicate();
    for (let beat = 1; beat < 50; beat++) {
      node.wait(HEARTBEAT_MS);
      node.confirm(2, beat);
    }
    expect(node.status.role).toBe('leader');
  });

  test.each([
    ['accepts', (node: Solo) => node.accepted(2, 1)],
    [
      'rejects',
      (node: Solo) => node.hear(2, 'append-rejected', { term: 1, rejectedIndex: 1, hintIndex: 1, hintTerm: 1 }),
    ],
  ])('a follower that %s entries counts as reachable, even if its heartbeat responses are lost', (_what, answer) => {
    const node = new Solo({ raft: { checkQuorum: true } }).leadAndReplicate();
    for (let beat = 1; beat < 50; beat++) {
      node.wait(HEARTBEAT_MS);
      answer(node);
    }
    expect(node.status.role).toBe('leader');
  });

  test('after its own stall, it waits one more interval before stepping down', () => {
    const node = new Solo({ raft: { checkQuorum: true } }).leadAndReplicate();
    node.now += 5000;
    expect(node.step({ kind: 'tick' })).toContain('>2 heartbeat t1 commit 1 round 1');
    expect(node.wait(HEARTBEAT_MS)).toContain('follower in term 1');
  });
});
