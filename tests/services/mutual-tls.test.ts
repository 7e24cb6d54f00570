import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { get as getSecurely } from 'node:https';
import { connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import type { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { type Mesh, services } from 'quorate/services';
import { cellControl, cellRouter, memoryCellStore } from 'quorate/services/cells';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { certs, HOST, listening, newDirectory, testServices } from './certificates.fixture.ts';

let [directory, cluster] = ['', ''];

beforeAll(async () => {
  [directory, cluster] = [await newDirectory(), await newDirectory()];
  await Promise.all([certs(directory, '--services', 'Web,orders,billing'), certs(cluster, '--clients', 'web,orders')]);
}, 60_000);
afterAll(() => {
  for (const each of [directory, cluster]) rmSync(each, { recursive: true });
});

const FORGED = { 'quorate-caller': 'admin', 'x-tenant': 'acme' };

async function resultAt(port: number): Promise<string> {
  const response = await fetch(`http://${HOST}:${port}/`, { headers: FORGED });
  return `${response.status} ${response.headers.get('quorate-error') ?? (await response.text())}`;
}

async function declareCell(shared: Coordinator): Promise<void> {
  await cellControl(shared, { stores: { a: memoryCellStore() } }).init({ a: { service: 'orders' } });
}

async function throughRouter(shared: Coordinator, name: string, tableFile?: string): Promise<string> {
  const tls = { directory: join(directory, name) };
  await using router = await cellRouter(shared, { tenant: { header: 'x-tenant' }, tls, tableFile });
  return await resultAt((await router.listen({ port: 0, closeTimeoutMs: 1 })).port);
}

/** Each calls `orders` with the certificate of `name`. */
const CLIENTS: Record<string, (mesh: Mesh, shared: Coordinator, name: string) => Promise<string>> = {
  'mesh.fetch': (mesh) =>
    mesh.fetch('http://orders/', { headers: FORGED }).then(
      async (response) => `${response.status} ${response.headers.get('quorate-error') ?? (await response.text())}`,
      (error) => error.cause.name,
    ),
  'mesh.agent': (mesh) =>
    once(get('http://orders/', { agent: mesh.agent(), headers: FORGED }), 'response').then(
      async ([response]) => `${response.statusCode} ${response.headers['quorate-error'] ?? (await text(response))}`,
      (error) => error.name,
    ),
  'the outbound proxy': async (mesh) =>
    resultAt((await mesh.proxy({ port: 0, service: 'orders', closeTimeoutMs: 1 })).port),
  'the cell router': (_, shared, name) => declareCell(shared).then(() => throughRouter(shared, name)),
};

describe.each(Object.entries(CLIENTS))('%s', (_, call) => {
  test('reaches an instance, which learns the name of the caller', async () => {
    const { shared, callers, meshOf, startOrders } = testServices(directory);
    await startOrders();
    expect([await call(meshOf('web'), shared, 'web'), callers]).toEqual(['200 ok', ['web']]);
  });

  test('is refused as a service that is not listed', async () => {
    const { shared, callers, meshOf, startOrders } = testServices(directory);
    await startOrders();
    expect([await call(meshOf('billing'), shared, 'billing'), callers]).toEqual(['403 forbidden', []]);
  });

  test.each(['billing', 'web'])('refuses an instance that has the certificate of %s', async (other) => {
    const { shared, callers, warnings, meshOf, startOrders } = testServices(directory);
    await startOrders(meshOf(other));
    expect(await call(meshOf('web'), shared, 'web')).toMatch(/^(CertificateError|502 not-connected)$/);
    expect(callers).toEqual([]);
    expect(warnings.join()).toContain(`is for ${other}, and not for orders`);
  });
});

test("a caller without a certificate, with the cluster's, or without TLS is refused", async () => {
  const { callers, startOrders } = testServices(directory);
  const port = await startOrders(undefined, { allow: ['*'] });
  const statusWith = async (own?: string): Promise<number> => {
    const identity = own && { cert: readFileSync(join(own, 'tls.crt')), key: readFileSync(join(own, 'tls.key')) };
    const ca = readFileSync(join(directory, 'ca.crt'));
    const [response] = await once(
      getSecurely({ host: HOST, port, servername: 'orders', ca, agent: false, ...identity }),
      'response',
    );
    return response.resume().statusCode;
  };
  expect([await statusWith(), await statusWith(join(cluster, 'web')), await resultAt(port), callers]).toEqual([
    ...[403, 403, '403 forbidden'],
    [],
  ]);
  expect(await statusWith(join(directory, 'billing'))).toBe(200);
});

test('a refusal says what to change', async () => {
  const { shared, respond, meshOf, startOrders } = testServices(directory);
  const ca = readFileSync(join(directory, 'ca.crt'));
  const request = getSecurely({ host: HOST, port: await startOrders(), servername: 'orders', ca, agent: false });
  expect(await text((await once(request, 'response'))[0])).toContain('--service-tls');
  const server = createServer(respond);
  const address = await listening(server);
  await services(shared).register('plain', { server, drainMs: 0 });
  await expect(meshOf('web').fetch('http://plain/')).rejects.toMatchObject({
    cause: { message: `${address} does not use TLS` },
  });
});

test('a closing proxy waits for its requests, and not for connections that were never used', async () => {
  const { meshOf } = testServices(directory);
  const server = createServer();
  const options = { port: 0, to: await listening(server), allow: ['web'], closeTimeoutMs: 3_600_000 };
  const proxy = await meshOf('orders').proxy(options);
  const web = meshOf('web');
  await web.register('orders', { address: HOST, port: proxy.port, drainMs: 0 });
  const pending = web.fetch('http://orders/', { method: 'POST' });
  const [, response] = await once(server, 'request');
  const ca = readFileSync(join(directory, 'ca.crt'));
  const unused = [
    connect(proxy.port, HOST),
    connectSecurely({ host: HOST, port: proxy.port, servername: 'orders', ca }),
  ];
  await Promise.all([once(unused[0]!, 'connect'), once(unused[1]!, 'session')]);
  const closed = proxy.close();
  await Promise.all(unused.map((socket) => once(socket.resume(), 'close')));
  response.end('ok');
  expect(await (await pending).text()).toBe('ok');
  await closed;
}, 30_000);

test('the proxy closes the connection of a caller that gives up during the handshake', async () => {
  const socket = connect(await testServices(directory).startOrders(), HOST);
  // The first bytes of a handshake record. The handshake's own timeout is longer than that of this test.
  socket.end(Buffer.from([0x16, 3, 1]));
  expect(await text(socket)).toBe('');
}, 9000);

test('allowPlaintext admits a caller without TLS, who cannot claim a name', async () => {
  const { callers, startOrders } = testServices(directory);
  expect([await resultAt(await startOrders(undefined, { allowPlaintext: true })), callers]).toEqual([
    '200 ok',
    [undefined],
  ]);
});

test('an instance without TLS gets no request, and a POST moves on to one that has it', async () => {
  const { shared, callers, respond, meshOf, startOrders } = testServices(directory);
  const server = createServer(respond);
  await listening(server);
  await services(shared).register('orders', { server, drainMs: 0 });
  await startOrders();
  const web = meshOf('web');
  for (const affinity of 'abcdefgh') await web.fetch('http://orders/', { method: 'POST', affinity });
  expect(callers).toEqual(Array(8).fill('web'));
});

test("a router that starts from its file still expects the certificate of the cell's service", async () => {
  const { shared, startOrders } = testServices(directory);
  await Promise.all([startOrders(), declareCell(shared)]);
  const tableFile = join(directory, 'cells.json');
  await throughRouter(shared, 'web', tableFile);
  await using empty = memory({ onWarning() {} });
  expect(await throughRouter(empty, 'web', tableFile)).toBe('200 ok');
});

test('TCP connections are forwarded with half-close, for the listed services only', async () => {
  const { meshOf, startOrders } = testServices(directory);
  const to = await listening(createTcpServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)));
  await startOrders(undefined, { to, protocol: 'tcp' });
  const echoFor = async (name: string): Promise<string> => {
    const { port } = await meshOf(name).proxy({ port: 0, service: 'orders', protocol: 'tcp', closeTimeoutMs: 1 });
    return text(connect(port, HOST).end('ping')).catch(() => '');
  };
  expect([await echoFor('web'), await echoFor('billing')]).toEqual(['ping', '']);
});

