/** Which of several nodes campaigns first. */
import { describe, expect, test } from 'vitest';
import { Cluster } from '../simulation/cluster.fixture.ts';
import { ELECTION_MS, Solo } from '../solo.fixture.ts';
import { NodeId } from '../types.ts';

const preVote = { raft: { preVote: true, checkQuorum: true } };

describe('another pre-candidate', () => {
  const ask = (node: Solo, from: number, last: readonly [number, number] = [0, 0]): string[] =>
    node.requestVote(from, node.status.term + 1, last, { preVote: true });

  test('goes first: a node that grants its pre-vote waits half an election timeout', () => {
    const node = new Solo({ term: 4, ...preVote });
    node.now = ELECTION_MS - 10;
    ask(node, 2);
    expect(node.raft.deadline).toBe(node.now + ELECTION_MS / 2);
  });

  test('does not shorten a longer timeout', () => {
    const node = new Solo({ term: 4, ...preVote });
    node.now = 10;
    ask(node, 2);
    expect(node.raft.deadline).toBe(ELECTION_MS);
  });

  test('is yielded to only once, so many rivals cannot block a campaign', () => {
    const node = new Solo({ term: 4, ...preVote });
    node.now = ELECTION_MS - 10;
    ask(node, 2);
    const until = node.raft.deadline;
    node.now += 20;
    ask(node, 3);
    ask(node, 2);
    expect(node.raft.deadline).toBe(until);
    // Its own pre-vote has failed by then, so it yields again.
    node.wait(ELECTION_MS / 2);
    node.hear(2, 'vote-response', { term: 4, preVote: true, granted: false });
    node.hear(3, 'vote-response', { term: 4, preVote: true, granted: false });
    node.now = node.raft.deadline! - 1;
    ask(node, 3);
    expect(node.raft.deadline).toBe(node.now + ELECTION_MS / 2);
  });

  test('is not yielded to if its pre-vote is rejected', () => {
    const node = new Solo({ log: [4], ...preVote });
    node.now = ELECTION_MS - 10;
    expect(ask(node, 2)).toEqual(['>2 pre-vote-response t4 no']);
    expect(node.raft.deadline).toBe(ELECTION_MS);
  });

  const table: readonly (readonly [what: string, from: number, last: readonly [number, number], goesOn: boolean])[] = [
    ['an equal log and a smaller id', 1, [1, 4], true],
    ['an equal log and a larger id', 3, [1, 4], false],
    ['a longer log and a smaller id', 1, [2, 4], false],
    ['a log with a later term, though not longer, and a smaller id', 1, [1, 5], false],
  ];
  for (const [what, from, last, goesOn] of table) {
    test(`with ${what}: a pre-candidate ${goesOn ? 'continues' : 'reverts to follower'}`, () => {
      const node = new Solo({ id: 2, log: [4], term: 6, ...preVote });
      node.wait(ELECTION_MS);
      expect(node.status.role).toBe('pre-candidate');
      expect(ask(node, from, last)).toContain(`>${from} pre-vote-response t7 yes`);
      expect(node.status.role).toBe(goesOn ? 'pre-candidate' : 'follower');
      node.grantPreVote(from === 1 ? 3 : 1);
      expect(node.status.role).toBe(goesOn ? 'candidate' : 'follower');
    });
  }

  test('does not split the vote: two nodes that lose their leader together elect one on the first attempt', () => {
    let attempts = 0;
    for (let seed = 1; seed <= 60; seed++) {
      const cluster = new Cluster({ seed, voters: 3, raft: { preVote: true, checkQuorum: true } });
      cluster.weather = { drop: 0, duplicate: 0, delayMaxMs: 5, syncMaxMs: 15 };
      cluster.run(3000);
      const { leader } = cluster;
      const term = leader!.term;
      cluster.crash(leader!);
      for (const node of cluster.running) cluster.step(node, { kind: 'unreachable', peer: leader!.id });
      cluster.run(3000);
      attempts += cluster.leader!.term - term;
    }
    expect(attempts).toBe(60);
  });
});

