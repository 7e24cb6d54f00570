import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

const MIB = 2 ** 20;

test('an oversized write or message is rejected, and later ones arrive', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const heard: unknown[] = [];
  await apps.within('b', async (node) => node.listen('news', (message) => heard.push(message)));
  await apps.within('a', async (node) => {
    const huge = Array(4).fill('x'.repeat(64 * MIB + 1));
    const refusal = (what: string) => ({
      code: 'request-too-large',
      outcome: 'not-applied',
      message: `${what} has 257 MiB, and may have 256: nothing was sent; split it`,
    });
    await expect(node.channel('news').publish(huge)).rejects.toMatchObject(refusal('a message of channel "news"'));
    const session = node.session();
    await expect(node.store('all').set('k', huge, { session })).rejects.toMatchObject(
      refusal('a write to store "all"'),
    );
    await expect(node.store('some', { replicas: 1 }).set('k', huge)).rejects.toMatchObject(
      refusal('a write to store "some"'),
    );
    await expect(node.store('all').set('k', 'x'.repeat(256 * MIB))).rejects.toThrow('characters: split it');
    expect(await node.store('all').get('k', { session })).toBeUndefined();
    await node.channel('news').publish('next');
  });
  await apps.world.run({ forMs: 100 });
  expect(heard).toEqual(['next']);
});

test('a synchronous publish is rejected if a full connection would drop it', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  let heard = 0;
  await apps.within('b', async (node) => node.listen('news', () => heard++));
  let sent = 0;
  await apps.within('a', async (node) => {
    const message = 'x'.repeat(22 * MIB);
    expect(() => {
      for (; sent < 6; sent++) node.publish('news', message);
    }).toThrow('channel "news": another process is not keeping up; publish more slowly');
  });
  await apps.world.run({ forMs: 1000 });
  expect([sent, heard]).toEqual([3, 3]);
});

test('the timeout of a batch allows for the size of all its writes', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  apps.world.net.degrade({ bytesPerMs: 1000 });
  const entries = ['k', 'l'].map((key) => [key, 'x'.repeat(1_100_000)] as const);
  await apps.within('a', (node) => node.store('large', { copies: 2 }).setMany(entries));
  expect(await apps.within('b', (node) => node.store('large').keys())).toEqual(['k', 'l']);
});

test.each([{}, { replicas: 3 }])(
  'a value that takes 20 s to transfer reaches a new process in one attempt: %j',
  async (options) => {
    const apps = new SimApps('ab');
    await apps.untilAllMet();
    const open = (name: string) => apps.within(name, async (node) => node.store('files', options));
    const [files] = [await open('a'), await open('b')];
    await apps.within('a', () => files.set('k', 'x'.repeat(2_000_000), { copies: 2, timeoutMs: 20_000 }));
    await apps.world.run({ forMs: 2000 });
    apps.world.net.degrade({ bytesPerMs: 100 });
    await apps.add('c');
    await open('c');
    await apps.world.run({ forMs: 35_000 });
    const { keys, partitionsMoving = 0 } = apps.node('c').figures;
    expect([keys, partitionsMoving]).toEqual([apps.node('a').figures.keys, 0]);
  },
);
