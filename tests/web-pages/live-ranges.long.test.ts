/** Browser test of the dashboard's view of ranges, with three nodes in this process. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { connect, type RunningNode, startNode } from 'quorate';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { path } from './browser.fixture.ts';

/** Generous, because they only guard against hangs and the machine may be busy. */
const TEST_MS_MAX = 300_000;
const WAIT = { timeout: 100_000 };
const NAMES = ['n1', 'n2', 'n3'];
const host = '127.0.0.1';

describe.skipIf(path === undefined)('the dashboard’s view of ranges', { timeout: TEST_MS_MAX }, () => {
  let directory: string;
  let ports: readonly number[];
  let nodes: RunningNode[];
  let browser: Browser;
  let client: Awaited<ReturnType<typeof connect>>;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'quorate-live-ranges-'));
    ports = await freePorts(NAMES.length + 1);
    const initialCluster = Object.fromEntries(NAMES.map((name, i) => [name, `${host}:${ports[i]}`]));
    const started = NAMES.map((name, i) =>
      startNode({
        ...{ name, dataDir: join(directory, name), host, port: ports[i]!, initialCluster, logLevel: 'error' },
        ...(i === 0 ? { httpPort: ports.at(-1)! } : {}),
      }),
    );
    nodes = (await Promise.all(started)) as RunningNode[];
    client = await connect({ endpoints: Object.values(initialCluster), timeoutMs: WAIT.timeout });
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
  }, TEST_MS_MAX);

  afterAll(async () => {
    await browser.close();
    await client.close();
    await Promise.all(nodes.map((node) => node.stop()));
    rmSync(directory, { recursive: true, force: true });
  }, TEST_MS_MAX);

  async function open(options: Parameters<Browser['newPage']>[0] = {}): Promise<Page> {
    const page = await browser.newPage(options);
    page.setDefaultTimeout(WAIT.timeout);
    await page.goto(`http://${host}:${ports.at(-1)}/`);
    await page.getByRole('link', { name: 'Ranges' }).click();
    return page;
  }

  const rowsOf = async (page: Page, rows: string): Promise<string[][]> =>
    Promise.all((await page.locator(rows).all()).map((row) => row.getByRole('cell').allTextContents()));

  test('says that the store has not been used, and does not start it', async () => {
    const page = await open();
    await page.getByText('The transactional key-value store has not been used.').waitFor();
    await page.waitForResponse('**/ranges');
    expect(await client.ranges.status()).toEqual({ ranges: [], nodes: [] });
    expect(NAMES.filter((name) => existsSync(join(directory, name, 'ranges')))).toEqual([]);
    await page.close();
  });

  test('shows each range and each node’s share, and marks the replicas of a stopped node', async () => {
    const viewport = { width: 360, height: 740 };
    const page = await open({ viewport });
    await client.ranges.split(['accounts', '<b>m']);
    await client.kv().atomic().set(['accounts', '0'], 1).set(['accounts', 'y'], 2).set(['accounts', 'z'], 3).commit();
    const [node, size, rate] = [/^n\d$/, /^[1-9]\d* B$/, /^\d+\/s$/].map((text) => expect.stringMatching(text));
    const replicas = NAMES.join(', ');
    await expect
      .poll(() => rowsOf(page, '[data-range]'), WAIT)
      .toEqual([
        ['start', '["accounts", "<b>m"]', node, replicas, size, '1', rate, '0', 'idle'],
        ['["accounts", "<b>m"]', 'end', node, replicas, size, '2', rate, '0', 'idle'],
      ]);
    await expect
      .poll(() => rowsOf(page, '[data-node]'), WAIT)
      .toEqual(NAMES.map(() => ['live', '3', size, expect.stringMatching(/^[0-2] of 2/)]));
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);

    await nodes.pop()!.stop();
    await page.locator('[data-node="n3"]').getByText('unreachable').waitFor();
    await expect.poll(() => page.getByText('n3 (lagging)').count(), WAIT).toBe(2);
    await page.close();
  });

  test('shows the ranges only to a user who may read all keys of the store', async () => {
    const { cluster } = client;
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    for (const user of ['root', 'operator', 'shop']) {
      await cluster.changeUsers({ action: 'add-user', user, password: 'secret' });
      await cluster.changeUsers({ action: 'add-role', role: user });
      await cluster.changeUsers({ action: 'grant-role', user, role: user });
    }
    const all = { key: bytes('kv/'), rangeEnd: bytes('kv0'), access: 'read' } as const;
    await cluster.changeUsers({ action: 'permit', role: 'operator', permission: all });
    await cluster.changeUsers({
      action: 'permit',
      role: 'shop',
      permission: { key: bytes('kv/carts'), access: 'read' },
    });
    await cluster.changeUsers({ action: 'enable' });

    const shop = await open({ httpCredentials: { username: 'shop', password: 'secret' } });
    await shop.getByText('You need permission to read the prefix kv/').waitFor();
    expect(await shop.locator('main').textContent()).not.toContain('accounts');
    const operator = await open({ httpCredentials: { username: 'operator', password: 'secret' } });
    await operator.getByRole('cell', { name: 'accounts' }).first().waitFor();
  });
});
