import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import Consul from 'consul';
import { services } from 'quorate/services';
import { describe, expect, onTestFinished, test } from 'vitest';
import { consulProgram } from '../../servers/consul-server.fixture.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { eventually, HOST, httpServer, run, scratchDirectory, startDiscoveryNode } from './node.fixture.ts';

const [cli, dig] = [consulProgram(), program('dig')];

describe.skipIf(cli === undefined)('Consul command line', () => {
  test('registers an instance that mesh.fetch reaches, and manages it', async () => {
    const { node, api } = await startDiscoveryNode();
    const consul = (line: string) => run(cli!, line.split(' '), { CONSUL_HTTP_ADDR: node.addresses.consul });
    const port = await httpServer((request, response) => response.end(request.url));
    await consul(`services register -name=orders -address=${HOST} -port=${port} -tag=v1`);
    const mesh = services(await node.shared());
    expect(await (await mesh.fetch('http://orders/v1/orders/7')).text()).toBe('/v1/orders/7');
    expect(await consul('catalog services -tags')).toMatch(/^orders +v1$/);
    expect(await consul('catalog nodes -service=orders')).toMatch(/one +\w+ +127.0.0.1 +dc1/);
    expect(await consul('members')).toMatch(/one .* alive +server/);
    await consul('maint -enable -service=orders -reason=repair');
    expect(await consul('maint')).toContain('repair');
    expect(await consul('watch -type=service -service=orders -passingonly=true')).toBe('[]');
    await consul('kv put -flags=3 app/colour blue');
    expect(await consul('kv get -recurse app')).toBe('app/colour:blue');
    await consul('services deregister -id=orders');
    expect((await api.send('GET catalog/services')).text).toBe('{}');
    await expect(consul('intention check a b')).rejects.toThrow('is not supported by Quorate');
  });

  test('consul lock excludes a second holder until the first has ended', async () => {
    const { node, api } = await startDiscoveryNode();
    const [log, done] = ['log', 'done'].map((name) => join(scratchDirectory(), name)) as [string, string];
    const env = { CONSUL_HTTP_ADDR: node.addresses.consul, LOG: log, DONE: done, SHELL: '/bin/sh' };
    const lock = (...words: string[]) => run(cli!, ['lock', ...words], env);
    const wait = 'until [ -e "$DONE" ] || [ ! -e "$LOG" ]; do sleep 0.05; done';
    const first = lock('deploy', `echo first >>"$LOG"; ${wait}; echo ended >>"$LOG"`);
    await eventually(() => expect(existsSync(log)).toBe(true));
    const second = lock('deploy', 'echo second >>"$LOG"');
    await expect(lock('-timeout=300ms', 'deploy', 'echo third >>"$LOG"')).rejects.toThrow('timeout during lock');
    expect(readFileSync(log, 'utf8')).toBe('first\n');
    writeFileSync(done, '');
    await Promise.all([first, second]);
    expect(readFileSync(log, 'utf8')).toBe('first\nended\nsecond\n');
    expect((await api.send('GET kv/deploy/.lock')).status).toBe(404);
  });

  test('consul maint takes the instances of a node away from mesh.fetch', async () => {
    const { node, api } = await startDiscoveryNode();
    const consul = (line: string) => run(cli!, line.split(' '), { CONSUL_HTTP_ADDR: node.addresses.consul });
    await api.register({ Name: 'orders', Address: HOST, Port: await httpServer((_, response) => response.end()) });
    const mesh = services(await node.shared(), { pollMs: 50 });
    expect((await mesh.fetch('http://orders/')).status).toBe(200);
    await consul('maint -enable -reason=reboot');
    await eventually(() => expect(mesh.fetch('http://orders/')).rejects.toMatchObject({ reason: 'no-instances' }));
    await consul('maint -disable');
    await eventually(async () => expect((await mesh.fetch('http://orders/')).status).toBe(200));
  });
});

