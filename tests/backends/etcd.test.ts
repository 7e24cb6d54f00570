import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { TcpLink } from '@quorate/engines/conformance';
import { etcd } from '@quorate/engines/etcd';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EtcdProcess } from '../gateways/etcd/etcd-process.fixture.ts';
import { program } from '../servers/own-server.fixture.ts';
import { testConformance } from './suites/conformance.fixture.ts';
import { testNoHerd } from './suites/herd.fixture.ts';

const path = program('etcd');
if (path === undefined) console.log('skipped: etcd is not installed (Debian: etcd-server)');

describe.skipIf(path === undefined)('etcd', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: EtcdProcess;
  beforeAll(async () => {
    server = await EtcdProcess.start(path!);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });

  testNoHerd(() => etcd({ endpoints: [`127.0.0.1:${server.port}`] }));

  testConformance({
    env,
    ttlMs: 3000,
    server: () => server,
    open: (port, prefix, env) => ({ shared: etcd({ endpoints: [`http://127.0.0.1:${port}`], prefix, env }) }),
    restart: {
      leases: 'kept',
      async now() {
        await server.kill();
        await server.begin();
      },
    },
  });

  test.each([
    ['refuses connections', 'cut'],
    ['does not respond', 'hold'],
  ] as const)('fails over to the next endpoint when the first %s', async (_what, mode) => {
    const link = await TcpLink.open(server);
    link.set(mode);
    const endpoints = [`http://127.0.0.1:${link.port}`, `127.0.0.1:${server.port}`];
    expect(
      await etcd({ endpoints })
        .lock('several')
        .run(({ name }) => name),
    ).toBe('several');
    await link.close();
  });

  test('endpoints of two clusters are refused, also if the second responds only later', async () => {
    const other = await EtcdProcess.start(path!);
    const [first, second] = [await TcpLink.open(server), await TcpLink.open(other)];
    onTestFinished(() => Promise.all([other.stop(), first.close(), second.close()]).then(() => {}));
    const endpoints = [first, second].map(({ port }) => `127.0.0.1:${port}`);
    const refusal = { code: 'refused', outcome: 'not-applied', message: expect.stringContaining('different clusters') };
    await expect(etcd({ endpoints }).prepare()).rejects.toMatchObject(refusal);
    second.set('cut');
    const { records } = etcd({ endpoints }).backend;
    expect(await records.get('k')).toBeUndefined();
    first.set('cut');
    second.set('pass');
    await expect(records.get('k')).rejects.toMatchObject(refusal);
  });

  test('a holder is notified when the server has lost its data, even if the next holder has the same token', async () => {
    const own = await EtcdProcess.start(path!);
    onTestFinished(() => own.stop());
    const acquire = () =>
      etcd({ endpoints: [`127.0.0.1:${own.port}`] })
        .lock('emptied', { ttlMs: 20_000 })
        .acquire();
    await using former = await acquire();
    await own.beginEmpty();
    await using present = await acquire();
    expect(present.token).toBe(former.token);
    await expect.poll(() => former.signal.aborted, { timeout: 30_000 }).toBe(true);
    expect(present.signal.aborted).toBe(false);
  });

  test('a caller does not acquire a lock while the revocation of its lease may still be in flight', async () => {
    const open = () => etcd({ endpoints: [`127.0.0.1:${server.port}`] }).backend.leases;
    const [leases, others] = [open(), open()];
    const request = { name: 'race', attempt: '1'.repeat(24), ttlMs: 30_000, waits: false };
    const rival = { ...request, attempt: '2'.repeat(24) };
    await others.acquire(rival);
    // Simulate a lost race: this caller's key is second in the queue.
    await leases.acquire({ ...request, waits: true });
    vi.spyOn(leases, 'release').mockRejectedValueOnce(new Error('no answer'));
    await expect(leases.acquire(request)).rejects.toThrow('no answer');
    await others.release('race', rival.attempt);
    expect(await leases.acquire(request)).toMatchObject({ kind: 'busy' });
    expect(await leases.held('race')).toEqual([]);
  });

  test("a revocation that the server repeats does not revoke the waiter's next lease", async () => {
    const url = `http://127.0.0.1:${server.port}`;
    const open = () => etcd({ endpoints: [url] }).backend.leases;
    const post = (path: string, body: object) =>
      fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) }).then((answer) => answer.json());
    const leases = open();
    for (const [attempt, releasing] of Object.entries({ own: leases, other: open() })) {
      const request = { name: 'again', attempt, ttlMs: 60_000, waits: true };
      await leases.acquire(request);
      const { kvs } = (await post('kv/range', { key: btoa(`quorate/lock/again/${attempt}`) })) as {
        kvs: [{ lease: string }];
      };
      await post('lease/revoke', { ID: kvs[0].lease });
      const taken = await leases.acquire(request);
      await post('lease/revoke', { ID: kvs[0].lease });
      expect(taken).toEqual({ kind: 'taken', token: await leases.holder!('again') });
      expect(await releasing.release('again', attempt)).toBe(true);
      expect(await leases.held('again')).toEqual([]);
    }
  });

  test.each([`lock('queue')`, `election('queue')`, `lockAll(['before', 'queue'])`])(
    'SIGTERM without a handler removes the waiter of %s from the queue',
    async (wanted) => {
      const options = { endpoints: [`127.0.0.1:${server.port}`] };
      await using shared = etcd(options);
      await using _held = await shared.lock('queue').acquire();
      const program = `import { etcd } from '@quorate/engines/etcd';
        await etcd(${JSON.stringify(options)}).${wanted}.run(() => {}).catch(() => process.exit(1));`;
      const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: import.meta.dirname });
      onTestFinished(() => void child.kill('SIGKILL'));
      await expect.poll(() => shared.locks('queue'), { timeout: 60_000 }).toMatchObject([{ waiting: 1 }]);
      child.kill('SIGTERM');
      expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
      expect(await shared.locks('queue')).toMatchObject([{ waiting: 0 }]);
    },
  );

  test.each([
    [
      'a holder that waits on another coordinator, so that it releases its lock',
      `await lock('outer').run(() => lock('inner').run(() => {}));`,
    ],
    [
      'a waiter only after it has left the queue',
      `await lock('kept').acquire(); await lock('inner').acquire().catch(() => process.exit(1));`,
    ],
  ])('SIGTERM cancels %s', async (_whom, lines) => {
    const options = { endpoints: [`127.0.0.1:${server.port}`] };
    await using shared = etcd(options);
    await using _held = await shared.lock('inner').acquire();
    const program = `import { etcd } from '@quorate/engines/etcd';
      const lock = (name) => etcd(${JSON.stringify(options)}).lock(name);
      ${lines}`;
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: import.meta.dirname });
    onTestFinished(() => void child.kill('SIGKILL'));
    await expect.poll(() => shared.locks('inner'), { timeout: 60_000 }).toMatchObject([{ waiting: 1 }]);
    child.kill('SIGTERM');
    await once(child, 'close');
    expect(await shared.locks('outer')).toEqual([]);
    expect(await shared.locks('inner')).toMatchObject([{ waiting: 0 }]);
  });

  test('a lease cannot change its TTL', async () => {
    const { leases } = etcd({ endpoints: [`127.0.0.1:${server.port}`] }).backend;
    const request = { name: 'longer', attempt: '0'.repeat(24), ttlMs: 3000, waits: false };
    await leases.acquire(request);
    await expect(leases.acquire({ ...request, ttlMs: 9000 })).rejects.toThrow('use the same ttlMs each time');
  });

  test('the records of a registered instance expire, however often they were written', async () => {
    const shared = etcd({ endpoints: [`127.0.0.1:${server.port}`], prefix: 'expiring' });
    const { records } = shared.backend;
    const registration = await shared.register('web', 'before', { id: 'a' });
    registration.update('after');
    while (!Buffer.from((await records.get('instances/web/value/a'))!.value).includes('after'));
    for (const kind of ['value', 'sign']) {
      const body = JSON.stringify({ key: btoa(`expiring/record/instances/web/${kind}/a`) });
      const answer = await fetch(`http://127.0.0.1:${server.port}/v3/kv/range`, { method: 'POST', body });
      expect(await answer.json()).toMatchObject({ kvs: [{ lease: expect.stringMatching(/[1-9]/) }] });
    }
    await shared.close();
  });

  test('after a compaction, a watch misses only the intermediate values', async () => {
    const link = await TcpLink.open(server);
    const { records } = etcd({ endpoints: [`127.0.0.1:${link.port}`] }).backend;
    const direct = etcd({ endpoints: [`127.0.0.1:${server.port}`] }).backend.records;
    const value = new Uint8Array(1);
    const old = await direct.put('gone/old', value, 0n);
    const changes = records.watch!('gone/', new AbortController().signal)[Symbol.asyncIterator]();
    expect((await changes.next()).value).toEqual({ key: 'gone/old', revision: old.revision });
    const next = changes.next();
    link.set('cut');
    await direct.put('gone/old', undefined, old.revision);
    const { revision } = await direct.put('gone/new', value, (await direct.put('gone/new', value, 0n)).revision);
    await ask('/v3/kv/compaction', { revision: String(revision) });
    link.set('pass');
    expect([(await next).value, (await changes.next()).value]).toEqual([
      { key: 'gone/old', revision: undefined },
      { key: 'gone/new', revision },
    ]);
    await changes.return?.();
    await link.close();
  });

  test('works with a server that requires a username and password', async () => {
    const endpoints = [`127.0.0.1:${server.port}`];
    await ask('/v3/auth/user/add', { name: 'root', password: 'secret' });
    await ask('/v3/auth/user/grant', { user: 'root', role: 'root' });
    await ask('/v3/auth/enable', {});
    const acquire = (options: object): Promise<string> =>
      etcd({ endpoints, ...options })
        .lock('closed')
        .run(() => 'taken');
    expect(await acquire({ username: 'root', password: 'secret' })).toBe('taken');
    await expect(acquire({})).rejects.toThrow('set the username and password');
    await expect(acquire({ username: 'root', password: 'wrong' })).rejects.toThrow('of an etcd user');
  });

  async function ask(path: string, request: object): Promise<void> {
    const response = await fetch(`http://127.0.0.1:${server.port}${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
    });
    expect([path, response.status]).toEqual([path, 200]);
  }
});
