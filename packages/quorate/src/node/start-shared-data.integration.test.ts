import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { certify } from '@quorate/cli/certificates/directory';
import { afterAll, expect, test, vi } from 'vitest';
import { startNode } from './start.ts';
import type { StartNodeSettings } from './start-node.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-sharing-'));
afterAll(() => rmSync(directory, { recursive: true }));

// These ports are below the ephemeral range and unused by other tests.
const FIRST = 7820;
const PORTS = [FIRST, FIRST + 1];
const settings = (at: number): StartNodeSettings => ({
  name: `n${at}`,
  dataDir: join(directory, `data${at}`),
  port: 0,
  dataPort: PORTS[at]!,
  dataSeeds: PORTS.map((port) => `127.0.0.1:${port}`),
  initialCluster: { [`n${at}`]: '127.0.0.1:1' },
  tls: join(directory, `n${at}`),
  logLevel: 'error',
});

test('a node is not ready until shared data has started', async () => {
  const [httpPort, dataPort, absent] = [FIRST + 2, FIRST + 3, FIRST + 4];
  const { tls: _, ...plain } = settings(0);
  const dataSeeds = [`127.0.0.1:${absent}`, `127.0.0.1:${dataPort}`];
  const more = { dataDir: join(directory, 'ready'), httpPort, dataPort, dataSeeds };
  const starting = startNode({ ...plain, ...more });
  const ready = async (): Promise<unknown> => (await fetch(`http://127.0.0.1:${httpPort}/ready`)).json();
  const first = await vi.waitFor(ready, { timeout: 30_000, interval: 5 });
  await using _node = await starting;
  expect(first).toMatchObject({ ready: false, reasons: expect.arrayContaining([expect.stringContaining('starting')]) });
  await vi.waitFor(async () => expect(await ready()).toMatchObject({ ready: true }), 30_000);
});

test('nodes with TLS use the data key next to their certificates, and fail to start without one', async () => {
  const subjects = PORTS.map((_, at) => ({ name: `n${at}`, hosts: ['127.0.0.1'], isServer: true }));
  await certify(directory, subjects, 1);
  await using a = await startNode(settings(0));
  await using b = await startNode(settings(1));
  await vi.waitFor(() => expect(a.figures()).toMatchObject({ members: 2, connected: 1 }), 5000);
  await a.store('names').set('ann', 'Ann', { copies: 2 });
  expect(await b.store('names').get('ann')).toBe('Ann');
  rmSync(join(directory, 'n0', 'data.key'));
  await expect(startNode({ ...settings(0), dataDir: join(directory, 'other') })).rejects.toThrow(
    /^dataPort needs a key on a node with TLS, .*quorate data-key generates a key/,
  );
});

test('a Redis write needs a second replica once the cluster has a second voter, and an isolated node warns', async () => {
  const [port, httpPort, dataPort, redisPort, joinerPort] = [FIRST + 5, FIRST + 6, FIRST + 7, FIRST + 8, FIRST + 9];
  const common = { etcdPort: false, logLevel: 'error' } as const;
  const initialCluster = { a: `127.0.0.1:${port}` };
  const own = { name: 'a', dataDir: join(directory, 'founder'), port, httpPort, dataPort, redisPort, initialCluster };
  await using _founder = await startNode({ ...common, ...own });
  const set = async (): Promise<string> => {
    const socket = connect(redisPort, '127.0.0.1');
    socket.write('SET a 1\r\n');
    return String((await once(socket, 'data').finally(() => socket.destroy()))[0]);
  };
  const warnings = async (): Promise<unknown> =>
    ((await (await fetch(`http://127.0.0.1:${httpPort}/ready`)).json()) as { warnings: unknown }).warnings;
  await vi.waitFor(async () => expect([await set(), await warnings()]).toEqual(['+OK\r\n', []]), 30_000);
  const joining = { name: 'b', dataDir: join(directory, 'joiner'), port: joinerPort, join: [initialCluster.a] };
  await using _joiner = await startNode({ ...common, ...joining, httpPort: false });
  await vi.waitFor(async () => expect(await set()).toMatch(/^-ERR /), 30_000);
  expect(await warnings()).toEqual([expect.stringContaining('cannot reach any shared data peer')]);
});

test('nodes of different clusters warn when they share data', async () => {
  const dataSeeds = [FIRST + 10, FIRST + 12].map((port) => `127.0.0.1:${port}`);
  const start = (name: string, dataPort: number) =>
    startNode({
      ...{ name, dataDir: join(directory, name), initialCluster: { [name]: '127.0.0.1:1' }, logLevel: 'error' },
      ...{ port: 0, httpPort: dataPort + 1, etcdPort: false, dataPort, dataSeeds },
    });
  await using one = await start('one', FIRST + 10);
  await using two = await start('two', FIRST + 12);
  await Promise.all([one, two].map((node) => node.ready({ members: 2 })));
  for (const port of [FIRST + 11, FIRST + 13])
    expect(await (await fetch(`http://127.0.0.1:${port}/ready`)).json()).toMatchObject({
      warnings: expect.arrayContaining([expect.stringContaining('a node of another cluster')]),
    });
});

test('members share their stores without seeds, and an empty one has the data when it has started', async () => {
  const ports = { a: FIRST + 14, b: FIRST + 15, c: FIRST + 16 };
  const initialCluster = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]));
  const start = (name: keyof typeof ports) =>
    startNode({
      name,
      dataDir: join(directory, name),
      port: ports[name],
      dataPort: 0,
      initialCluster,
      logLevel: 'error',
    });
  await using a = await start('a');
  await a.store('carts', { type: 'set' }).add('ann', 'tea');
  await a.stop();
  await using b = await start('b');
  await b.store('carts', { type: 'set' }).add('ann', 'milk');
  await using restarted = await start('a');
  for (const node of [restarted, b]) {
    await node.ready({ members: 2 });
    expect(await node.store('carts', { type: 'set' }).get('ann')).toEqual(['milk', 'tea']);
  }
  await using c = await start('c');
  expect(await c.store('carts', { type: 'set' }).get('ann')).toEqual(['milk', 'tea']);
});

test('members that have founded the cluster again do not share the stores of a survivor', async () => {
  const ports = { x: FIRST + 17, y: FIRST + 18, z: FIRST + 19 };
  const initialCluster = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]));
  const start = (name: keyof typeof ports, disk: string = name) =>
    startNode({
      name,
      dataDir: join(directory, disk),
      port: ports[name],
      dataPort: 0,
      initialCluster,
      logLevel: 'error',
    });
  {
    await using x = await start('x');
    await using _y = await start('y');
    await x.ready({ members: 2 });
    await x.store('names').set('ann', 'Ann');
  }
  await using y = await start('y', 'new-y');
  await using _z = await start('z');
  await y.ready({ members: 2 });
  await using survivor = await start('x');
  await expect(survivor.ready({ members: 2, timeoutMs: 1500 })).rejects.toMatchObject({ code: 'timed-out' });
  expect(await y.store('names').get('ann')).toBeUndefined();
});
