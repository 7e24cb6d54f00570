/** Browser test of the dashboard's view of replicated stores, with one node and one application process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { type RunningNode, startNode } from 'quorate';
import { expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { path } from './browser.fixture.ts';

/** Generous, because it only guards against hangs and the machine may be busy. */
const SLOW = { timeout: 300_000 };

test.skipIf(path === undefined)('the dashboard shows processes and partition owners', SLOW, async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-live-data-'));
  const [port, dataPort, other, httpPort] = await freePorts(4);
  const host = '127.0.0.1';
  const node = (await startNode({
    ...{ name: 'n1', dataDir, host, port: port!, dataPort: dataPort!, httpPort: httpPort! },
    initialCluster: { n1: `${host}:${port}` },
    logLevel: 'error',
  })) as RunningNode;
  const seeds = [`${host}:${dataPort}`];
  const application = await startNode({ core: false, host, port: other!, seeds, logLevel: 'error' });
  const browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
  try {
    await application.store('orders', { replicas: 1 }).set('1', 'tea');
    const viewport = { width: 360, height: 740 };
    const page = await browser.newPage({ viewport });
    page.setDefaultTimeout(100_000);
    await page.goto(`http://${host}:${httpPort}/`);
    await page.getByRole('link', { name: 'Replicated stores' }).click();
    for (const address of [`${host}:${dataPort}`, `${host}:${other}`])
      await page.locator(`[data-process="${address}"]`).getByText(/^\d+$/).waitFor();
    await page.locator(`[data-process="${host}:${other}"]`).getByText('none').waitFor();
    await page.getByText('Stores with 1 replica of each key, in 128 partitions:').waitFor();
    await page.getByRole('row', { name: `${host}:${other} 128` }).waitFor();
    await page.getByText('No key has conflicting values.').waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.getByRole('button', { name: 'Copy link' }).click();
    await page.getByText('Copied').waitFor();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe(`http://${host}:${httpPort}/lab/live.html#data`);
    await application.stop();
    await page.locator(`[data-process="${host}:${other}"]`).getByText('left').waitFor();
  } finally {
    await browser.close();
    await application.stop();
    await node.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
});
