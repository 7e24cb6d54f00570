import { once } from 'node:events';
import { type Agent, createServer, type IncomingMessage, type RequestListener, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Mesh } from '../mesh.ts';
import { reservedPort, serve, serveNothing, testMesh } from './servers.fixture.ts';

const echo: RequestListener = async (incoming, response) => {
  response.end(`${incoming.method} ${incoming.headers.host}${incoming.url} ${await text(incoming)}`);
};

describe('mesh.fetch', () => {
  test('the URL, the Host header and relative redirects keep the name of the service', async () => {
    const mesh = testMesh();
    await serve(mesh, (incoming, response) =>
      incoming.url === '/old' ? response.writeHead(307, { location: '/new' }).end() : echo(incoming, response),
    );
    const response = await mesh.fetch('http://orders/old', { method: 'POST', body: 'x' });
    expect([response.url, await response.text()]).toEqual(['http://orders/new', 'POST orders/new x']);
    expect((await mesh.fetch(new URL('http://ORDERS.service.consul'))).status).toBe(200);
    await expect(mesh.fetch('http://billing/')).rejects.toMatchObject({ reason: 'no-instances' });
  });

  test.each(['init', 'Request'])('a POST given as %s skips instances that refuse connections', async (form) => {
    const mesh = testMesh();
    await Promise.all([serveNothing(mesh), serveNothing(mesh), serve(mesh, echo)]);
    const [url, init] = ['http://orders/', { method: 'POST', body: 'x' }];
    const post = () => (form === 'init' ? mesh.fetch(url, init) : mesh.fetch(new Request(url, init)));
    const responses = await Promise.all(Array.from({ length: 8 }, post));
    for (const response of responses) expect(await response.text()).toBe('POST orders/ x');
    expect(mesh.metrics()).toMatch(/outcome="not-connected"} [1-9]/);
  });

  test.each([
    [{ method: 'POST' }, 1],
    [{ method: 'POST', idempotent: true }, 2],
    [{ method: 'PUT', body: 'x' }, 2],
    [{ method: 'PUT', body: new Blob(['x']).stream(), duplex: 'half' }, 1],
    [{ idempotent: false }, 1],
  ])('after a broken connection, %j has reached %i instances', async (init, count) => {
    const mesh = testMesh();
    let received = 0;
    const breaks: RequestListener = ({ socket }) => {
      received++;
      socket.destroy();
    };
    await Promise.all([serve(mesh, breaks), serve(mesh, breaks)]);
    await expect(mesh.fetch('http://orders/', init)).rejects.toThrow(TypeError);
    expect(received).toBe(count);
  });

  test('a GET is retried after 503, and the last response is returned', async () => {
    const mesh = testMesh();
    let received = 0;
    const busy: RequestListener = (_, response) => response.writeHead(503).end(String(++received));
    await Promise.all([serve(mesh, busy), serve(mesh, busy)]);
    expect(await (await mesh.fetch('http://orders/')).text()).toBe('2');
  });

  test('a retry that finds only dead instances does not hide the earlier result', async () => {
    const mesh = testMesh({ circuitOpenMs: 0 });
    await serveNothing(mesh);
    await serve(mesh, ({ url, socket }, response) =>
      url === '/busy' ? response.writeHead(503).end('busy') : socket.destroy(),
    );
    // The keys vary the instance that is tried first.
    for (const affinity of 'abcdefgh') {
      expect(await (await mesh.fetch('http://orders/busy', { affinity })).text()).toBe('busy');
      const error = await mesh.fetch('http://orders/', { affinity }).catch((each: unknown) => each);
      expect(error).toMatchObject({ cause: { code: expect.not.stringMatching('ECONNREFUSED') } });
    }
  });

  test('a POST is not repeated when the target of its redirect refuses the connection', async () => {
    const mesh = testMesh();
    const location = `http://127.0.0.1:${(await reservedPort()).port}/`;
    let received = 0;
    const redirects: RequestListener = (_, response) => response.writeHead(303, { location }).end(String(++received));
    await Promise.all([serve(mesh, redirects), serve(mesh, redirects)]);
    await expect(mesh.fetch('http://orders/', { method: 'POST' })).rejects.toThrow(TypeError);
    expect(received).toBe(1);
  });

  test('an abort and an invalid request are not retried, and do not count against an instance', async () => {
    const mesh = testMesh();
    const controller = new AbortController();
    await Promise.all([serve(mesh, () => controller.abort()), serve(mesh, () => controller.abort())]);
    await expect(mesh.fetch('http://orders/', controller)).rejects.toMatchObject({ name: 'AbortError' });
    await expect(mesh.fetch('http://orders/', { body: 'a GET has none' })).rejects.toThrow(TypeError);
    expect(mesh.metrics()).toContain('outcome="cancelled"} 2\n');
  });
});

