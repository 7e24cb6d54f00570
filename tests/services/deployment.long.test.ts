/**
 * Five real instances under POST load, through `mesh.fetch` and through `quorate proxy`, with the registry in
 * PostgreSQL.
 */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { type Mesh, services } from 'quorate/services';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { quorate } from '../chaos/quorate-command.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';

const WAIT = { timeout: 60_000, interval: 100 };
const children: ChildProcess[] = [];
/** The running instances, oldest first. */
const instances: ChildProcess[] = [];
/** The process ids of the instances that received each request. */
const deliveries = new Map<string, number[]>();
let [url, proxyUrl, metricsUrl, requests] = ['', '', '', 0];
let server: PostgresServer;
let proxy: ChildProcess;
let mesh: Mesh;
let close: () => Promise<void>;

async function startInstance(): Promise<void> {
  const child = fork(new URL('./instance.mjs', import.meta.url), [url], {
    execArgv: [],
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
  });
  children.push(child);
  createInterface(child.stdout!).on('line', (id) => deliveries.set(id, [...(deliveries.get(id) ?? []), child.pid!]));
  await once(child, 'message');
  instances.push(child);
}

async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<unknown[]> {
  const closed = once(child, 'close');
  child.kill(signal);
  return closed;
}

interface Load {
  /** The number of responses so far, on the slower of the two paths. */
  readonly served: () => number;
}

/** Sends POSTs on both paths while `work` runs. Returns the requests that failed. */
async function underLoad(work: (load: Load) => Promise<void>): Promise<{ id: string; why: string }[]> {
  const failed: { id: string; why: string }[] = [];
  const init = { method: 'POST', body: 'order' };
  const paths = [
    (id: string) => mesh.fetch(`http://orders/${id}`, init),
    (id: string) => fetch(`${proxyUrl}/${id}`, init),
  ];
  const served = [0, 0];
  let isRunning = true;
  const call = async (path: number): Promise<void> => {
    for (; isRunning; await sleep(20)) {
      const id = `${path}-${++requests}`;
      try {
        const response = await paths[path]!(id);
        const body = await response.text();
        if (response.ok) served[path]!++;
        else failed.push({ id, why: body });
      } catch (error) {
        failed.push({ id, why: String((error as Error).cause ?? error) });
      }
    }
  };
  const callers = [0, 0, 0, 1, 1, 1].map(call);
  const load = { served: () => Math.min(...served) };
  try {
    await more(load);
    await work(load);
    await more(load);
  } finally {
    isRunning = false;
    await Promise.all(callers);
  }
  expect([...deliveries].filter(([, pids]) => pids.length > 1)).toEqual([]);
  return failed;
}

function more({ served }: Load): Promise<void> {
  const before = served();
  return vi.waitFor(() => expect(served()).toBeGreaterThan(before + 20), WAIT);
}

const listed = async (): Promise<number> =>
  (await mesh.list())[0]?.instances.filter(({ status }) => status === 'passing').length ?? 0;

beforeAll(async () => {
  server = await PostgresServer.start(postgresPrograms()!);
  url = `postgres://postgres@127.0.0.1:${server.port}/postgres`;
  const pool = new pg.Pool({ connectionString: url }).on('error', () => {});
  const shared = postgres(pool, { onWarning() {} });
  close = () => shared.close().then(() => pool.end());
  await shared.prepare();
  mesh = services(shared);
  await Promise.all(Array.from({ length: 5 }, startInstance));
  const flags = ['--engine', url, '--service', 'orders', '--listen', '127.0.0.1:0', '--metrics-listen', '127.0.0.1:0'];
  proxy = spawn(process.execPath, [COMMAND, 'proxy', ...flags], { stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(proxy);
  let output = '';
  proxy.stdout!.on('data', (chunk) => (output += chunk));
  await vi.waitFor(() => expect(output).toContain('forwarding'), WAIT);
  [metricsUrl, proxyUrl] = output.match(/http:\S+/g) as [string, string];
}, 120_000);

afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await close?.();
  await server?.stop();
});

test('a rolling deployment has no failed and no duplicated request', async () => {
  const failed = await underLoad(async () => {
    const stopped: Promise<unknown[]>[] = [];
    for (let count = 0; count < 5; count++) {
      await startInstance();
      stopped.push(stop(instances.shift()!, 'SIGTERM'));
    }
    expect(await Promise.all(stopped)).toEqual(Array(5).fill([null, 'SIGTERM']));
  });
  expect(failed).toEqual([]);
}, 180_000);

test('after kill -9, only requests in flight fail', async () => {
  let sentBeforeExit = 0;
  const failed = await underLoad(async () => {
    const [lastPid] = [...deliveries.values()].at(-1)!;
    const [victim] = instances.splice(
      instances.findIndex(({ pid }) => pid === lastPid),
      1,
    );
    await stop(victim!, 'SIGKILL');
    sentBeforeExit = requests;
    await vi.waitFor(async () => expect(await mesh.instances('orders')).toHaveLength(4), WAIT);
  });
  expect(failed.filter(({ id }) => Number(id.split('-')[1]) > sentBeforeExit)).toEqual([]);
}, 180_000);

test('an outage of the registry that outlasts the leases fails no request and empties no list', async () => {
  const sizes: number[] = [];
  using _watch = await mesh.watch('orders', { onChange: (all) => sizes.push(all.length) });
  const failed = await underLoad(async (load) => {
    await server.kill('SIGQUIT');
    await Promise.all([sleep(3000), more(load)]);
    await server.begin();
    await vi.waitFor(async () => expect(await listed()).toBe(4), WAIT);
    // The proxy must have resumed polling.
    await startInstance();
    const metrics = async (): Promise<string> => (await fetch(metricsUrl)).text();
    await vi.waitFor(async () => expect(await metrics()).toContain('status="passing"} 5\n'), WAIT);
  });
  expect(failed).toEqual([]);
  expect(sizes).not.toContain(0);
}, 180_000);

test('quorate services lists the instances, and the proxy stops cleanly', async () => {
  const { status, out } = await quorate(['services', 'orders', '--engine', url]);
  expect([status, out.match(/^orders .* 127\.0\.0\.1:\d+ /gm)?.length]).toEqual([0, 5]);
  expect(await stop(proxy, 'SIGINT')).toEqual([0, null]);
}, 60_000);

test.each([
  [['--tcp'], '--service'],
  [['--listen', '8080'], 'host:port'],
  [['--listen', '0.0.0.0:0'], '--insecure'],
])('quorate proxy %j is refused', async (flags, advice) => {
  const { status, err } = await quorate(['proxy', '--engine', url, ...flags]);
  expect([status, err]).toEqual([2, expect.stringContaining(advice)]);
});
