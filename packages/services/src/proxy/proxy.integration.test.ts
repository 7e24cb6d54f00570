import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, request, type ServerResponse } from 'node:http';
import { connect, createServer as createTcpServer, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { serve, serveNothing, testMesh } from '../client/servers.fixture.ts';
import type { Mesh } from '../mesh.ts';
import { forwardingServer } from './http-server.ts';
import { listenerSettings, type ProxyOptions } from './proxy-options.ts';

const host = '127.0.0.1';

async function proxyOf(mesh: Mesh, options: Partial<ProxyOptions> = { service: 'orders' }) {
  const { port } = await mesh.proxy({ port: 0, closeTimeoutMs: 1, ...options });
  const open = (bytes: string): Socket => {
    const socket = connect(port, host).on('error', () => {});
    socket.write(bytes);
    return socket;
  };
  return { port, url: `http://${host}:${port}/`, open, raw: (bytes: string) => text(open(bytes)) };
}

const describeRequest: RequestListener = async (incoming, response) => {
  const { method, url, headers } = incoming;
  response.end(JSON.stringify({ method, url, headers, body: await text(incoming) }));
};
const requestIn = (reply: string): unknown => JSON.parse(reply.slice(reply.indexOf('{'), reply.lastIndexOf('}') + 1));

test('hop-by-hop headers are removed, and Connection cannot remove the framing or the host', async () => {
  const mesh = testMesh();
  await serve(mesh, describeRequest);
  const { raw } = await proxyOf(mesh);
  const headers = [
    'Host: shop',
    'Connection: close, X-Hop, Content-Length, Host',
    ...['X-Hop: 1', 'TE: trailers', 'Proxy-Authorization: a', 'X-Forwarded-For: 192.0.2.1', 'X-Kept: 1'],
    'Content-Length: 2',
  ];
  expect(requestIn(await raw(`GET /a?b HTTP/1.1\r\n${headers.join('\r\n')}\r\n\r\nhi`))).toEqual({
    ...{ method: 'GET', url: '/a?b', body: 'hi' },
    headers: {
      ...{ host: 'shop', 'x-kept': '1', via: '1.1 quorate', connection: 'keep-alive', 'content-length': '2' },
      ...{ 'x-forwarded-for': `192.0.2.1, ${host}`, 'x-forwarded-proto': 'http' },
    },
  });
});

test('responses keep repeated headers, and connections to instances are reused', async () => {
  const mesh = testMesh();
  const sockets = new Set<Socket>();
  await serve(mesh, ({ socket, url }, response) => {
    sockets.add(socket);
    response.writeHead(url === '/empty' ? 204 : 201, ['Set-Cookie', 'a=1', 'Set-Cookie', 'b=2']).end('ok');
  });
  const { url } = await proxyOf(mesh);
  for (const [method, path, body] of [
    ['GET', '', 'ok'],
    ['HEAD', '', ''],
    ['POST', 'empty', ''],
    ['GET', '', 'ok'],
  ] as const) {
    const response = await fetch(url + path, { method });
    expect([response.headers.getSetCookie(), await response.text()]).toEqual([['a=1', 'b=2'], body]);
  }
  expect(sockets.size).toBeLessThan(4);
});

test('a request that has reached an instance is never reported as not sent', async () => {
  const mesh = testMesh({ circuitOpenMs: 0 });
  await serveNothing(mesh);
  await serve(mesh, ({ url, socket }, response) =>
    url === '/busy' ? response.writeHead(503).end('busy') : socket.destroy(),
  );
  const { url } = await proxyOf(mesh, { service: 'orders', affinityHeader: 'key' });
  // The keys vary the instance that is tried first.
  for (const key of 'abcdefgh') {
    const put = (path: string) => fetch(url + path, { method: 'PUT', body: 'x', headers: { key } });
    expect(await (await put('busy')).text()).toBe('busy');
    expect((await put('')).headers.get('quorate-error')).toBe('no-response');
  }
});

test('the host names a service, and nothing else is reachable', async () => {
  const mesh = testMesh();
  const port = await serve(mesh, describeRequest);
  const { raw } = await proxyOf(mesh, {});
  const get = (target: string, name: string, more = '') =>
    raw(`GET ${target} HTTP/1.1\r\nHost: ${name}\r\n${more}Connection: close\r\n\r\n`);
  expect(requestIn(await get('/a', 'Orders:80'))).toMatchObject({ url: '/a' });
  expect(requestIn(await get('http://orders?b', 'other'))).toMatchObject({ url: '/?b', headers: { host: 'orders' } });
  expect(await get('/', `${host}:${port}`)).toMatch(/^HTTP\/1.1 503 .*Quorate-Error: no-instances/s);
  expect(await get(`http://${host}:${port}/`, 'orders')).toMatch(/^HTTP\/1.1 503 /);
  expect(await get('/', 'a/b')).toMatch(/^HTTP\/1.1 400 /);
  expect(await get('ftp://orders/', 'orders')).toMatch(/^HTTP\/1.1 400 /);
  expect(await get('/', 'orders', 'Content-Length: 1\r\nTransfer-Encoding: chunked\r\n')).toMatch(/^HTTP\/1.1 400 /);
  expect(await raw(`CONNECT ${host}:${port} HTTP/1.1\r\nHost: orders\r\n\r\n`)).toBe('');
});

test('a service that points at the proxy ends in 508', async () => {
  const mesh = testMesh({ pollMs: 20 });
  const { url, port } = await proxyOf(mesh);
  await mesh.register('orders', { address: host, port, drainMs: 0 });
  await expect.poll(async () => (await fetch(url)).status).toBe(508);
});

test('a large body is streamed both ways, past an instance that refuses connections', async () => {
  const mesh = testMesh();
  await Promise.all([serveNothing(mesh), serve(mesh, (incoming, response) => incoming.pipe(response))]);
  const { url } = await proxyOf(mesh);
  const body = Buffer.alloc(2_000_000, 'abcdefg');
  const echoed = async (): Promise<Buffer> => {
    const outgoing = request(url, { method: 'POST' });
    outgoing.write(body);
    return buffer((await once(outgoing.end(), 'response'))[0]);
  };
  for (const each of await Promise.all([echoed(), echoed()])) expect(each.equals(body)).toBe(true);
});

test.each([
  ['PUT', 1000, [1000, 1000]],
  ['PUT', 100_000, [100_000]],
  ['POST', 1000, [1000]],
])('after a broken connection, a %s of %i bytes has arrived as %j', async (method, size, expected) => {
  const mesh = testMesh();
  const sizes: number[] = [];
  const breaks: RequestListener = async (incoming) => {
    const { socket } = incoming;
    sizes.push((await buffer(incoming)).length);
    socket.destroy();
  };
  await Promise.all([serve(mesh, breaks), serve(mesh, breaks)]);
  const response = await fetch((await proxyOf(mesh)).url, { method, body: 'x'.repeat(size) });
  expect([response.status, response.headers.get('quorate-error'), sizes]).toEqual([502, 'no-response', expected]);
});

test('a silent instance causes 504', async () => {
  const mesh = testMesh();
  await serve(mesh, () => {});
  expect((await fetch((await proxyOf(mesh, { service: 'orders', timeoutMs: 30 })).url)).status).toBe(504);
});

test.each([
  'nonsense\r\n\r\n',
  'HTTP/1.1 099 Low\r\n\r\n',
  'HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n',
])('the invalid response %j causes 502', async (reply) => {
  const mesh = testMesh();
  await serve(
    mesh,
    createTcpServer((socket) => socket.once('data', () => socket.end(reply))),
  );
  expect((await fetch((await proxyOf(mesh)).url)).status).toBe(502);
});

test('an abort on either side reaches the other', async () => {
  const mesh = testMesh();
  const server = createServer((_, response) => response.flushHeaders());
  await serve(mesh, server);
  const { url } = await proxyOf(mesh);
  const streaming = (): Promise<[Response, ServerResponse]> =>
    Promise.all([fetch(url), once(server, 'request').then(([, response]) => response)]);
  const [cancelled, abandoned] = await streaming();
  await Promise.all([once(abandoned, 'close'), cancelled.body!.cancel()]);
  const [truncated, broken] = await streaming();
  broken.destroy();
  await expect(truncated.text()).rejects.toThrow();
});

test('a header selects the same instance each time', async () => {
  const mesh = testMesh();
  for (const name of 'abc') await serve(mesh, (_, response) => response.end(name));
  const { url } = await proxyOf(mesh, { service: 'orders', affinityHeader: 'X-Cart' });
  const ask = async (): Promise<string> => (await fetch(url, { headers: { 'x-cart': '7' } })).text();
  expect(new Set(await Promise.all(Array.from({ length: 8 }, ask))).size).toBe(1);
});

const HANDSHAKE = 'GET /chat HTTP/1.1\r\nHost: orders\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';

test('a WebSocket is tunnelled, with the bytes that follow each handshake', async () => {
  const mesh = testMesh();
  const server = createServer().on('upgrade', (_: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.write(
      'HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: a\r\n\r\nhello ',
    );
    socket.write(head);
    socket.pipe(socket);
  });
  await Promise.all([serveNothing(mesh), serve(mesh, server)]);
  const socket = (await proxyOf(mesh)).open(`${HANDSHAKE}early `);
  await once(socket, 'readable');
  expect(await text(socket.end('late'))).toMatch(
    /^HTTP\/1.1 101 .*Sec-WebSocket-Accept: a.*\r\n\r\nhello early late$/s,
  );
});

test('a refused handshake is relayed, and another upgrade is served as an ordinary request', async () => {
  const mesh = testMesh();
  await serve(mesh, (incoming, response) =>
    incoming.url === '/chat' ? response.writeHead(403).end('no') : describeRequest(incoming, response),
  );
  const { raw } = await proxyOf(mesh);
  expect(await raw(HANDSHAKE)).toMatch(/^HTTP\/1.1 403 .*no/s);
  const offer =
    'POST / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, close\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\nhi';
  expect(requestIn(await raw(offer))).toMatchObject({ method: 'POST', body: 'hi' });
});

test('TCP connections are forwarded with half-close, past an instance that refuses them', async () => {
  const mesh = testMesh();
  const server = createTcpServer({ allowHalfOpen: true }, (socket) => {
    let received = '';
    socket.on('data', (chunk) => (received += chunk)).on('end', () => socket.end(received.toUpperCase()));
  });
  await Promise.all([serveNothing(mesh), serve(mesh, server)]);
  const { open } = await proxyOf(mesh, { service: 'orders', protocol: 'tcp' });
  for (let count = 0; count < 8; count++) expect(await text(open('ping').end())).toBe('PING');
});

test('close() lets a request finish', async () => {
  const mesh = testMesh();
  const server = createServer();
  await serve(mesh, server);
  const proxy = await mesh.proxy({ port: 0, service: 'orders', closeTimeoutMs: 60_000 });
  const responded = fetch(`http://${host}:${proxy.port}/`);
  const [, response] = await once(server, 'request');
  const closed = proxy.close();
  response.end('done');
  expect(await (await responded).text()).toBe('done');
  await closed;
});

test('headers beyond headersMaxBytes are refused in both directions, and do not count against the instance', async () => {
  const mesh = testMesh();
  await serve(mesh, (_, response) => response.setHeader('large', 'x'.repeat(3000)).end());
  const { url } = await proxyOf(mesh, { service: 'orders', headersMaxBytes: 2000 });
  const replies = [await fetch(url, { headers: { large: 'x'.repeat(3000) } }), await fetch(url)];
  expect(replies.map(({ status, headers }) => [status, headers.get('quorate-error')])).toEqual([
    [431, 'headers-too-large'],
    [502, 'headers-too-large'],
  ]);
  expect(mesh.metrics()).toContain('outcome="no-response"} 0\n');
});

test('a stalled upload causes 408, unless the client is waiting for the instance', async () => {
  const mesh = testMesh();
  await serve(
    mesh,
    createTcpServer((socket) => socket.resume()),
  );
  const { raw } = await proxyOf(mesh, { service: 'orders', timeoutMs: 50 });
  const head = 'PUT / HTTP/1.1\r\nHost: orders\r\nContent-Length: 9\r\n';
  expect(await raw(`${head}\r\npart`)).toMatch(/^HTTP\/1.1 408 .*Quorate-Error: request-timeout/s);
  expect(mesh.metrics()).toContain('outcome="no-response"} 0\n');
  expect(await raw(`${head}Expect: 100-continue\r\n\r\n`)).toMatch(/^HTTP\/1.1 504 /);
});

test('the duration of an upload has no limit, but that of its headers has', () => {
  const server = forwardingServer({ ...listenerSettings({ port: 0 }), connections: undefined! }, async () => {});
  expect(server).toMatchObject({ requestTimeout: 0, headersTimeout: 60_000 });
});

test('pipelined requests get their informational and final responses in order', async () => {
  const mesh = testMesh();
  const server = createServer();
  await serve(mesh, server);
  const responses = new Map<string, ServerResponse>();
  server.on('request', ({ url }: IncomingMessage, response: ServerResponse) => {
    responses.set(url!, response);
    if (responses.size < 2) return;
    responses.get('/second')!.writeProcessing();
    responses.get('/second')!.end('second', () => setTimeout(() => responses.get('/first')!.end('first'), 20));
  });
  const { raw } = await proxyOf(mesh);
  expect(
    await raw('GET /first HTTP/1.1\r\nHost: a\r\n\r\nGET /second HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n'),
  ).toMatch(/^HTTP\/1.1 200 .*firstHTTP\/1.1 102 .*HTTP\/1.1 200 .*second$/s);
});

test('a reset does not pass for the end of a response without a length', async () => {
  const mesh = testMesh();
  const server = createTcpServer((socket) => socket.once('data', () => socket.write('HTTP/1.1 200 OK\r\n\r\npart')));
  await serve(mesh, server);
  const [[socket], response] = await Promise.all([once(server, 'connection'), fetch((await proxyOf(mesh)).url)]);
  socket.resetAndDestroy();
  await expect(response.text()).rejects.toThrow();
});

test('a signal stops a registration, a proxy and a mesh', async () => {
  const [parts, whole] = [new AbortController(), new AbortController()];
  const mesh = testMesh({ signal: whole.signal });
  await mesh.register('orders', { address: host, port: 1, drainMs: 0, signal: parts.signal });
  const { url } = await proxyOf(mesh, { service: 'other', signal: parts.signal });
  parts.abort();
  await expect.poll(() => mesh.list(), { timeout: 30_000 }).toEqual([]);
  await expect(fetch(url)).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } });
  whole.abort();
  await expect(mesh.watch('orders')).rejects.toMatchObject({ code: 'closed' });
});
