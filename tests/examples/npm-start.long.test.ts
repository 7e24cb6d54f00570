import { exec, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts, isFree } from '../free-ports.ts';
import { program } from '../servers/own-server.fixture.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const WAIT = { timeout: 120_000, interval: 200 };
/** The arguments of Node.js in the start script. */
const START: string[] = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  .scripts.start.split(' ')
  .slice(1);

const [CHROMIUM, ETCDCTL, REDIS_CLI] = ['chromium', 'etcdctl', 'redis-cli'].map((name) => program(name));
const lacksPrograms = [CHROMIUM, ETCDCTL, REDIS_CLI].includes(undefined);
const run = async (command: string): Promise<string> => (await promisify(exec)(command)).stdout.trim();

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
    kill: (name: string) => process.kill(Number(new RegExp(`${name}=(\\d+)`).exec(output)![1]), 'SIGKILL'),
    untilUp: () => expect.poll(() => output, WAIT).toContain('Press Ctrl-C to stop'),
    arePortsFree: async () => (await Promise.all(ports.map(isFree))).every(Boolean),
  };
}

describe('npm start', () => {
  test('completes an order across a killed instance and a killed node, and stops on Ctrl-C', async () => {
    const { child, exited, base, output, kill, untilUp, arePortsFree } = await start();
    await untilUp();
    expect(output().match(/dashboard.*/gi)).toEqual([
      expect.stringContaining(`Dashboard    http://127.0.0.1:${base}/?token=`),
    ]);
    expect(output().match(/curl /g)).toHaveLength(1);

    const { id } = JSON.parse(await run(/curl .*/.exec(output())![0]));
    for (const name of ['app1', 'n1']) kill(name);
    await expect.poll(output, WAIT).toContain('app1 was killed by SIGKILL; restarting');
    const get = async (path: string) => (await fetch(`http://127.0.0.1:${base + 1}${path}`)).json();
    await expect.poll(() => get(`/orders/${id}`), WAIT).toMatchObject({ state: 'completed' });
    // The other orders are those of the simulated customers.
    await expect.poll(async () => (await get('/sales')).orders, WAIT).toBeGreaterThan(1);

    child.kill('SIGINT');
    expect(await exited).toEqual([0, null]);
    expect(await arePortsFree()).toBe(true);
  });

  test.skipIf(lacksPrograms)(
    'a visitor follows an order in the dashboard, and kills an instance and the leader',
    async () => {
      const { base, output, kill, untilUp } = await start();
      // Chromium's sandbox does not work as root. The browser opens only our own pages.
      const browser = await chromium.launch({ executablePath: CHROMIUM!, args: ['--no-sandbox'] });
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      page.setDefaultTimeout(WAIT.timeout);
      const errors: Error[] = [];
      page.on('pageerror', (error) => errors.push(error));
      const link = (name: string) => page.getByRole('link', { name, exact: true });
      await untilUp();
      await page.goto(/Dashboard +(\S+)/.exec(output())![1]!);
      await link('Members').click();
      const leader = (await page.locator('[data-role="leader"]').getAttribute('data-member'))!;
      await link('Overview').click();
      await page.getByText('Nothing needs attention.').waitFor();

      const { id } = JSON.parse(await run(/curl .*/.exec(output())![0]));
      await page.getByRole('searchbox').fill(id);
      await page.keyboard.press('Enter');
      await page
        .getByRole('row', { name: / Run orders / })
        .getByRole('link', { name: id, exact: true })
        .click();
      const timeline = page.getByRole('region', { name: 'Timeline' });
      await timeline.getByRole('row', { name: /payment receive/ }).waitFor();
      for (const name of ['app1', leader]) kill(name);
      await expect.poll(output, WAIT).toContain(`${leader} was killed by SIGKILL; restarting`);
      await page.locator('.heading').getByText('Completed').waitFor();
      await timeline.getByRole('row', { name: /ship step Done/ }).waitFor();
      await link('Members').click();
      await page.getByText('Reachable members: 3 of 3. The cluster accepts writes.').waitFor();

      expect(await run(`${ETCDCTL} --endpoints 127.0.0.1:${base + 12} --command-timeout 60s put greeting hello`)).toBe(
        'OK',
      );
      expect(await run(`${REDIS_CLI} -p ${base + 13} SET colour green`)).toBe('OK');
      await expect.poll(() => run(`${REDIS_CLI} -p ${base + 23} GET colour`), WAIT).toBe('green');
      // The keys open on a member, whose own dashboard has the order too.
      await link('Keys').click();
      await page.getByRole('link', { name: /^greeting/ }).click();
      await page.getByText('hello', { exact: true }).waitFor();
      await link('Workflows').click();
      await page.getByRole('region', { name: 'All workflows' }).getByRole('link').waitFor();
      expect(errors).toEqual([]);
    },
  );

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
