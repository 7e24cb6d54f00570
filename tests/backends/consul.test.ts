import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { consul } from '@quorate/engines/consul';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ConsulServer, consulProgram } from '../servers/consul-server.fixture.ts';
import { testConformance } from './suites/conformance.fixture.ts';

const path = consulProgram();
if (path === undefined) console.log('skipped: Consul is not installed (conda-forge: consul)');

describe.skipIf(path === undefined)('Consul', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: ConsulServer;
  beforeAll(async () => {
    server = await ConsulServer.start(path!);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });
  const endpoints = (port: number = server.port): string[] => [`http://127.0.0.1:${port}`];

  testConformance({
    env,
    ttlMs: 2500,
    server: () => server,
    open: (port, prefix, env) => ({ shared: consul({ endpoints: endpoints(port), prefix, ttlMinMs: 1000, env }) }),
  });

  test('endpoints of two clusters are refused, and several of one are accepted', async () => {
    const other = await ConsulServer.start(path!);
    onTestFinished(() => other.stop());
    const shared = consul({ endpoints: [...endpoints(), ...endpoints(other.port)] });
    await expect(shared.prepare()).rejects.toThrow('different clusters');
    await expect(shared.lock('x').tryAcquire()).rejects.toMatchObject({ code: 'refused' });
    await consul({ endpoints: [...endpoints(), ...endpoints()] }).prepare();
  });

  test('a lease cannot change its TTL, and the TTL must be one that the server allows', async () => {
    const { leases } = consul({ endpoints: endpoints() }).backend;
    const request = { name: 'longer', attempt: '0'.repeat(24), ttlMs: 3000, waits: false };
    await leases.acquire(request);
    await expect(leases.acquire({ ...request, ttlMs: 9000 })).rejects.toThrow('use the same ttlMs each time');
    await expect(leases.acquire({ ...request, name: 'short', ttlMs: 100 })).rejects.toThrow('session_ttl_min');
    expect(() => consul({ endpoints: endpoints() }).lock('x', { ttlMs: 9000 })).toThrow('at least 10000 on consul');
  });

  test('a lease that Consul revokes early, as when its agent leaves, is not granted again before its holder is notified', async () => {
    const open = () => consul({ endpoints: endpoints(), ttlMinMs: 1000 }).lock('early', { ttlMs: 2500 });
    const first = await open().acquire();
    const [{ Session }] = (await (await fetch(`${endpoints()[0]}/v1/kv/quorate/lock/early`)).json()) as [
      { Session: string },
    ];
    await fetch(`${endpoints()[0]}/v1/session/destroy/${Session}`, { method: 'PUT' });
    const second = await open().acquire();
    expect(first.signal.aborted).toBe(true);
    // Tokens count all writes. A caller that waits out the lock delay creates one session, however often it polls.
    expect(second.token - first.token).toBeLessThan(10);
    await second.release();
    const third = await open().tryAcquire();
    expect(third).toBeDefined();
    await third?.release();
  });

  test('a folder key is not read as a log entry', async () => {
    const { logs } = consul({ endpoints: endpoints(server.port), prefix: 'folders' }).backend;
    await logs.append('x', 0n, Uint8Array.of(1));
    await fetch(`${endpoints(server.port)[0]}/v1/kv/folders/log/x/`, { method: 'PUT' });
    expect(await logs.read('x', 0n, 9)).toEqual([Uint8Array.of(1)]);
  });

  test.each(['orders', 'ü %2F?#', '..'])('sagas named %s are listed without reading all records', async (name) => {
    const shared = consul({ endpoints: endpoints(), prefix: `listed${name.length}` });
    const list = vi.spyOn(shared.backend.records, 'list');
    const mail = { name: 'mail', attemptsMax: 1, run: () => Promise.reject(new Error('down')) };
    await shared.sagas(name, [{ name: 'pay', run() {} }, mail]).run('a//b', {});
    list.mockClear();
    const stuck = [{ name, id: 'a//b', state: 'stuck' }];
    expect([await shared.openSagas(), await shared.openSagas(name)]).toMatchObject([stuck, stuck]);
    expect(list).not.toHaveBeenCalledWith('saga/');
    await shared.close();
  });

  test('a key that the ACL token may not read is not reported as absent', async () => {
    const acl = { enabled: true, default_policy: 'allow', tokens: { master: 'master' } };
    const guarded = await ConsulServer.start(path!, { primary_datacenter: 'dc1', acl });
    onTestFinished(() => guarded.stop());
    const make = async (what: string, body: object): Promise<Record<string, string>> => {
      const request = { method: 'PUT', headers: { 'x-consul-token': 'master' }, body: JSON.stringify(body) };
      return (await fetch(`${endpoints(guarded.port)[0]}/v1/acl/${what}`, request)).json() as Promise<
        Record<string, string>
      >;
    };
    const engineThatMay = async (policy: string) => {
      const Rules = `key_prefix "quorate/" { policy = "${policy}" }`;
      await expect.poll(() => make('policy', { Name: policy, Rules }), { timeout: 20_000 }).toHaveProperty('ID');
      const token = (await make('token', { Policies: [{ Name: policy }] }))['SecretID']!;
      return consul({ endpoints: endpoints(guarded.port), token }).backend;
    };
    const [writer, reader, blind] = [
      await engineThatMay('write'),
      await engineThatMay('read'),
      await engineThatMay('deny'),
    ];
    await writer.records.put('x', Uint8Array.of(1), 0n);
    await writer.logs.append('x', 0n, Uint8Array.of(1));
    expect([await reader.records.list('y'), await reader.logs.read('y', 0n, 9)]).toEqual([[], []]);
    await expect(blind.records.get('x')).rejects.toThrow(/permission denied/i);
    await expect(blind.records.list('x')).rejects.toThrow(/permission denied/i);
    await expect(blind.records.keys!('x')).rejects.toThrow(/permission denied/i);
    await expect(blind.logs.read('x', 0n, 9)).rejects.toThrow(/permission denied/i);
  });

  test('a lock gets the correct fencing token behind a proxy that sends each request twice', async () => {
    await using proxy = createServer(async (request, response) => {
      const body = Buffer.concat(await request.toArray());
      const pass = (): Promise<Response> => fetch(endpoints()[0]! + request.url, { method: 'PUT', body });
      await (await pass()).text();
      const answer = await pass();
      response.writeHead(answer.status).end(await answer.text());
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    await using shared = consul({ endpoints: [`127.0.0.1:${(proxy.address() as AddressInfo).port}`] });
    await using held = await shared.lock('twice').acquire();
    expect(await shared.locks('twice')).toMatchObject([{ token: held.token }]);
  });

  test('a waiter polls again soon during a lock delay, because Consul does not announce its end', async () => {
    const { leases } = consul({ endpoints: endpoints() }).backend;
    const request = { name: 'delayed', attempt: '1'.repeat(24), ttlMs: 30_000, waits: true };
    await leases.acquire(request);
    const key = await fetch(`${endpoints()[0]}/v1/kv/quorate/lock/delayed`);
    const [{ Session }] = (await key.json()) as [{ Session: string }];
    await fetch(`${endpoints()[0]}/v1/session/destroy/${Session}`, { method: 'PUT' });
    expect(await leases.acquire({ ...request, attempt: '2'.repeat(24) })).toEqual({ kind: 'busy', retryAfterMs: 500 });
  });

  test('a key written by another program is not a lock, and a lock that it overwrites is lost', async () => {
    const shared = consul({ endpoints: endpoints() });
    const write = async (): Promise<unknown> =>
      fetch(`${endpoints()[0]}/v1/kv/quorate/lock/theirs`, { method: 'PUT', body: 'x' }).then((answer) =>
        answer.json(),
      );
    await write();
    const held = await shared.lock('theirs').acquire();
    await write();
    const written = shared.backend.records.put('x', new Uint8Array(1), 0n, held);
    await expect(written).rejects.toMatchObject({ code: 'lease-lost' });
    await held.release();
  });
});
