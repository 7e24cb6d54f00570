import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ZooKeeperLeases } from './zookeeper-leases.ts';

/**
 * A fake server with one queue, headed by `other`. Requests of the `slow` kind are answered when `letGo` is called.
 * They take effect immediately, except for deletions.
 */
function waitingBehindOther() {
  const nodes = new Map([['other-0', 1n]]);
  const held: (() => void)[] = [];
  const state = { nowMs: 0, slow: '', count: 1 };
  const answer = <T>(kind: string, value: T): Promise<T> =>
    new Promise((resolve) => (kind === state.slow ? held.push(() => resolve(value)) : resolve(value)));
  const nodeOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
  const statOf = (path: string) =>
    nodes.has(nodeOf(path)) ? { owner: 7n, createdBy: nodes.get(nodeOf(path)) } : undefined;
  const session = {
    id: 7n,
    sync: () => answer('sync', undefined),
    confirm: () => answer('confirm', undefined),
    children: () => answer('children', [...nodes.keys()]),
    stat: (path: string) => answer('stat', statOf(path)),
    remove: (path: string) => answer('remove', path).then(() => nodes.delete(nodeOf(path))),
    async queue(start: string) {
      const path = start + state.count++;
      nodes.set(nodeOf(path), BigInt(state.count));
      return { path, stat: statOf(path) };
    },
  };
  const used: number[] = [];
  const sessions = { on: (ms: number, work: (own: unknown) => unknown) => used.push(ms) && work(session) };
  const leases = new ZooKeeperLeases(sessions as never, '/q', { monotonic: () => state.nowMs } as never, 1_000_000);
  return {
    nodes,
    state,
    session,
    sessions,
    /** The timeouts of the sessions that were used. */
    used,
    release: () => leases.release('x', 'mine'),
    acquire: () => leases.acquire({ name: 'x', attempt: 'mine', ttlMs: 1000, waits: true }),
    renew: (token: bigint) => leases.renew('x', token, 1000),
    /** Any call will do. */
    sweep: () => leases.renew('y', 0n, 1000),
    async letGo() {
      await setImmediate();
      state.slow = '';
      for (const each of held.splice(0)) each();
      await setImmediate();
    },
  };
}

test('an entry that expires while its waiter has a request in flight is not deleted', async () => {
  const { nodes, state, acquire, sweep, letGo } = waitingBehindOther();
  expect((await acquire()).kind).toBe('busy');
  nodes.delete('other-0');
  Object.assign(state, { nowMs: 900, slow: 'stat' });
  const taken = acquire();
  await setImmediate();
  state.nowMs = 1500;
  await sweep();
  await letGo();
  expect([await taken, [...nodes.values()]]).toEqual([{ kind: 'taken', token: 2n }, [2n]]);
});

test('an entry whose deletion is in flight does not count as held, and its waiter gets a new one', async () => {
  const { nodes, state, acquire, sweep, letGo } = waitingBehindOther();
  await acquire();
  nodes.delete('other-0');
  Object.assign(state, { nowMs: 1500, slow: 'remove' });
  await sweep();
  const taken = acquire();
  await letGo();
  expect([await taken, [...nodes.values()]]).toEqual([{ kind: 'taken', token: 3n }, [3n]]);
});

test('a server without a quorum neither grants nor renews a lease', async () => {
  const { nodes, state, acquire, renew, letGo } = waitingBehindOther();
  await acquire();
  nodes.delete('other-0');
  for (const [ask, answer] of [
    [acquire, { kind: 'taken', token: 2n }],
    [() => renew(2n), true],
  ] as const) {
    state.slow = 'confirm';
    const asked = ask();
    expect(await Promise.race([asked, setImmediate('unanswered')])).toBe('unanswered');
    await letGo();
    expect(await asked).toEqual(answer);
  }
});

test('a request and its concurrent retry create one node', async () => {
  const { nodes, state, acquire, letGo } = waitingBehindOther();
  state.slow = 'children';
  const both = Promise.all([acquire(), acquire()]);
  await letGo();
  await both;
  expect([...nodes.keys()]).toEqual(['other-0', 'mine-1']);
});

test('a node whose create got no response is checked for by the session that may still create it', async () => {
  const { session, used, acquire, release } = waitingBehindOther();
  session.queue = () => Promise.reject(new Error('the connection has ended'));
  await expect(acquire()).rejects.toThrow('the connection has ended');
  await release();
  await release();
  expect(used).toEqual([1000, 1000, 10_000]);
});

test('a node created by the next session, after one expired during the request, is not deleted', async () => {
  const { nodes, state, session, sessions, acquire, sweep, letGo } = waitingBehindOther();
  const ended = { ...session, queue: () => Promise.reject(new Error('the session has ended')) };
  sessions.on = (_ms, work) => (work(ended) as Promise<unknown>).catch(() => work(session));
  nodes.delete('other-0');
  expect((await acquire()).kind).toBe('taken');
  state.nowMs = 600;
  await sweep();
  await letGo();
  expect([...nodes.keys()]).toEqual(['mine-1']);
});

