/** Data without a leader on the page of a running cluster, in a real browser: a node, and an application that shares data with it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { type RunningNode, startNode } from 'quorate';
import { expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { path } from './browser.fixture.ts';

/** Only against pages that hang: how long it takes depends on what else the machine does. */
const PATIENT = { timeout: 300_000 };

test.skipIf(path === undefined)('the page shows who shares data, and who keeps what', PATIENT, async () => {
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
    await page.getByRole('link', { name: 'Shared data' }).and(page.locator('.tabs a')).click();
    for (const address of [`${host}:${dataPort}`, `${host}:${other}`])
      await page.locator(`[data-process="${address}"]`).getByText(/^\d+$/).waitFor();
    await page.locator(`[data-process="${host}:${other}"]`).getByText('nothing').waitFor();
    await page.getByText('Stores with 1 copy of each key, in 128 partitions:').waitFor();
    await page.getByRole('row', { name: `${host}:${other} 128` }).waitFor();
    await page.getByText('No key holds several values.').waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.getByRole('button', { name: 'Copy link' }).click();
    await page.getByText('Copied').waitFor();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe(`http://${host}:${httpPort}/lab/live.html#data`);
    await application.stop();
    await page.locator(`[data-process="${host}:${other}"]`).getByText('has left').waitFor();
  } finally {
    await browser.close();
    await application.stop();
    await node.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
});