describe('mesh.agent', () => {
  async function post(agent: Agent, url = 'http://orders/a'): Promise<string> {
    const [response] = await once(request(url, { agent, method: 'POST' }).end('x'), 'response');
    return text(response as IncomingMessage);
  }

  test('it balances each request, reuses connections and skips a dead instance', async () => {
    const mesh = testMesh();
    const [ports, sockets] = [new Set<unknown>(), new Set<unknown>()];
    const listener: RequestListener = (incoming, response) => {
      ports.add(incoming.socket.localPort);
      sockets.add(incoming.socket);
      echo(incoming, response);
    };
    await Promise.all([serveNothing(mesh), serve(mesh, listener), serve(mesh, listener)]);
    const agent = mesh.agent();
    for (let count = 0; count < 30; count++) expect(await post(agent)).toBe('POST orders/a x');
    expect(ports.size).toBe(2);
    expect(sockets.size).toBeLessThan(10);
    await expect(post(agent, 'http://billing/')).rejects.toMatchObject({ reason: 'no-instances' });
    agent.destroy();
  });

  test('a large response and the timeout of a request work on a reused connection', async () => {
    const mesh = testMesh();
    const body = 'x'.repeat(2_000_000);
    await serve(mesh, ({ url }, response) => url === '/silent' || response.end(body));
    const agent = mesh.agent();
    for (const isReused of [false, true, true]) {
      const pending = request('http://orders/', { agent }).end();
      const [response] = await once(pending, 'response');
      expect([(await text(response)).length, pending.reusedSocket]).toEqual([body.length, isReused]);
      await setImmediate();
    }
    const silent = request('http://orders/silent', { agent }).setTimeout(20).end();
    await once(silent, 'timeout');
    await expect(once(silent.destroy(), 'close')).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  test('the timeout of a request fires', async () => {
    const mesh = testMesh();
    await serve(mesh, () => {});
    const pending = request('http://orders/', { agent: mesh.agent(), timeout: 20 }).end();
    await once(pending, 'timeout');
    await expect(once(pending.destroy(), 'close')).rejects.toMatchObject({ code: 'ECONNRESET' });
  });
});

test.each(['0.0.0.0', '::'])('the wildcard address %s cannot be registered', async (address) => {
  await expect(testMesh().register('orders', { address, port: 80 })).rejects.toThrow('clients can connect to');
});

test('a draining server finishes its requests before it is deregistered', async () => {
  const mesh = testMesh();
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const registration = await mesh.register('orders', { server, drainMs: 0, closeTimeoutMs: 60_000 });
  const responded = mesh.fetch('http://orders/');
  const [, response] = await once(server, 'request');
  const deregistered = registration.deregister();
  await expect.poll(() => mesh.list()).toMatchObject([{ instances: [{ status: 'draining' }] }]);
  response.end('done');
  expect(await (await responded).text()).toBe('done');
  await deregistered;
  expect([server.listening, await mesh.list()]).toEqual([false, []]);
});

/** Each client resolves with the status, or with `failed`. */
const CLIENTS: Record<string, (mesh: Mesh) => Promise<(method: string) => Promise<number | 'failed'>>> = {
  'mesh.fetch': async (mesh) => (method) => statusOf(mesh.fetch('http://orders/', { method, body: 'x' })),
  'the proxy': async (mesh) => {
    const { port } = await mesh.proxy({ port: 0, service: 'orders', closeTimeoutMs: 1 });
    return async (method) => {
      const status = await statusOf(fetch(`http://127.0.0.1:${port}/`, { method, body: 'x' }));
      return status === 502 ? 'failed' : status;
    };
  },
  'mesh.agent': async (mesh) => {
    const agent = mesh.agent();
    return (method) =>
      once(request('http://orders/', { agent, method }).end('x'), 'response').then(
        ([response]) => text(response).then(() => response.statusCode),
        () => 'failed',
      );
  },
};

const statusOf = (responding: Promise<Response>): Promise<number | 'failed'> =>
  responding.then(
    (response) => response.text().then(() => response.status),
    () => 'failed',
  );

describe.each(Object.entries(CLIENTS))('%s', (_, clientOf) => {
  test.each(['destroy', 'resetAndDestroy'] as const)(
    'repeats only an idempotent request when the only instance ends a keep-alive connection with %s()',
    async (close) => {
      const mesh = testMesh();
      const [used, received] = [new Set<unknown>(), [] as string[]];
      await serve(mesh, async (incoming, response) => {
        const { socket, method } = incoming;
        const body = await text(incoming);
        if (used.has(socket)) return void socket[close]();
        used.add(socket);
        received.push(`${method} ${body}`);
        response.end('ok');
      });
      const send = await clientOf(mesh);
      const statuses: unknown[] = [];
      for (const method of ['PUT', 'PUT', 'POST']) {
        statuses.push(await send(method));
        // A connection returns to its pool in a later turn.
        await setImmediate();
      }
      expect({ statuses, received }).toEqual({ statuses: [200, 200, 'failed'], received: ['PUT x', 'PUT x'] });
      expect(mesh.metrics()).toMatch(/"no-response"} 0\n.*"connection-closed"} 2\n/s);
    },
  );
});

