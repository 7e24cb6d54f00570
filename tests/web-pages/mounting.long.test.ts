/** The dashboard in a browser: mounted in Hono, and behind HAProxy, which removes a prefix from the path. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { type Browser, chromium, type Page } from 'playwright-core';
import { startNode } from 'quorate';
import { dashboard } from 'quorate/dashboard';
import { type Coordinator, openBackend } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { foldersOnPath, OwnServer, program } from '../servers/own-server.fixture.ts';
import { path } from './browser.fixture.ts';
import { QUIET } from './features/suite.fixture.ts';

const haproxy = program('haproxy', [...foldersOnPath(), '/usr/sbin']);
const PREFIX = '/ops/shop';

class ReverseProxy extends OwnServer {
  static async start(upstreamPort: number): Promise<ReverseProxy> {
    const proxy = new ReverseProxy(await OwnServer.place(haproxy!));
    onTestFinished(() => proxy.stop());
    const configuration = `defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen site
  bind ${proxy.host}:${proxy.port}
  http-request deny deny_status 404 unless { path_beg ${PREFIX}/ }
  http-request replace-path ${PREFIX}(/.*) \\1
  server application 127.0.0.1:${upstreamPort}
`;
    writeFileSync(proxy.pathOf('haproxy.cfg'), configuration);
    proxy.launch(haproxy!, ['-db', '-f', 'haproxy.cfg'], { stdio: 'ignore' });
    await expect.poll(async () => (await fetch(proxy.origin)).status, { timeout: 30_000 }).toBe(404);
    return proxy;
  }

  get origin(): string {
    return `http://${this.host}:${this.port}`;
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }
}

/** Returns the port of an application that has the dashboard under `/admin/jobs`. */
async function serveInHono(shared: Coordinator): Promise<number> {
  const app = new Hono().use('/admin/jobs/*', dashboard(shared, { authorize: () => true }));
  const server = createServer(getRequestListener(app.fetch, { overrideGlobalObjects: false }));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

describe.skipIf(path === undefined)('the dashboard under a prefix', () => {
  let browser: Browser;
  beforeAll(async () => {
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
  });
  afterAll(() => browser?.close());

  /** Searches for a job and cancels it. The test fails if any request of the page does. */
  async function cancelJob(shared: Coordinator, url: string): Promise<Page> {
    await shared.queue('emails').add('hello', { id: 'welcome-7' });
    const page = await browser.newPage();
    const failures: string[] = [];
    onTestFinished(async () => {
      await page.close();
      expect(failures).toEqual([]);
    });
    page.on('pageerror', (error) => failures.push(String(error)));
    page.on('response', (response) => response.status() >= 400 && failures.push(response.url()));
    await page.goto(url);
    await page.getByRole('searchbox', { name: 'Find an id, key or tag' }).fill('welcome-7');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'welcome-7' }).click();
    await page.getByRole('button', { name: 'Cancel job' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel job' }).click();
    await page.getByRole('status').getByText('Cancelled 1 job').waitFor();
    expect(await shared.queue('emails').get('welcome-7')).toMatchObject({ state: 'cancelled' });
    return page;
  }

  test('works in Hono, where Enter repeats a search', async () => {
    await using shared = memory(QUIET);
    const page = await cancelJob(shared, `http://127.0.0.1:${await serveInHono(shared)}/admin/jobs`);
    const box = page.getByRole('searchbox', { name: 'Find an id, key or tag' });
    await box.fill('late');
    await box.press('Enter');
    await page.getByText('No match in what was searched').waitFor();
    await shared.queue('emails').add('hello', { id: 'late' });
    await box.press('Enter');
    // The page repeats a search by itself only after 30 seconds.
    await page.getByRole('link', { name: 'late', exact: true }).waitFor({ timeout: 15_000 });
  });

  test.skipIf(haproxy === undefined)('works in Hono behind a proxy', async () => {
    await using shared = memory(QUIET);
    const proxy = await ReverseProxy.start(await serveInHono(shared));
    await cancelJob(shared, `${proxy.origin}${PREFIX}/admin/jobs`);
  });

  test.skipIf(haproxy === undefined)('works on a node behind a proxy', async () => {
    const [port, httpPort] = (await freePorts(2)) as [number, number];
    const proxy = await ReverseProxy.start(httpPort);
    const [dataDir, initialCluster] = [proxy.pathOf('n1'), { n1: `127.0.0.1:${port}` }];
    await using _ = await startNode({ name: 'n1', dataDir, port, httpPort, initialCluster, logLevel: 'error' });
    await using shared = await openBackend(`quorate://127.0.0.1:${port}`, QUIET);
    const token = readFileSync(join(dataDir, 'dashboard.token'), 'utf8').trim();
    const page = await cancelJob(shared as Coordinator, `${proxy.origin}${PREFIX}/?token=${token}`);
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    await page.getByRole('link', { name: 'quorate/' }).waitFor();
    await page.close();
  });
});
