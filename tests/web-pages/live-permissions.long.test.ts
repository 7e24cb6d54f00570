/** What the pages of a node tell users who lack a permission, in a browser. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { type RunningNode, startNode } from 'quorate';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { path } from './browser.fixture.ts';

describe.skipIf(path === undefined)('the dashboard of a node with authentication', () => {
  let dataDir: string;
  let node: RunningNode;
  let browser: Browser;

  beforeAll(async () => {
    dataDir = mkdtempSync(join(tmpdir(), 'quorate-permissions-'));
    const [port, httpPort] = (await freePorts(2)) as [number, number];
    const initialCluster = { n1: `127.0.0.1:${port}` };
    node = await startNode({ name: 'n1', dataDir, port, httpPort, initialCluster, logLevel: 'error' });
    const { cluster } = await node.client();
    await (await node.shared()).lock('invoices', { ttlMs: 3_600_000 }).acquire();
    for (const user of ['root', 'stranger']) {
      await cluster.changeUsers({ action: 'add-user', user, password: 'secret' });
      await cluster.changeUsers({ action: 'add-role', role: user });
      await cluster.changeUsers({ action: 'grant-role', user, role: user });
    }
    await cluster.changeUsers({ action: 'enable' });
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
  });
  afterAll(async () => {
    await browser?.close();
    await node?.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  async function open(username: string, hash: string): Promise<Page> {
    const page = await browser.newPage({ httpCredentials: { username, password: 'secret' } });
    page.setDefaultTimeout(30_000);
    await page.goto(`http://${node.addresses.http}/lab/live.html#${hash}`);
    return page;
  }

  test('a backup shows when it ended, and its failure only to the user who asked for it', async () => {
    const [root, stranger] = [await open('root', 'copy'), await open('stranger', 'copy')];
    await root.getByText('Download a backup').click();
    await root.getByText(/was completed at \d{4}-/).waitFor();
    await stranger.getByText('Download a backup').click();
    await stranger.getByText(/Your backup failed at \d{4}-/).waitFor();
    await root.reload();
    await root.getByText('Download a backup').waitFor();
    expect(await root.getByRole('main').textContent()).not.toContain('failed');
  });

  test('neither the search nor the list of deleted keys shows a key that the user may not read', async () => {
    const page = await open('stranger', 'search?search=quorate');
    await page.getByRole('row', { name: /^Keys Not searched: permission denied/ }).waitFor();
    const response = await page.evaluate(async () => {
      const reply = await fetch('../deleted', { method: 'POST', body: '{}' });
      return [reply.status, await reply.text()];
    });
    expect(response).toEqual([400, expect.stringContaining('permission denied')]);
  });

  test('Leases says why some are hidden', async () => {
    const page = await open('stranger', 'leases');
    await page.getByText(/ hidden\. Your user needs the permission/).waitFor();
    expect(await page.getByRole('row').count()).toBe(0);
  });

  test('Events names the missing permission, and not a lost connection', async () => {
    const page = await open('stranger', 'watch');
    await page.getByText('Your user may not read all keys with this prefix.').waitFor();
    expect(await page.getByRole('main').textContent()).not.toMatch(/Disconnected|No events yet/);
  });
});
