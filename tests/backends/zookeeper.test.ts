import { setTimeout } from 'node:timers/promises';
import { TcpLink } from '@quorate/engines/conformance';
import { zookeeper } from '@quorate/engines/zookeeper';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ZooKeeperServer, zookeeperClasses } from '../servers/zookeeper-server.fixture.ts';
import { testConformance } from './suites/conformance.fixture.ts';
import { testNoHerd } from './suites/herd.fixture.ts';

const classes = zookeeperClasses();
if (classes === undefined) console.log('skipped: ZooKeeper is not installed (Debian: zookeeper)');

describe.skipIf(classes === undefined)('ZooKeeper', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: ZooKeeperServer;
  beforeAll(async () => {
    server = await ZooKeeperServer.start(classes!);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });

  testNoHerd(() => zookeeper({ endpoints: [`127.0.0.1:${server.port}`] }));

  testConformance({
    env,
    ttlMs: 3000,
    server: () => server,
    open: (port, prefix, env) => ({
      shared: zookeeper({
        endpoints: [`127.0.0.1:${port}`],
        prefix: `/${prefix.replace(' ', '-')}`,
        ttlMinMs: 1000,
        env,
      }),
    }),
    restart: {
      leases: 'kept',
      async now() {
        await server.kill();
        await server.begin();
      },
    },
  });
  const endpoints = (): string[] => [`127.0.0.1:${server.port}`];
  const value = new Uint8Array(1);

  test('the servers of two ensembles are refused, and two addresses of one server are not', async () => {
    const other = await ZooKeeperServer.start(classes!);
    onTestFinished(() => other.stop());
    const lockOn = async (...endpoints: string[]) => {
      await using shared = zookeeper({ endpoints, prefix: '/ensembles' });
      return await shared.lock('one').run(() => 'ran');
    };
    const [here, there] = [`127.0.0.1:${server.port}`, `127.0.0.1:${other.port}`];
    for (const used of [here, there]) {
      expect(await lockOn(used, used.replace('127.0.0.1', 'localhost'))).toBe('ran');
      await expect(lockOn(there, here)).rejects.toThrow('belong to different clusters');
    }
  }, 120_000);

  test('a late write to a record that was deleted and recreated is rejected', async () => {
    const { records } = zookeeper({ endpoints: endpoints() }).backend;
    const first = await records.put('anew', value, 0n);
    await records.put('anew', undefined, first.revision);
    const second = await records.put('anew', value, 0n);
    expect(second.revision).toBeGreaterThan(first.revision);
    expect(await records.put('anew', value, first.revision)).toEqual({ stored: false, revision: second.revision });
    expect(await records.list('anew')).toEqual([{ key: 'anew', revision: second.revision }]);
  });

  test('a lease that is not renewed expires, although other leases of its process stay alive', async () => {
    const [mine, other] = [1, 2].map(() => zookeeper({ endpoints: endpoints(), ttlMinMs: 1000 }));
    const options = { ttlMs: 1500 };
    await using _held = await mine!.lock('living', options).acquire();
    await mine!.backend.leases.acquire({ name: 'left', attempt: '0'.repeat(24), ttlMs: 1500, waits: false });
    expect(await other!.lock('left').run(() => 'taken')).toBe('taken');
  });

  test('a lock whose release failed is freed once the servers respond, although its process is still running', async () => {
    const link = await TcpLink.open(server);
    const shared = zookeeper({ endpoints: [`127.0.0.1:${link.port}`] });
    const lock = shared.lock('owed', { ttlMs: 30_000 });
    const held = await lock.acquire();
    link.set('cut');
    await expect(held.release()).rejects.toMatchObject({ code: 'unavailable' });
    link.set('pass');
    expect(await lock.run(() => 'taken', { waitMaxMs: 20_000 })).toBe('taken');
    await link.close();
  });

  test('records work on a server whose maximum session timeout is only long enough for locks', async () => {
    const strict = await ZooKeeperServer.start(classes!, { maxSessionTimeout: 10_000 });
    const shared = zookeeper({ endpoints: [`127.0.0.1:${strict.port}`] });
    expect(await shared.once('order', () => 'done')).toBe('done');
    expect(await shared.once('order', () => 'again')).toBe('done');
    await strict.stop();
  });

  test('a session that expired while idle is replaced', async () => {
    const link = await TcpLink.open(server);
    const shared = zookeeper({ endpoints: [`127.0.0.1:${link.port}`], ttlMinMs: 1000 });
    const lock = shared.lock('seldom', { ttlMs: 1000 });
    const first = await lock.run(({ token }) => token);
    await setTimeout(3000);
    expect(await lock.run(({ token }) => token)).toBeGreaterThan(first);
    await link.close();
  });

  test("fails over to the next endpoint, and rejects a TTL above the server's maximum", async () => {
    const link = await TcpLink.open(server);
    link.set('hold');
    const shared = zookeeper({ endpoints: [`127.0.0.1:${link.port}`, ...endpoints()] });
    expect(await shared.lock('several').run(() => 'taken')).toBe('taken');
    await expect(shared.lock('long', { ttlMs: 200_000 }).acquire()).rejects.toThrow(
      'its sessions last at most 120000 ms',
    );
    await link.close();
  });

  test('a list that arrives in many chunks is complete, and open sagas are found without revisions', async () => {
    await using shared = zookeeper({ endpoints: endpoints(), prefix: '/many' });
    const { records } = shared.backend;
    const keys = Array.from({ length: 600 }, (_, i) => `saga/orders/ended/${1000 + i}${'ü.'.repeat(60)}`);
    await records.put('other', value, 0n);
    await Promise.all(keys.map((key) => records.put(key, value, 0n)));
    expect((await records.list('saga/')).map(({ key }) => key)).toEqual(keys);
    const list = vi.spyOn(records, 'list');
    expect([await shared.openSagas(), list.mock.calls]).toEqual([[], []]);
  });

  test('an oversized record fails without affecting other requests', async () => {
    const { records } = zookeeper({ endpoints: endpoints() }).backend;
    const large = records.put('large', new Uint8Array(1_200_000), 0n);
    const small = records.put('beside large', value, 0n);
    await expect(large).rejects.toThrow('more than 1048575 bytes');
    expect(await small).toMatchObject({ stored: true });
  });

  test('removing an oversized log fails without affecting other requests', async () => {
    const [{ logs, records }, log] = [zookeeper({ endpoints: endpoints() }).backend, 'x'.repeat(50_000)];
    for (let position = 0n; position < 22n; position++) await logs.append(log, position, value);
    let end: unknown;
    void Promise.allSettled([logs.remove(log)]).then(([only]) => {
      end = only;
    });
    for (let i = 0; end === undefined; i++) await records.put(`beside a log ${i}`, value, 0n);
    expect(end).toMatchObject({ reason: { code: 'refused' } });
  });

  test('requestMaxBytes distinguishes an oversized request from a broken connection', async () => {
    const narrow = await ZooKeeperServer.start(classes!, {}, '-Djute.maxbuffer=200000');
    onTestFinished(() => narrow.stop());
    const recordsOf = (requestMaxBytes: number) =>
      zookeeper({ endpoints: [`127.0.0.1:${narrow.port}`], requestMaxBytes }).backend.records;
    const records = recordsOf(200_000);
    const ends = await Promise.allSettled([records.put('a', new Uint8Array(300_000), 0n), records.put('b', value, 0n)]);
    expect(ends).toMatchObject([{ reason: { code: 'refused' } }, { value: { stored: true } }]);
    const cut = recordsOf(8_000_000).put('c', new Uint8Array(1_200_000), 0n);
    await expect(cut).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('nodes created with a digest are inaccessible to other clients', async () => {
    const options = { endpoints: endpoints(), prefix: '/closed' };
    const revision = (await zookeeper({ ...options, digest: 'app:secret' }).backend.records.put('x', value, 0n))
      .revision;
    expect((await zookeeper({ ...options, digest: 'app:secret' }).backend.records.get('x'))?.revision).toBe(revision);
    await expect(zookeeper(options).backend.records.get('x')).rejects.toThrow('set digest (name:password)');
  });
});
