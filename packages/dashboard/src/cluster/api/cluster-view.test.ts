import type { Core, CoreStatus, MemberStatus } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { ClusterView } from './cluster-view.ts';

const members: readonly MemberStatus[] = [1, 2, 3].map((id) => ({
  id,
  name: `n${id}`,
  peerAddress: `127.0.0.1:${7400 + 10 * id}`,
  clientUrls: [],
  isLearner: false,
}));

const status = (memberId: number, raft: Partial<CoreStatus['raft']> = {}): CoreStatus =>
  ({
    clusterId: 9,
    memberId,
    name: `n${memberId}`,
    version: '1.0.0',
    revision: 5,
    alarms: [],
    pagesUrl: `http://n${memberId}/`,
    raft: {
      role: 'follower',
      term: 4,
      leader: 2,
      lastIndex: 100,
      configuration: { voters: [1, 2, 3], learners: [] },
      progress: [],
      ...raft,
    },
  }) as unknown as CoreStatus;

const leading = {
  role: 'leader',
  progress: [
    { id: 1, matchIndex: 100 },
    { id: 3, matchIndex: 60 },
  ],
} as unknown as CoreStatus['raft'];

test('lag comes from the leader, and an unreachable member keeps its last status', async () => {
  let nowMs = 0;
  let isThere = true;
  const ask = async ({ id }: MemberStatus): Promise<CoreStatus> => {
    if (id === 3 && !isThere) throw new Error('nothing listens there');
    return status(id, id === 2 ? leading : {});
  };
  const view = new ClusterView({ status: status(1), members } as unknown as Core, ask, () => nowMs);
  const first = await view.read();
  expect(first).toMatchObject({ answeredBy: 1, leaderId: 2, term: 4 });
  expect(first.members.map(({ lag, problem }) => [lag, problem])).toEqual([
    [0, null],
    [0, null],
    [40, null],
  ]);
  expect(first.members[2]?.said?.pagesUrl).toBe('http://n3/');
  isThere = false;
  // The status is cached for about a second.
  expect((await view.read()).members[2]?.problem).toBeNull();
  nowMs += 1000;
  expect((await view.read()).members[2]).toMatchObject({ problem: 'nothing listens there', said: { revision: 5 } });
});

test('a leader of an earlier term is not reported as the leader', async () => {
  const core = { status: status(1, { ...leading, leader: 1 } as never), members } as unknown as Core;
  const view = new ClusterView(
    core,
    async ({ id }) => status(id, { term: 5, leader: 3 } as never),
    () => 0,
  );
  expect(await view.read()).toMatchObject({ leaderId: 3, term: 5 });
});

test('a caller that waits long enough learns in one read that a member has timed out', async () => {
  const ask = (): Promise<CoreStatus> => new Promise((_, reject) => setTimeout(reject, 300, new Error('timed out')));
  const { answeredBy, members: seen } = await new ClusterView({ members }, ask, () => 0).read(2000);
  expect([answeredBy, seen.map(({ problem }) => problem)]).toEqual([0, members.map(() => 'timed out')]);
});

test('a paused leader is not safe to restart once it is late, and is unreachable once it is replaced', async () => {
  let nowMs = 0;
  let raft: Partial<CoreStatus['raft']> = {};
  const ask = async ({ id }: MemberStatus): Promise<CoreStatus> =>
    id === 2 && nowMs > 0 ? new Promise(() => {}) : status(id, id === 2 ? leading : raft);
  const askHealth = async () => ({ stores: [], stop: { isSafe: true } }) as never;
  const view = new ClusterView({ members }, ask, () => nowMs, askHealth);
  const leaderAt = async (atMs: number) => {
    nowMs = atMs;
    return (await view.read(1)).members[1];
  };
  expect(await leaderAt(0)).toMatchObject({ problem: null, health: { stop: { isSafe: true } } });
  await leaderAt(1000);
  expect(await leaderAt(1250)).toMatchObject({ problem: null, health: null });
  raft = { term: 5, leader: 3 } as never;
  expect(await leaderAt(2000)).toMatchObject({ problem: 'not responding' });
});

test('the advice of the others does not count if it was requested before the leader fell silent', async () => {
  let nowMs = 0;
  let areOthersWaiting = false;
  const never = new Promise<never>(() => {});
  const ask = async ({ id }: MemberStatus) => (id === 2 && nowMs > 0 ? never : status(id, id === 2 ? leading : {}));
  const askHealth = async () => (areOthersWaiting ? never : ({ stores: [], stop: { isSafe: true } } as never));
  const view = new ClusterView({ members }, ask, () => nowMs, askHealth);
  expect((await view.read(1)).members[0]?.health?.stop.isSafe).toBe(true);
  [nowMs, areOthersWaiting] = [1000, true];
  await view.read(1);
  nowMs = 2600;
  expect((await view.read(1)).members).toMatchObject([
    { health: { stop: { isSafe: false, reason: 'n2 has just stopped responding' } } },
    { problem: 'not responding' },
    { health: { stop: { isSafe: false } } },
  ]);
});