describe('what the caller causes does not count against an instance:', () => {
  async function* breakingUpload(arrived: Promise<unknown>): AsyncGenerator<Buffer> {
    yield Buffer.from('part');
    await arrived;
    throw Object.assign(new Error('aborted'), { code: 'ECONNRESET' });
  }
  const upload = (body: unknown) => ({ method: 'POST', duplex: 'half', body }) as RequestInit;
  const viaAgent = async (mesh: Mesh, arrived: Promise<unknown>, error?: Error): Promise<unknown> => {
    const pending = request('http://orders/', { agent: mesh.agent() }).end();
    await arrived;
    return once(pending.destroy(error), 'response');
  };

  test.each(
    Object.entries<(mesh: Mesh, arrived: Promise<unknown>) => Promise<unknown>>({
      'destroy()': viaAgent,
      'destroy(error)': (mesh, arrived) => viaAgent(mesh, arrived, new Error('canceled')),
      'a body that breaks off': (mesh, arrived) => mesh.fetch('http://orders/', upload(breakingUpload(arrived))),
      'the same in a Request': (mesh, arrived) =>
        mesh.fetch(new Request('http://orders/', upload(breakingUpload(arrived)))),
    }),
  )('%s', async (_, cancel) => {
    const mesh = testMesh();
    const server = createServer();
    await serve(mesh, server);
    await expect(cancel(mesh, once(server, 'request'))).rejects.toThrow();
    expect(mesh.metrics()).toContain('outcome="cancelled"} 1\n');
  });
});

test.each(['orders', 'ORDERS.service.consul', '127.0.0.1'])(
  'a redirect to %s and its port stays in the mesh',
  async (host) => {
    const mesh = testMesh();
    const port: number = await serve(mesh, (incoming, response) =>
      incoming.url === '/a'
        ? response.writeHead(301, { location: `http://${host}:${port}/a/` }).end()
        : echo(incoming, response),
    );
    expect(await (await mesh.fetch('http://orders/a')).text()).toBe(`GET ${host.toLowerCase()}:${port}/a/ `);
  },
);
