import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { ZooKeeperLeases } from './zookeeper-leases.ts';

test.each([
  ['its own session is removed', 1n, [['/q/lock/=x/before-0000000001']]],
  ['another session stays', 2n, []],
])('an orphaned node of %s', (_what, owner, removals) =>
  simulated(async (_shared, env) => {
    const queue = ['before-0000000001'];
    const remove = vi.fn(async () => true);
    const session = { id: 1n, remove, async sync() {}, children: async () => queue, stat: async () => ({ owner }) };
    const sessions = { on: (_ms: number, work: (session: unknown) => unknown) => work(session) };
    const leases = new ZooKeeperLeases(sessions as never, '/q', env.clock, 1_000_000);
    for (let i = 0; i < 4; i++) {
      await leases.acquire({ name: 'x', attempt: 'now', ttlMs: 1000, waits: false });
      await sleep(env, 600);
    }
    expect(remove.mock.calls).toEqual(removals);
  }),
);
