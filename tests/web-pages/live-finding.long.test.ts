/** Browser tests of what a node's dashboard finds and claims, with five processes. */
import { readFileSync } from 'node:fs';
import { type Browser, chromium, type Page } from 'playwright-core';
import { connect } from 'quorate';
import { quorate } from 'quorate/engines/quorate';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster, type ProcessNode } from '../chaos/process-cluster.ts';
import { path } from './browser.fixture.ts';

describe.skipIf(path === undefined)('the dashboard of a cluster of five', { timeout: 300_000 }, () => {
  let cluster: ProcessCluster;
  let browser: Browser;
  let client: Awaited<ReturnType<typeof connect>>;
  beforeAll(async () => {
    cluster = await ProcessCluster.start(5);
    await cluster.untilLeader(5);
    client = await connect({ endpoints: cluster.nodes.map(({ port }) => `127.0.0.1:${port}`), timeoutMs: 60_000 });
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
  }, 300_000);
  afterAll(async () => {
    await browser?.close();
    await client?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  async function open({ httpPort, dataDir }: ProcessNode, hash: string): Promise<Page> {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(
      `http://127.0.0.1:${httpPort}/?token=${readFileSync(`${dataDir}/dashboard.token`, 'utf8')}#${hash}`,
    );
    return page;
  }

  async function call(name: string, body: object): Promise<void> {
    const url = `http://127.0.0.1:${cluster.nodes[0]!.etcdPort}/v3/${name}`;
    expect((await fetch(url, { method: 'POST', body: JSON.stringify(body) })).status).toBe(200);
  }

  test('the search finds a key, whose link leads to its lease among more than a page of them', async () => {
    const ids = Array.from({ length: 510 }, (_, index) => index + 1);
    for (let start = 0; start < ids.length; start += 30)
      await Promise.all(ids.slice(start, start + 30).map((ID) => call('lease/grant', { ID, TTL: 600 })));
    await call('kv/put', { key: btoa('sessions/a b+c'), value: btoa('here'), lease: 0x1fe });
    await using page = await open(cluster.nodes[0]!, 'search?search=sessions%2Fa');
    await page.getByRole('link', { name: 'sessions/a b+c' }).click();
    await page.getByRole('link', { name: '1fe' }).click();
    await page.getByRole('row', { name: /^1fe .*sessions\/a b\+c/ }).waitFor();
    await page.getByRole('link', { name: 'All leases' }).click();
    await page.getByRole('link', { name: 'Next page' }).click();
    await page.getByRole('row', { name: /^1fe / }).waitFor();
    await page.getByRole('searchbox', { name: 'Find an id, key or tag' }).fill('1fe');
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: /^1fe Lease/ }).waitFor();
  });

  test('a deleted key is found from its folder and by its name, with its history', async () => {
    const key = btoa('flags/beta');
    for (const value of ['first', 'second']) await call('kv/put', { key, value: btoa(value) });
    await call('kv/deleterange', { key });
    for (const [hash, name] of [
      ['keys&under=flags/', 'Find deleted keys'],
      ['keys&open=flags/beta', 'Find its last version'],
    ] as const) {
      await using page = await open(cluster.nodes[0]!, hash);
      await page.getByRole('button', { name }).click();
      await page.getByRole('link', { name: 'flags/beta' }).click();
      await page.getByText('second', { exact: true }).waitFor();
      await page.getByRole('button', { name: 'Show earlier versions' }).click();
      await page.getByText('first', { exact: true }).waitFor();
    }
  });

  test('Members does not claim that writes are accepted while a range has no quorum', async () => {
    await client.kv().set(['a'], 1);
    const replicas = async () => (await client.ranges.status()).ranges.at(-1)!.replicas;
    await expect.poll(replicas, { timeout: 60_000 }).toHaveLength(3);
    const names = (await replicas()).slice(0, 2);
    const killed = cluster.nodes.filter(({ name }) => names.includes(name));
    await using page = await open(cluster.nodes.find((node) => !killed.includes(node))!, 'members');
    const status = page.getByRole('region', { name: 'Cluster status' });
    await status.getByText('The cluster accepts writes.').waitFor();
    for (const node of killed) await cluster.kill(node);
    await status.getByText('Some requests fail.').waitFor();
    expect(await status.textContent()).toMatch(
      /start the members that are down.*Reachable members: 3 of 5\.(?! The cluster accepts)/,
    );
    await using shared = quorate(client);
    const problem = { feature: 'cluster', name: 'kv', kind: 'unavailable', severity: 'error' };
    await expect.poll(() => shared.admin.problems(), { timeout: 60_000 }).toMatchObject([problem]);
    await using overview = await open(cluster.nodes.find((node) => !killed.includes(node))!, 'overview');
    await overview.getByRole('row', { name: /^kv .*start the members that are down/ }).waitFor();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page
      .locator(`[data-member="${names[0]}"]`)
      .getByRole('button', { name: /^Remove/ })
      .click();
    await page.getByText(`4 voting members remain, but ${names[1]} is unreachable, so no other may fail.`).waitFor();
  });
});
