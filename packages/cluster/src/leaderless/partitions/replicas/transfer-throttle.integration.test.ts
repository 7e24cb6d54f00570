import { sleep } from '@quorate/env/async';
import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { TransferThrottle } from './transfer-throttle.ts';

const MIB = 1 << 20;
const files = (node: DataNode) => node.store<'register', string>('files', { replicas: 2, answers: 1 });

/** Measures the time to transfer 6 MiB to a second process, and the slowest read during it. */
async function transfer(users: 'reading' | 'none'): Promise<{ tookMs: number; slowestMs: number; reads: number }> {
  const apps = new SimApps('ab');
  const { world } = apps;
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void files(node));
  await apps.within('a', (node) => files(node).set('small', 'x'));
  const cut = world.net.partition(['a'], ['b']);
  for (let i = 0; i < 24; i++)
    await apps.within('a', (node) => files(node).set(`${i}`, 'x'.repeat(MIB / 4), { copies: 1 }));
  await world.run({ forMs: 20_000 });
  cut[Symbol.dispose]();
  world.net.degrade({ bytesPerMs: (20 * MIB) / 1000 });
  const has = (): number =>
    apps.node('b').ring.records.filter(({ namespaces }) => [...namespaces].some(({ size }) => size > 0)).length;
  const all = apps
    .node('a')
    .ring.records.filter(({ namespaces }) => [...namespaces].some(({ size }) => size > 0)).length;
  const seen = { tookMs: 0, slowestMs: 0, reads: 0 };
  let beganMs: number | undefined;
  while (has() < all) {
    if (has() > 1) beganMs ??= world.nowMs;
    const askedMs = world.nowMs;
    if (users === 'reading')
      for (const name of apps.names)
        await apps.within(name, (node) => files(node).get('small', { answers: beganMs === undefined ? 1 : 2 }));
    if (beganMs !== undefined) {
      seen.slowestMs = Math.max(seen.slowestMs, world.nowMs - askedMs);
      seen.reads += 1;
    }
    await world.run({ forMs: 10 });
  }
  return { ...seen, tookMs: world.nowMs - beganMs! };
}

test('a transfer uses the full bandwidth when idle, and leaves room for reads under load', async () => {
  const [idle, busy] = [await transfer('none'), await transfer('reading')];
  expect(idle.tookMs).toBeLessThan(500);
  expect(busy.tookMs).toBeGreaterThan(idle.tookMs * 1.3);
  expect(busy.reads).toBeGreaterThan(20);
  expect(busy.slowestMs).toBeLessThan(50);
});

test('under load, the rate to a slow peer drops to 1 MiB per second, unless this process is stopping', async () => {
  const { world } = new SimApps('');
  const tookMs: number[] = [];
  world.node('a').start(async (env) => {
    const pace = new TransferThrottle(env);
    const slowly = () => sleep(env, 150).then(() => ({ kind: 'done', body: new Uint8Array(0) }) as const);
    for (let i = 0; i < 7; i++) {
      if (i === 6) pace.hurry();
      const beganMs = world.nowMs;
      pace.served();
      await pace.ask('b', MIB, slowly);
      tookMs.push(Math.round((world.nowMs - beganMs) / 50) * 50);
    }
  });
  await world.run({ forMs: 10_000 });
  expect([tookMs[0], tookMs[5], tookMs[6]]).toEqual([150, 1000, 150]);
});
