import { exec, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts, isFree } from '../free-ports.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const WAIT = { timeout: 120_000, interval: 200 };
/** The arguments of Node.js in the start script. The build before them has already run. */
const START: string[] = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  .scripts.start.split('&& node ')[1]
  .split(' ');

async function start(flags: (directory: string) => string[] = () => []) {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-start-'));
  const ports = await freePorts(38);
  const base = ports[0]!;
  const args = [...START, '--data', directory, '--base-port', String(base), ...flags(directory)];
  const child = spawn(process.execPath, args, { cwd: ROOT });
  const exited = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await exited;
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  return {
    child,
    exited,
    base,
    output: () => output,
    untilUp: () => expect.poll(() => output, WAIT).toContain('Press Ctrl-C to stop'),
    arePortsFree: async () => (await Promise.all(ports.map(isFree))).every(Boolean),
  };
}

describe('npm start', () => {
  test('completes an order across a killed instance and a killed node, and stops on Ctrl-C', async () => {
    const { child, exited, base, output, untilUp, arePortsFree } = await start();
    await untilUp();
    const dashboards = [...output().matchAll(/ashboard +(http:\S+)/g)].map(([, url]) => url!);
    expect(dashboards).toEqual([`http://127.0.0.1:${base}/`, `http://127.0.0.1:${base + 11}/`]);
    const asBrowser = { headers: { accept: 'text/html' } };
    for (const url of dashboards) expect(await (await fetch(url, asBrowser)).text()).toMatch(/<html/);

    const { id } = JSON.parse((await promisify(exec)(/curl .*/.exec(output())![0])).stdout);
    for (const name of ['app1', 'n1']) process.kill(Number(new RegExp(`${name}=(\\d+)`).exec(output())![1]), 'SIGKILL');
    await expect.poll(output, WAIT).toContain('app1 was killed by SIGKILL; restarting');
    const get = async (path: string) => (await fetch(`http://127.0.0.1:${base + 1}${path}`)).json();
    await expect.poll(() => get(`/orders/${id}`), WAIT).toMatchObject({ state: 'completed' });
    // The other orders are those of the simulated customers.
    await expect.poll(async () => (await get('/sales')).orders, WAIT).toBeGreaterThan(1);

    child.kill('SIGINT');
    expect(await exited).toEqual([0, null]);
    expect(await arePortsFree()).toBe(true);
  });

  test('works with TLS, and leaves no process behind when it is killed', async () => {
    const { child, untilUp, arePortsFree } = await start(() => ['--tls', '--nodes', '1']);
    await untilUp();
    child.kill('SIGKILL');
    await expect.poll(arePortsFree, WAIT).toBe(true);
  });

  test('stops everything and shows the error if the application cannot start', async () => {
    const { exited, output, arePortsFree } = await start((directory) => {
      writeFileSync(join(directory, 'broken.mjs'), 'throw new Error("no licence key");');
      return ['--nodes', '1', '--app', join(directory, 'broken.mjs')];
    });
    expect(await exited).toEqual([2, null]);
    expect(output()).toMatch(/no licence key.*app\d failed to start/s);
    expect(await arePortsFree()).toBe(true);
  });

  test('refuses an application that does not exist', async () => {
    const { exited, output } = await start(() => ['--app', 'missing.js']);
    expect(await exited).toEqual([2, null]);
    expect(output()).toContain('--app: missing.js is not a file');
  });
});
