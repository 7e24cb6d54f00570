import { describe, expect, test } from 'vitest';
import { ELECTION_MS, HEARTBEAT_MS, Solo } from './solo.fixture.ts';
import { NodeId } from './types.ts';

const damaged = (log: readonly number[] = [1, 1]): Solo => new Solo({ damaged: true, log, term: 2 });

/** Delivers a message from the leader, and returns the token of the resulting repair request. */
function tokenOf(node: Solo, term: number): number {
  const heartbeat = { kind: 'heartbeat', term, commit: 0, round: 1, quiesce: false } as const;
  const effects = node.effectsOf({ kind: 'message', from: NodeId.of(2), message: heartbeat });
  const asked = effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message] : []));
  expect(asked.map(({ kind }) => kind)).toEqual(['repair-request']);
  return (asked[0] as { id: number }).id;
}

/** A snapshot at 5@2, from 2 as leader of `term`. */
function receive(node: Solo, term: number): string[] {
  const mark = { index: 5, term: 2, configuration: node.status.configuration };
  return node.step({ kind: 'snapshot-received', from: NodeId.of(2), term, mark });
}

describe('a damaged node', () => {
  test('does not vote, pre-vote or campaign', () => {
    const node = damaged();
    expect(node.requestVote(3, 3, [9, 9])).toContain('>3 vote-response t3 no after #1');
    expect(node.requestVote(3, 4, [9, 9], { preVote: true })).toEqual(['>3 pre-vote-response t3 no']);
    expect(node.raft.deadline).toBeUndefined();
    expect([...node.step({ kind: 'campaign' }), ...node.hear(2, 'timeout-now', { term: 3 })]).toEqual([]);
  });

  test('accepts no entries and confirms no rounds, but requests a repair from the leader', () => {
    const node = damaged();
    expect(node.append(2, 2, [2, 1], [2])).toEqual(['>2 repair-request t2', 'follower in term 2 under 2']);
    expect(node.heartbeat(2, 2, 2, 5)).toEqual(['>2 repair-request t2']);
    expect(node.status).toMatchObject({ lastIndex: 2, commitIndex: 0 });
  });

  test('installs no snapshot before the repair response, and sends a request instead', () => {
    const node = damaged();
    expect(receive(node, 2)).toEqual(['>2 repair-request t2', 'follower in term 2 under 2']);
    expect(receive(node, 1)).toEqual([]);
    expect(node.status).toMatchObject({ lastIndex: 2, commitIndex: 0 });
  });

  test('is not repaired merely because a write became durable', () => {
    const node = damaged();
    tokenOf(node, 3);
    expect(node.sync()).toEqual([]);
    expect(node.status.damaged).toBe(true);
  });

  test('uses one request token per term', () => {
    const node = damaged();
    const token = tokenOf(node, 2);
    expect(tokenOf(node, 2)).toBe(token);
    expect(tokenOf(node, 3)).not.toBe(token);
  });

  test('accepts entries after the repair response, and is repaired once it durably matches up to the index', () => {
    const node = damaged();
    const id = tokenOf(node, 2);
    node.hear(2, 'repair-response', { term: 2, id, index: 4 });
    expect(node.heartbeat(2, 2, 0, 6)).toEqual(['>2 heartbeat-response t2 round 6']);
    expect(node.append(2, 2, [2, 1], [2, 2])).toEqual(['persist #1 [3@2 4@2]', '>2 accepted t2 match 4 after #1']);
    expect(node.status.damaged).toBe(true);
    expect(node.sync()).toEqual(['repaired']);
    expect(node.status.damaged).toBe(false);
    node.now += ELECTION_MS;
    expect(node.requestVote(3, 3, [9, 9])).toContain('>3 vote-response t3 yes after #2');
  });

  test('is repaired immediately if it turns out to have the whole log', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 2 });
    expect(node.append(2, 2, [2, 1], [])).toContain('repaired');
  });

  test('is not repaired until its term is durable', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 3, id: tokenOf(node, 3), index: 2 });
    expect(node.append(2, 3, [2, 1], [])).toEqual(['>2 accepted t3 match 2 after #1']);
    expect(node.sync()).toEqual(['repaired']);
  });

  test('is repaired by a snapshot that reaches the index, once it is durable', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 5 });
    expect(receive(node, 2)).toContain('restore #1 5@2');
    expect(node.sync()).toEqual(['repaired']);
  });

  test('does not quiesce while it does not know the commit index', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 40 });
    node.hear(2, 'heartbeat', { term: 2, commit: 2, round: 4, quiesce: true });
    expect(node.status).toMatchObject({ lastIndex: 2, commitIndex: 0, quiet: false });
  });

  test('is not repaired by a one-entry log that is long enough but unverified', () => {
    const node = damaged([1]);
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 1 });
    node.sync();
    expect(node.status.damaged).toBe(true);
  });

  test('is not repaired by a log that is long enough but unverified', () => {
    const node = damaged([1, 1, 1, 1]);
    const id = tokenOf(node, 2);
    node.hear(2, 'repair-response', { term: 2, id, index: 3 });
    node.sync();
    expect(node.status.damaged).toBe(true);
    expect(node.append(2, 2, [1, 1], [2, 2])).toContain('persist #1 [2@2 3@2]');
    expect(node.sync()).toEqual(['repaired']);
  });

  test('starts over under a new leader', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 4 });
    expect(node.append(3, 3, [2, 1], [2, 2])).toContain('>3 repair-request t3');
  });

  test('is repaired by the new leader, and discards its progress under the previous one', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 9 });
    node.append(2, 2, [2, 1], [2, 2]);
    node.hear(2, 'repair-response', { term: 3, id: tokenOf(node, 3), index: 4 });
    expect(node.sync()).toEqual([]);
    expect(node.append(2, 3, [4, 2], [])).toContain('repaired');
  });

  test('is not repaired if the matching entries become durable in a later term', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 4 });
    node.append(2, 2, [2, 1], [2, 2]);
    node.requestVote(3, 3, [9, 9]);
    expect(node.sync()).toEqual([]);
    expect(node.status.damaged).toBe(true);
  });

  test('ignores a response from another term than its request', () => {
    const node = damaged();
    const id = tokenOf(node, 2);
    node.requestVote(3, 3, [9, 9]);
    node.hear(2, 'repair-response', { term: 3, id, index: 0 });
    expect(node.heartbeat(2, 3)).toContain('>2 repair-request t3');
  });

  test('ignores a response with another token', () => {
    const node = damaged();
    const id = tokenOf(node, 2);
    node.hear(2, 'repair-response', { term: 2, id: id + 1, index: 0 });
    expect(node.heartbeat(2, 2)).toEqual(['>2 repair-request t2']);
  });

  test('does not trust a heartbeat whose commit index relies on the lost entries', () => {
    const node = damaged();
    node.hear(2, 'repair-response', { term: 2, id: tokenOf(node, 2), index: 40 });
    expect(node.heartbeat(2, 2, 30)).toEqual(['>2 heartbeat-response t2 round 0']);
    expect(node.status.commitIndex).toBe(0);
  });
});

