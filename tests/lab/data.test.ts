/** Processes that share data, in the page of the lab, in a real browser. */
import { gzipSync } from 'node:zlib';
import axe from 'axe-core';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OpenLab, path } from './browser.fixture.ts';

/** gzip, of all that is loaded before anything is clicked. */
const FIRST_LOAD_BYTES_MAX = 300_000;

const process = (page: Page, name: string, is = ''): Locator =>
  page.getByRole('button', { name: new RegExp(`^${name}: ${is}`) });

async function act(page: Page, name: string, what: string | RegExp): Promise<void> {
  await process(page, name).click();
  await page.getByRole('menuitem', { name: what }).click();
}

const dragTo = (page: Page, atMs: number): Promise<void> =>
  page.getByRole('slider', { name: 'Instant' }).fill(`${atMs}`);

/** Once it stands, and is computed. */
const digestOf = (page: Page): Promise<string | null> =>
  page.locator('[data-digest]:not([data-digest="…"])').textContent();

/** Only against pages that hang: how long they take depends on what else the machine does. */
const PATIENT = { timeout: 300_000 };

describe.skipIf(path === undefined)('shared data in the lab, in a browser', PATIENT, () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test('two sides of a cut choose different colours, and both are there when it is over', async () => {
    const page = await lab.open('data.html#seed=1&nodes=3&copies=0&do=&at=2000');
    await act(page, 'n1', 'Cut off');
    await act(page, 'n1', 'Choose blue');
    await act(page, 'n2', 'Choose red');
    await dragTo(page, 5000);
    await process(page, 'n1', 'cut off, has blue$').waitFor();
    await process(page, 'n3', '.*has red$').waitFor();
    await act(page, 'n1', 'Connect again');
    await dragTo(page, 8000);
    for (const name of ['n1', 'n2', 'n3']) await process(page, name, 'there, has (red or blue|blue or red)$').waitFor();
    await page.getByText(/^n1 gets what it lacked: red$/).waitFor();
    await page.close();
  });

  test('whoever opens the link sees the same, by keyboard and on a phone as well', async () => {
    const viewport = { width: 360, height: 740 };
    const options = { viewport, reducedMotion: 'reduce', colorScheme: 'dark' } as const;
    const page = await lab.open('data.html#seed=1&nodes=3&copies=3&do=add.n1.tea@2000&at=3000', options);
    await process(page, 'n2', 'there, has tea$').focus();
    await page.keyboard.press('Enter');
    await page.getByRole('menuitem', { name: 'Put' }).and(page.locator(':focus')).waitFor();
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

  test('a run in which nothing is done opens without motion too, and a link stops time at its instant', async () => {
    const page = await lab.open('data.html#seed=7&nodes=2&do=', { reducedMotion: 'reduce' });
    await page.locator('.run').getByText('7', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Play' }).click();
    await page.goto(`${lab.url}data.html#seed=7&nodes=2&do=&at=500`);
    await digestOf(page);
    expect(await page.getByRole('slider', { name: 'Instant' }).inputValue()).toBe('500');
    await page.close();
  });

  test.each(['light', 'dark'] as const)(
    'no rule for accessible pages is broken that a program can check: %s',
    async (colorScheme) => {
      const hash = '#seed=1&nodes=5&copies=3&do=cut.n1@2000,cut.n2@2000,paint.n1.red@2500,paint.n4.blue@2500&at=5000';
      const page = await lab.open(`data.html${hash}`, { colorScheme, reducedMotion: 'reduce' });
      await process(page, 'n1', 'cut off').click();
      await page.evaluate(`${axe.source};0`);
      const found = (await page.evaluate('axe.run()')) as axe.AxeResults;
      expect(found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([]);
      await page.close();
    },
  );

  test('the first page is there soon: what only this one needs is not loaded with it', async () => {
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

  test('nothing that the page does is refused by its own content security policy', () => {
    expect(lab.complaints).toEqual([]);
  });
});