test('a session gets no more paths than a server can read back at its expiry, and has room again after a release', async () => {
  const { sessions, state } = waitingBehindOther();
  // Ten digits, as a server writes them.
  state.count = 1e9;
  const leases = new ZooKeeperLeases(sessions as never, '/q', { monotonic: () => 0 } as never, 1_000_000);
  const name = '請'.repeat(170);
  const acquire = (n: number) =>
    leases.acquire({ name, attempt: String(n).padStart(24, '0'), ttlMs: 1000, waits: true });
  const outcomes = await Promise.allSettled(Array.from({ length: 700 }, (_, n) => acquire(n)));
  const taken = outcomes.filter(({ status }) => status === 'fulfilled').length;
  expect(taken).toBe(
    Math.floor(1_000_000 / `/q/lock/=${encodeURIComponent(name)}/${'0'.repeat(24)}-0000000000....`.length),
  );
  await expect(acquire(700)).rejects.toMatchObject({ code: 'refused', message: expect.stringContaining('hold fewer') });
  await leases.release(name, '0'.repeat(24));
  expect(await acquire(700)).toMatchObject({ kind: 'busy' });
});

test('tryAcquire gets a lock whose release a follower has not seen yet', async () => {
  const { nodes, session, sessions } = waitingBehindOther();
  session.sync = async () => void nodes.delete('other-0');
  const leases = new ZooKeeperLeases(sessions as never, '/q', { monotonic: () => 0 } as never, 1_000_000);
  expect(await leases.acquire({ name: 'x', attempt: 'mine', ttlMs: 1000, waits: false })).toMatchObject({
    kind: 'taken',
  });
});

test('the first waiter gets the lock even after the sequence has overflowed', async () => {
  const { nodes, state, acquire } = waitingBehindOther();
  nodes.clear();
  nodes.set('other--2147483648', 1n);
  state.count = 2 ** 31 - 1;
  expect(await acquire()).toMatchObject({ kind: 'busy' });
  nodes.delete('other--2147483648');
  expect(await acquire()).toMatchObject({ kind: 'taken' });
});

test('a waiter whose session has expired queues again, even while its node is still listed', async () => {
  const { nodes, session, sessions, acquire } = waitingBehindOther();
  await acquire();
  const next = { ...session, id: 8n };
  Object.assign(session, { isOver: true });
  sessions.on = (_ms, work) => work(next);
  expect(await acquire()).toEqual({ kind: 'busy', retryAfterMs: 0 });
  expect([...nodes.keys()]).toEqual(['other-0']);
});

test('a release that is retried on a lagging server still deletes its node', async () => {
  const { nodes, session, acquire, release } = waitingBehindOther();
  await acquire();
  const well = { ...session };
  session.remove = () => Promise.reject(new Error('cut'));
  await expect(release()).rejects.toThrow('cut');
  session.children = async () => [];
  session.sync = async () => void Object.assign(session, well);
  await release();
  expect([...nodes.keys()]).toEqual(['other-0']);
});

test('a node whose creation is committed only before the next write is removed', async () => {
  const { nodes, session, acquire, release } = waitingBehindOther();
  session.queue = () => Promise.reject(new Error('cut'));
  session.confirm = async () => void nodes.set('mine-1', 2n);
  await expect(acquire()).rejects.toThrow('cut');
  expect([await release(), ...nodes.keys()]).toEqual([true, 'other-0']);
});

async function afterUnansweredCreation() {
  const queuePath = waitingBehindOther();
  const { queue } = queuePath.session;
  queuePath.session.queue = () => Promise.reject(new Error('cut'));
  await expect(queuePath.acquire()).rejects.toThrow('cut');
  queuePath.session.queue = queue;
  const pass = async (ms: number, meanwhile: () => unknown = queuePath.sweep): Promise<void> => {
    for (const end = queuePath.state.nowMs + ms; queuePath.state.nowMs < end; queuePath.state.nowMs += 500) {
      await meanwhile();
      await setImmediate();
    }
  };
  return { ...queuePath, pass };
}

test('a node created a minute after its attempt ended is deleted, with few checks', async () => {
  const { nodes, release, pass, used } = await afterUnansweredCreation();
  await release();
  await pass(60_000);
  nodes.set('mine-7', 8n);
  await pass(60_000);
  expect([...nodes.keys()]).toEqual(['other-0']);
  expect(used.length).toBeLessThan(12);
});

test('an attempt with two nodes holds the lock through the first, and leaves neither behind', async () => {
  const { nodes, state, acquire, renew, release, pass } = await afterUnansweredCreation();
  state.count = 2;
  await acquire();
  nodes.set('mine-1', 2n).delete('other-0');
  expect(await acquire()).toEqual({ kind: 'taken', token: 2n });
  await pass(10_000, async () => expect(await renew(2n)).toBe(true));
  await release();
  await pass(1000);
  expect(nodes.size).toBe(0);
});