describe('a founding member on an empty disk', () => {
  const founding = (voters: readonly number[] = [1, 2, 3]): Solo => new Solo({ damaged: true, founding: true, voters });

  test('bootstraps the group with another empty node', () => {
    const node = founding();
    expect(node.status.damaged).toBe(false);
    expect(node.requestVote(2, 1, [0, 0])).toContain('repaired');
    expect(node.append(2, 1, [0, 0], [1])).toContain('>2 accepted t1 match 1 after #2');
  });

  test('rejects a candidate with a log, which may lack what this node acknowledged on its previous disk', () => {
    const node = founding();
    expect(node.requestVote(2, 4, [7, 3], { preVote: true })).toEqual(['>2 pre-vote-response t0 no']);
    expect(node.requestVote(2, 4, [7, 3])).toContain('>2 vote-response t4 no after #1');
    // The rejection changes nothing: the group may still have to bootstrap.
    expect(node.requestVote(3, 5, [0, 0])).toContain('repaired');
  });

  test('is damaged once it hears from a leader that it did not elect', () => {
    const node = founding();
    expect(node.append(2, 1, [0, 0], [1])).toContain('>2 repair-request t1');
    expect(node.status.damaged).toBe(true);
    expect(node.requestVote(3, 2, [0, 0]).some((line) => line.includes(' yes'))).toBe(false);
  });

  test('always runs a pre-vote, so that two wiped nodes cannot declare each other intact', () => {
    const [one, other] = [1, 2].map((id) => new Solo({ id, damaged: true, founding: true, voters: [1, 2, 3, 4, 5] }));
    expect(one!.step({ kind: 'campaign' })).toContain('>2 pre-vote-request t1 log 0@0');
    expect(other!.requestVote(1, 1, [0, 0], { preVote: true })).toEqual(['>1 pre-vote-response t1 yes']);
    one!.grantPreVote(2);
    // The others have a log, and reject the pre-vote.
    for (const whole of [3, 4, 5]) one!.hear(whole, 'vote-response', { term: 20, preVote: true, granted: false });
    expect(one!.status).toMatchObject({ role: 'follower', term: 20 });
    // Neither votes for one that was down while they acknowledged entries.
    expect(one!.requestVote(4, 22, [70, 18])).toContain('>4 vote-response t22 no after #2');
    expect(other!.requestVote(4, 22, [70, 18])).toContain('>4 vote-response t22 no after #1');
  });

  test('campaigns once a majority is also empty, and its voters become intact', () => {
    const node = new Solo({ damaged: true, founding: true, voters: [1, 2, 3, 4, 5] });
    node.step({ kind: 'campaign' });
    expect(node.grantPreVote(2)).toEqual([]);
    const asked = node.grantPreVote(3);
    expect(asked).toContain('>4 vote-request t1 log 0@0 after #1');
    // This holds even if another node is elected, whose first entry may reach only this one before it fails.
    expect(asked).toContain('repaired');
    expect(node.append(2, 1, [0, 0], [1])).toContain('>2 accepted t1 match 1 after #2');
    const voter = founding([1, 2, 3, 4, 5]);
    expect(voter.requestVote(2, 1, [0, 0])).toContain('repaired');
    // The first leader can then be unreachable before any node hears from it, and still return.
    expect(voter.requestVote(2, 2, [1, 1])).toContain('>2 vote-response t2 yes after #2');
  });

  test('runs a pre-vote as long as its log is empty, even if it is intact', () => {
    const node = new Solo({ founding: true, term: 3 });
    expect(node.step({ kind: 'campaign' })).toContain('>2 pre-vote-request t4 log 0@0');
    node.append(2, 4, [0, 0], [4]);
    expect(node.step({ kind: 'campaign' })).toContain('>2 vote-request t5 log 1@4 after #2');
  });

  test('ignores timeout-now from a leader that believes it to be up to date', () => {
    const node = founding([1, 2, 3, 4, 5]);
    expect(node.hear(2, 'timeout-now', { term: 4 }).some((line) => line.includes('vote-request'))).toBe(false);
    expect(node.status).toMatchObject({ role: 'follower', term: 4 });
  });

  test('that is the only voter becomes leader immediately', () => {
    const node = founding([1]);
    expect([...node.step({ kind: 'campaign' }), ...node.sync()]).toContain('repaired');
    expect(node.status.role).toBe('leader');
  });

  test('with a log is damaged like any other', () => {
    expect(new Solo({ damaged: true, founding: true, log: [1] }).status.damaged).toBe(true);
  });
});