test.skipIf(dig === undefined)('dig finds an instance from mesh.register, until it drains', async () => {
  const { node, dnsPort } = await startDiscoveryNode();
  const ask = (line: string) => run(dig!, [`@${HOST}`, '-p', String(dnsPort), ...line.split(' ')]);
  const mesh = services(await node.shared());
  const registration = await mesh.register('orders', { address: HOST, port: 3000, weight: 5, drainMs: 0 });
  for (const transport of ['+notcp', '+tcp', '+noedns'])
    await eventually(async () =>
      expect(await ask(`${transport} +short orders.service.consul SRV`)).toBe('1 5 3000 7f000001.addr.dc1.consul.'),
    );
  expect(await ask('orders.service.consul SRV')).toMatch(/7f000001.addr.dc1.consul.\s+0\s+IN\s+A\s+127.0.0.1/);
  expect(await ask('+short one.node.consul')).toBe(HOST);
  await registration.deregister();
  await eventually(async () => expect(await ask('orders.service.consul')).toContain('NXDOMAIN'));
});

test("Node's resolver gets all instances of a large service, and tells missing names from missing types", async () => {
  const { api, resolver, dnsPort } = await startDiscoveryNode();
  const ports = Array.from({ length: 40 }, (_, at) => 3000 + at);
  await Promise.all(ports.map((Port) => api.register({ Name: 'web', ID: `w${Port}`, Port })));
  const oversized = connect(dnsPort, HOST).on('error', () => {});
  oversized.write(Buffer.of(0xff, 0xff));
  await new Promise((resolve) => oversized.resume().once('close', resolve));
  expect((await resolver.resolveSrv('web.service.consul')).map(({ port }) => port).sort()).toEqual(ports);
  expect(await resolver.resolve4('web.service.consul')).toEqual([HOST]);
  await expect(resolver.resolve6('web.service.consul')).rejects.toMatchObject({ code: 'ENODATA' });
  await expect(resolver.resolve4('none.service.consul')).rejects.toMatchObject({ code: 'ENOTFOUND' });
});

test('the npm package consul registers, reports, watches and stores keys', async () => {
  const { api } = await startDiscoveryNode();
  const consul = new Consul({ host: HOST, port: api.port });
  const seen: number[] = [];
  const watch = consul.watch({ method: consul.health.service, options: { service: 'db', passing: true } } as never);
  watch.on('change', (entries: unknown[]) => seen.push(entries.length));
  onTestFinished(() => watch.end());
  await eventually(() => expect(seen).toEqual([0]));
  await consul.agent.service.register({ name: 'db', id: 'pg/one:1', tags: ['primary'], check: { ttl: '1h' } } as never);
  await consul.agent.check.pass({ id: 'service:pg/one:1', note: 'up' } as never);
  await eventually(() => expect(seen.at(-1)).toBe(1));
  expect(await consul.agent.check.list()).toMatchObject({ 'service:pg/one:1': { Status: 'passing', Output: 'up' } });
  expect(await consul.catalog.service.list()).toEqual({ db: ['primary'] });
  await consul.agent.service.deregister('pg/one:1');
  await eventually(() => expect(seen.at(-1)).toBe(0));
  expect(await consul.kv.set('a/b', 'c')).toBe(true);
  expect(await consul.kv.get('a/b')).toMatchObject({ Key: 'a/b', Value: 'c' });
  expect(await consul.status.peers()).toEqual([await consul.status.leader()]);
});

test('the port refuses bad requests, frees disconnected waiters, and answers the others at shutdown', async () => {
  const { node, api } = await startDiscoveryNode();
  const statusOf = async (...words: Parameters<typeof api.send>) => (await api.send(...words)).status;
  expect(await statusOf('PUT kv/large', 'x'.repeat(512 * 1024 + 1))).toBe(413);
  expect(await statusOf('PUT kv/a', 'b', { origin: 'https://elsewhere.example' })).toBe(403);
  expect(await statusOf('GET catalog/services?filter=a')).toBe(400);
  expect(await statusOf('PUT event/fire/deploy')).toBe(501);
  const malformed = connect(api.port, HOST);
  malformed.write('not HTTP\r\n\r\n');
  expect(String((await once(malformed, 'data'))[0])).toMatch(/^HTTP\/1.1 400/);
  const waiting = (count: number) =>
    eventually(async () => {
      const metrics = await (await fetch(`http://${node.addresses.http}/metrics`)).text();
      expect(metrics).toContain(`\nquorate_consul_blocking_queries ${count}\n`);
    });
  const blocked = api.send('GET health/service/web?index=100');
  const leaving = connect(api.port, HOST);
  leaving.write(`GET /v1/health/service/web?index=100 HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
  await waiting(2);
  leaving.destroy();
  await waiting(1);
  await node.stop();
  expect(await blocked).toMatchObject({ status: 200, text: '[]' });
});
