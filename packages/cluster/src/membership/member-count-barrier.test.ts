import { expect, test } from 'vitest';
import { SimApps } from '../leaderless/testing/apps.fixture.ts';
import { MemberCountBarrier } from './member-count-barrier.ts';

test('resolves once data reaches the required number of processes', async () => {
  const apps = new SimApps('abc');
  await apps.world.run({ until: () => apps.running.size === 3, forMs: 1000 });
  const copies = apps.within('a', async (node) => {
    await node.ready({ members: 3 });
    await node.store('names').set('ann', 'Ann', { copies: 3 });
    // The processes are already present.
    await node.ready({ members: 3 });
  });
  await expect(copies).resolves.toBeUndefined();
});

test('rejects with the current members on timeout, or reports the abort', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const ready = (options: object) => apps.within('a', (node) => node.ready({ members: 3, ...options }));
  await expect(ready({ timeoutMs: 5000 })).rejects.toMatchObject({
    code: 'timed-out',
    retryable: true,
    message: expect.stringMatching(
      /3 processes: .*within 5000 ms \(present: a:7500, b:7500; check that the other .*seed/,
    ),
  });
  await expect(ready({ members: 0 })).rejects.toThrow(/^members must be a whole number from 1 on, not 0/);
  await expect(ready({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'aborted' });
  const stopped = apps.within('a', async (node) => {
    const ready = node.ready({ members: 3 });
    await Promise.all([node.stop(), ready]);
  });
  await expect(stopped).rejects.toMatchObject({ code: 'stopped' });
});

test('has no deadline by default, and logs what is missing', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  let isSettled = false;
  const ready = apps.world.node('a').call(() => apps.running.get('a')!.ready({ members: 3 }));
  void ready.finally(() => (isSettled = true)).catch(() => {});
  await apps.world.run({ forMs: 65_000 });
  expect({ isSettled, logged: apps.world.marks.get('ready() is waiting') }).toEqual({ isSettled: false, logged: 6 });
});

test('does not blame the seeds while a member’s data is in flight', async () => {
  const { world } = new SimApps('a');
  const [present, seen] = [() => ['a'], () => ['a', 'b']];
  const ready = world
    .node('a')
    .call((env) => new MemberCountBarrier(env, present, seen).until({ members: 2, timeoutMs: 5000 }));
  await expect(world.settle(ready)).rejects.toThrow('the data of b has not arrived yet');
});