describe('the leader of a damaged node', () => {
  test('resets its progress, and responds after a round that other nodes confirmed', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    expect(leader.hear(5, 'repair-request', { term: 1, id: 9 })).toContain('>2 heartbeat t1 commit 1 round 1');
    expect(leader.status.progress.find(({ id }) => id === 5)).toMatchObject({ matchIndex: 0, state: 'probe' });
    leader.confirm(2, 1);
    expect(leader.confirm(3, 1)).toEqual(['>5 repair-response t1 up to 1', '>5 append t1 prev 0@0 [1@1] commit 1']);
  });

  test('does so even under a lease, which may rely on state that the node lost', () => {
    const leader = new Solo({ raft: { checkQuorum: true, reads: 'lease' } }).leadAndReplicate();
    leader.wait(HEARTBEAT_MS);
    leader.confirm(3, 1);
    const seen = leader.hear(3, 'repair-request', { term: 1, id: 9 });
    expect(seen.some((line) => line.startsWith('>3 repair-response'))).toBe(false);
    expect(leader.confirm(2, 2)).toContain('>3 repair-response t1 up to 1');
  });

  test('does not base a lease on the node’s earlier confirmations', () => {
    const leader = new Solo({ raft: { checkQuorum: true, reads: 'lease' } }).leadAndReplicate();
    leader.wait(HEARTBEAT_MS);
    leader.confirm(3, 1);
    expect(leader.step({ kind: 'read', id: 7 })).toEqual(['read-ready 7 at 1']);
    leader.hear(3, 'repair-request', { term: 1, id: 9 });
    expect(leader.step({ kind: 'read', id: 8 })).toContain('>2 heartbeat t1 commit 1 round 3');
  });

  test('does not base a read on the node’s earlier confirmations', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    leader.step({ kind: 'read', id: 7 });
    leader.confirm(5, 1);
    leader.hear(5, 'repair-request', { term: 1, id: 9 });
    expect(leader.confirm(2, 1)).toEqual([]);
    expect(leader.confirm(3, 1)).toEqual(['read-ready 7 at 1']);
  });

  test('sends the node no entries until it has responded', () => {
    const leader = new Solo().leadAndReplicate();
    leader.hear(3, 'repair-request', { term: 1, id: 9 });
    expect(leader.propose('a').some((line) => line.startsWith('>3'))).toBe(false);
    expect(leader.confirm(2, 1)).toContain('>3 append t1 prev 0@0 [1@1 2@1] commit 1');
  });

  test('responds once to a repeated request', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).lead();
    const ask = (): string[] => leader.hear(5, 'repair-request', { term: 1, id: 9 });
    // No entry of this term is committed yet, so it waits.
    leader.hear(3, 'read-request', { term: 1, id: 8 });
    ask();
    ask();
    leader.accepted(2, 1);
    expect(leader.accepted(3, 1)).toContain('>2 heartbeat t1 commit 1 round 1');
    // Now its round is in flight, together with the other request.
    expect(ask()).toEqual([]);
    leader.confirm(2, 1);
    const answers = leader.confirm(3, 1).filter((line) => line.includes('-response'));
    expect(answers).toEqual(['>3 read-response t1 at 1', '>5 repair-response t1 up to 1']);
  });

  test('responds to each of several requests with similar tokens', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    leader.step({ kind: 'read', id: 9 });
    leader.hear(5, 'read-request', { term: 1, id: 9 });
    // Two nodes use the same token. Then one of them sends another after a restart.
    for (const [from, id] of [
      [5, 9],
      [4, 9],
      [5, 10],
    ] as const)
      leader.hear(from, 'repair-request', { term: 1, id });
    const seen = [...leader.confirm(2, 4), ...leader.confirm(3, 4), ...leader.confirm(2, 5), ...leader.confirm(3, 5)];
    expect(seen.filter((line) => line.includes('repair-response')).map((line) => line.slice(0, 2))).toEqual([
      '>5',
      '>4',
      '>5',
    ]);
  });

  test('reports which followers are still being repaired', () => {
    const leader = new Solo({ log: [1, 1, 1, 1] }).leadAndReplicate();
    const damaged = (): readonly boolean[] => leader.status.progress.map((peer) => peer.damaged);
    expect(damaged()).toEqual([false, false]);
    leader.hear(3, 'repair-request', { term: 2, id: 9 });
    expect(damaged()).toEqual([false, true]);
    leader.confirm(2, 1);
    leader.accepted(3, 4);
    expect(damaged()).toEqual([false, true]);
    leader.accepted(3, 5);
    expect(damaged()).toEqual([false, false]);
  });

  test('does not respond after losing leadership', () => {
    const leader = new Solo().leadAndReplicate();
    leader.hear(3, 'repair-request', { term: 1, id: 9 });
    expect(leader.heartbeat(2, 5).some((line) => line.startsWith('>3'))).toBe(false);
  });

  test('drops the request while 65,536 reads are pending', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).lead();
    for (let id = 1; id <= 65_536; id++) leader.step({ kind: 'read', id });
    leader.hear(5, 'repair-request', { term: 1, id: 9 });
    leader.accepted(2, 1);
    leader.accepted(3, 1);
    leader.confirm(2, 1);
    const seen = leader.confirm(3, 1);
    expect(seen).toHaveLength(1);
    expect(seen[0]?.startsWith('read-ready')).toBe(true);
    expect(leader.hear(5, 'repair-request', { term: 1, id: 9 })).toContain('>2 heartbeat t1 commit 1 round 2');
  });

  test('tolerates the node’s removal during the repair', () => {
    const leader = new Solo({ voters: [1, 2, 3, 4, 5] }).leadAndReplicate();
    leader.hear(5, 'repair-request', { term: 1, id: 9 });
    leader.configure([1, 2, 3, 4]);
    leader.sync();
    for (const from of [2, 3, 4]) leader.accepted(from, 2);
    leader.sync();
    for (const from of [2, 3, 4]) leader.accepted(from, 3);
    expect(leader.status.progress.map(({ id }) => id)).toEqual([2, 3, 4]);
    leader.confirm(2, 1);
    expect(leader.confirm(3, 1)).toContain('>5 repair-response t1 up to 3');
  });

  test('does not count the request towards check-quorum', () => {
    const leader = new Solo({ raft: { checkQuorum: true } }).leadAndReplicate();
    for (let waited = 0; waited < ELECTION_MS; waited += HEARTBEAT_MS) {
      leader.hear(3, 'repair-request', { term: 1, id: 9 });
      leader.wait(HEARTBEAT_MS);
    }
    expect(leader.status.role).toBe('follower');
  });

  test('backtracks below the match index after a stale acknowledgement', () => {
    const leader = new Solo({ log: [1, 1, 1, 1] }).leadAndReplicate();
    leader.hear(3, 'repair-request', { term: 2, id: 9 });
    leader.confirm(2, 1);
    leader.accepted(3, 5);
    expect(leader.hear(3, 'append-rejected', { term: 2, rejectedIndex: 5, hintIndex: 2, hintTerm: 1 })).toEqual([
      '>3 append t2 prev 4@1 [5@2] commit 5',
    ]);
    expect(leader.hear(3, 'append-rejected', { term: 2, rejectedIndex: 4, hintIndex: 2, hintTerm: 1 })).toEqual([
      '>3 append t2 prev 2@1 [3@1 4@1 5@2] commit 5',
    ]);
  });
});
