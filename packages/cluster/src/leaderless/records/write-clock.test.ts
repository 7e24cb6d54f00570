import type { Env } from '@quorate/env';
import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { Session } from '../sessions/session.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { WriteClock } from './write-clock.ts';

/** `a`, whose clock is ahead, sets a key. `b` then sets it without having seen that write. Returns the winner. */
async function winner(aheadMs: number, type: 'register' | 'expiring', learns: 'nothing' | 'by token' | 'by reading') {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  apps.world.node('a').clock.jump(aheadMs);
  const store = (node: DataNode) => node.store('prices', { type });
  for (const name of 'abc') await apps.within(name, async (node) => void store(node));
  const cut = apps.world.net.hold({ from: 'a', to: 'b' });
  const session = new Session();
  await apps.within('a', (node) => store(node).set('tea', 'of a'));
  await apps.within('a', (node) => store(node).set('log', 'tea is set', { session }));
  await apps.world.run({ forMs: 20 });
  if (learns === 'by reading') {
    await apps.within('c', async (node) => store(node).set('echo', (await store(node).get('log'))!));
    await apps.world.run({ forMs: 20 });
    expect(await apps.within('b', (node) => store(node).get('echo'))).toBe('tea is set');
  }
  const token = learns === 'by token' ? session.token : undefined;
  await apps.within('b', (node) => store(node).set('tea', 'of b', { session: node.session(token) }));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 500 });
  return apps.within('c', (node) => store(node).get('tea'));
}

test.each(['register', 'expiring'] as const)(
  '%s: a process that has seen a later write to another key wins, regardless of clock skew',
  async (type) => {
    expect(await winner(5000, type, 'nothing')).toBe('of a');
    expect(await winner(5000, type, 'by reading')).toBe('of b');
    expect(await winner(5000, type, 'by token')).toBe('of b');
  },
);

function clockAt(wall: { ms: number }): { times: WriteClock; warnings: string[] } {
  const warnings: string[] = [];
  const env = { clock: { wall: () => wall.ms }, log: { warn: (what: string) => warnings.push(what) } };
  return { times: new WriteClock(env as unknown as Env, 'self'), warnings };
}

test('a timestamp more than ten seconds ahead is not followed, and causes one warning', () => {
  const [right, wrong] = [clockAt({ ms: 1000 }), clockAt({ ms: 11_001 })];
  const [before, session] = [right.times.ofWrite(), new Session()];
  wrong.times.ofWrite(session);
  expect([right.times.ofWrite(session), right.times.ofWrite(session)]).toEqual([before, before]);
  expect(right.warnings).toHaveLength(1);
});

test('timestamps do not go back with the wall clock, unless it was far ahead', () => {
  const wall = { ms: 100_000 };
  const { times } = clockAt(wall);
  const first = times.ofWrite();
  wall.ms -= 5000;
  expect(times.ofWrite()).toBe(first);
  wall.ms = 1000;
  expect(times.ofWrite()).toBe(clockAt(wall).times.ofWrite());
});

test('processes that exchange a hundred writes per millisecond do not run ahead of the wall clock', () => {
  const wall = { ms: 1000 };
  const [both, session] = [[clockAt(wall), clockAt(wall)], new Session()];
  let last = 0;
  for (let i = 0; i < 1000; i++) {
    if (i % 100 === 0) wall.ms += 1;
    const time = both[i % 2]!.times.ofWrite(session);
    expect(time).toBeGreaterThan(last);
    last = time;
  }
  wall.ms += 1;
  expect(clockAt(wall).times.ofWrite()).toBeGreaterThan(last);
});