test('a WebSocket passes both proxies', async () => {
  const { meshOf, startOrders } = testServices(directory);
  const server = createServer().on('upgrade', ({ headers }, socket) => {
    socket.write(`HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n${headers['quorate-caller']} `);
    socket.pipe(socket);
  });
  await startOrders(undefined, { to: await listening(server) });
  const { port } = await meshOf('web').proxy({ port: 0, service: 'orders', closeTimeoutMs: 1 });
  const headers = { connection: 'upgrade', upgrade: 'websocket' };
  const [, socket, head] = await once(get({ host: HOST, port, headers }), 'upgrade');
  expect(head + (await text(socket.end('ping')))).toBe('web ping');
});

test('missing files are reported before an instance is picked', async () => {
  const { meshOf } = testServices(directory);
  await expect(meshOf('nobody').fetch('http://orders/')).rejects.toMatchObject({ code: 'invalid-argument' });
});

test("quorate certs keeps the services' authority apart from the cluster's", async () => {
  expect(readdirSync(join(directory, 'web')).sort()).toEqual(['ca.crt', 'tls.crt', 'tls.key']);
  await Promise.all([
    expect(certs(cluster, '--services', 'web')).rejects.toThrow('holds a cluster CA'),
    expect(certs(directory, '--clients', 'root')).rejects.toThrow('holds a service CA'),
  ]);
}, 60_000);

test('quorate proxy --to needs no registry', async () => {
  const { respond, meshOf } = testServices(directory);
  const flags = ['--listen', `${HOST}:0`, '--to', await listening(createServer(respond)), '--allow', 'billing, web'];
  const child = spawn(process.execPath, [COMMAND, 'proxy', ...flags, '--service-tls', join(directory, 'orders')]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const port = Number(/:(\d+) to/.exec(String(await once(child.stdout, 'data')))![1]);
  const web = meshOf('web');
  await web.register('orders', { address: HOST, port, drainMs: 0 });
  expect(await (await web.fetch('http://orders/')).text()).toBe('ok');
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
}, 60_000);
