/** Browser tests of the CRDT simulation. */
import { gzipSync } from 'node:zlib';
import axe from 'axe-core';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OpenLab, path } from './browser.fixture.ts';

/** The gzipped size of everything that the Raft simulation loads before the first click. */
const FIRST_LOAD_BYTES_MAX = 300_000;

const process = (page: Page, name: string, is = ''): Locator =>
  page.getByRole('button', { name: new RegExp(`^${name}: ${is}`) });

async function act(page: Page, name: string, what: string | RegExp): Promise<void> {
  await process(page, name).click();
  await page.getByRole('menuitem', { name: what }).click();
}

const dragTo = (page: Page, atMs: number): Promise<void> =>
  page.getByRole('slider', { name: 'Simulated time' }).fill(`${atMs}`);

/** Waits until playback is paused and the digest has been computed. */
const digestOf = (page: Page): Promise<string | null> =>
  page.locator('[data-digest]:not([data-digest="…"])').textContent();

/** Generous, because it only guards against hangs and the machine may be busy. */
const SLOW = { timeout: 300_000 };

describe.skipIf(path === undefined)('the CRDT simulation, in a browser', SLOW, () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test('colours written on both sides of a partition are both kept after it heals', async () => {
    const page = await lab.open('data.html#seed=1&nodes=3&copies=0&do=&at=2000');
    await act(page, 'n1', 'Disconnect');
    await act(page, 'n1', 'Set the colour to blue');
    await act(page, 'n2', 'Set the colour to red');
    await dragTo(page, 5000);
    await process(page, 'n1', 'isolated, has blue$').waitFor();
    await process(page, 'n3', '.*has red$').waitFor();
    await act(page, 'n1', 'Reconnect');
    await dragTo(page, 8000);
    for (const name of ['n1', 'n2', 'n3'])
      await process(page, name, 'healthy, has (red or blue|blue or red)$').waitFor();
    await page.getByText(/^n1 catches up on red$/).waitFor();
    await page.close();
  });

  test('works by keyboard on a phone, and its link reproduces the run', async () => {
    const viewport = { width: 360, height: 740 };
    const options = { viewport, reducedMotion: 'reduce', colorScheme: 'dark' } as const;
    const page = await lab.open('data.html#seed=1&nodes=3&copies=3&do=add.n1.tea@2000&at=3000', options);
    await process(page, 'n2', 'healthy, has tea$').focus();
    await page.keyboard.press('Enter');
    await page.getByRole('menuitem', { name: 'Add' }).and(page.locator(':focus')).waitFor();
    for (let i = 0; i < 2; i++) await page.keyboard.press('ArrowUp');
    await page.keyboard.press('Enter');
    await process(page, 'n2', 'down').and(page.locator(':focus')).waitFor();
    await page.waitForURL(/do=add\.n1\.tea@2000,kill\.n2@3000&at=3100$/);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    const other = await lab.open(`data.html${new URL(page.url()).hash}`);
    await process(other, 'n2', 'down').waitFor();
    const digest = await digestOf(page);
    expect([digest, await digestOf(other)]).toEqual([expect.stringMatching(/^[0-9a-f]{16}$/), digest]);
    await dragTo(other, 3000);
    expect(await digestOf(other)).not.toBe(digest);
    await Promise.all([page.close(), other.close()]);
  });

  test('a run without actions opens with reduced motion, and a link pauses at its time', async () => {
    const page = await lab.open('data.html#seed=7&nodes=2&do=', { reducedMotion: 'reduce' });
    await page.locator('.run').getByText('7', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Play' }).click();
    await page.goto(`${lab.url}data.html#seed=7&nodes=2&do=&at=500`);
    await digestOf(page);
    expect(await page.getByRole('slider', { name: 'Simulated time' }).inputValue()).toBe('500');
    await page.close();
  });

  test.each(['light', 'dark'] as const)('has no accessibility violations in the %s scheme', async (colorScheme) => {
    const hash = '#seed=1&nodes=5&copies=3&do=cut.n1@2000,cut.n2@2000,paint.n1.red@2500,paint.n4.blue@2500&at=5000';
    const page = await lab.open(`data.html${hash}`, { colorScheme, reducedMotion: 'reduce' });
    await process(page, 'n1', 'isolated').click();
    await page.evaluate(`${axe.source};0`);
    const found = (await page.evaluate('axe.run()')) as axe.AxeResults;
    expect(found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([]);
    await page.close();
  });

  test("the Raft simulation stays within its size budget, and does not load this page's code", async () => {
    const loaded = new Map<string, number>();
    const page = await lab.open('#seed=1&nodes=3&at=1000', {}, async (opened) =>
      opened.on('requestfinished', async (request) => {
        const response = await request.response();
        loaded.set(new URL(request.url()).pathname, gzipSync((await response?.body()) ?? '').length);
      }),
    );
    await page.locator('[data-digest]:not([data-digest="…"])').waitFor();
    expect([...loaded.keys()]).toContain('/worker.js');
    expect([...loaded.keys()].filter((name) => name.includes('data'))).toEqual([]);
    expect([...loaded.values()].reduce((sum, bytes) => sum + bytes, 0)).toBeLessThan(FIRST_LOAD_BYTES_MAX);
    await page.close();
  });

  test('causes no script errors or content security policy violations', () => {
    expect(lab.complaints).toEqual([]);
  });
});