describe('a pre-candidate retries early', () => {
  const asking = (random: number): Solo => {
    const node = new Solo({ term: 4, raft: { preVote: true, checkQuorum: true, random: () => random } });
    node.now = node.raft.deadline!;
    expect(node.step({ kind: 'tick' })).toContain('>2 pre-vote-request t5 log 0@0');
    expect(node.status.role).toBe('pre-candidate');
    return node;
  };

  for (const [random, waitMs] of [
    [0, ELECTION_MS / 4],
    [2 ** 32 - 1, ELECTION_MS / 2 - 1],
  ] as const) {
    test(`after ${waitMs} ms, if there is no response`, () => {
      const node = asking(random);
      expect(node.raft.deadline).toBe(node.now + waitMs);
      expect(node.wait(waitMs)).toContain('>2 pre-vote-request t5 log 0@0');
      expect(node.raft.deadline).toBe(node.now + waitMs);
    });
  }

  test('after one rejection, but not after a majority has rejected it', () => {
    const node = asking(0);
    const due = node.raft.deadline;
    node.hear(2, 'vote-response', { term: 4, preVote: true, granted: false });
    expect(node.status.role).toBe('pre-candidate');
    expect(node.raft.deadline).toBe(due);
    node.hear(3, 'vote-response', { term: 4, preVote: true, granted: false });
    expect(node.status.role).toBe('follower');
    expect(node.raft.deadline).toBe(node.now + ELECTION_MS);
  });

  test('but a candidate waits for the full timeout', () => {
    const node = asking(0);
    node.grantPreVote(2);
    expect(node.status.role).toBe('candidate');
    expect(node.raft.deadline).toBe(node.now + ELECTION_MS);
  });
});

describe('a node with an apply backlog defers its campaign by half an election timeout', () => {
  const behind = (entries: number): Solo => {
    const node = new Solo({ term: 1, ...preVote });
    const terms = Array.from({ length: entries }, () => 1);
    node.append(2, 1, [0, 0], terms, entries);
    node.sync();
    node.now = 10;
    node.heartbeat(2, 1, entries);
    return node;
  };

  test('when the election timer fires', () => {
    expect(behind(33).raft.deadline).toBe(10 + 1.5 * ELECTION_MS);
    expect(behind(32).raft.deadline).toBe(10 + ELECTION_MS);
  });

  test('when the connection to the leader breaks', () => {
    for (const [entries, waitMs] of [
      [33, ELECTION_MS / 2],
      [32, 0],
    ] as const) {
      const node = behind(entries);
      node.step({ kind: 'unreachable', peer: NodeId.of(2) });
      expect(node.raft.deadline).toBe(10 + waitMs);
    }
  });

  test('repeatedly while the backlog lasts', () => {
    const node = behind(40);
    node.wait(1.5 * ELECTION_MS);
    expect(node.status.role).toBe('follower');
    node.wait(7 * (ELECTION_MS / 2));
    node.step({ kind: 'applied', index: 8 });
    node.wait(ELECTION_MS / 2);
    expect(node.status.role).toBe('pre-candidate');
  });

  test('but not forever, since it may be the only node with the whole log', () => {
    const node = behind(40);
    node.wait(5.5 * ELECTION_MS - 1);
    expect(node.status.role).toBe('follower');
    node.wait(1);
    expect(node.status.role).toBe('pre-candidate');
    // A message from a leader resets the count.
    node.heartbeat(2, 2, 40);
    node.wait(5.5 * ELECTION_MS - 1);
    expect(node.status.role).toBe('follower');
  });

  test('until it has applied the backlog', () => {
    const node = behind(40);
    node.step({ kind: 'applied', index: 8 });
    node.heartbeat(2, 1, 40);
    expect(node.raft.deadline).toBe(10 + ELECTION_MS);
  });
});
