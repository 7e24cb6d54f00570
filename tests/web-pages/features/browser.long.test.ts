/** Actions, dialogs and navigation, in a browser in Berlin. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Browser, type BrowserContext, chromium, type Locator, type Page } from 'playwright-core';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { path } from '../browser.fixture.ts';
import { fail, HOUR_MS, range, WAIT } from './scenario.fixture.ts';

const row = (page: Page, text: string): Locator => page.getByRole('row').filter({ hasText: text }).first();
const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const reported = (page: Page, text: string): Promise<void> => page.getByRole('status').getByText(text).waitFor();

/** The second click comes after the page has shown the effect of the first, as it does with a slow hand. */
async function doubleClick(page: Page, target: Locator, report: string): Promise<void> {
  await target.click();
  await reported(page, report);
  await page.locator('main button[aria-disabled="false"]').first().waitFor();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.waitForTimeout(300);
}

describe.skipIf(path === undefined)('the dashboard in a browser', () => {
  let shared: Coordinator;
  let server: Server;
  let browser: Browser;
  let context: BrowserContext;
  const errors: Error[] = [];

  beforeAll(async () => {
    shared = memory({ onWarning: () => {} });
    server = createServer(dashboard(shared, { authorize: ({ url }) => !url.startsWith('/closed') }));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
    const baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    context = await browser.newContext({ baseURL, timezoneId: 'Europe/Berlin', reducedMotion: 'reduce' });
    context.setDefaultTimeout(30_000);
    context.on('weberror', (failure) => errors.push(failure.error()));
  });
  afterEach(async () => {
    await Promise.all(context.pages().map((page) => page.close()));
    expect(errors.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    server?.close();
    await shared?.close({ timeoutMs: 0 });
  });

  async function open(hash: string): Promise<Page> {
    const page = await context.newPage();
    await page.goto(`/#${hash}`);
    await page.locator('main[aria-busy="false"]').waitFor();
    return page;
  }

  async function withDeadLetters(name: string) {
    const queue = shared.queue(name);
    await queue.addMany(['one', 'two', 'three'].map((id) => ({ id, data: id })));
    await queue.work(fail).stopWhenEmpty();
    return queue;
  }

  test('a dialog that was opened before another tab has redriven the jobs deletes none', async () => {
    const queue = await withDeadLetters('stale');
    const page = await open('queues?queue=stale&state=dead');
    await page.getByRole('checkbox', { name: 'Select all on this page' }).check();
    await button(page, 'Delete (3)').click();
    await page.getByText('This deletes 3 jobs.').waitFor();
    const other = await open('queues?queue=stale&state=dead');
    await button(other, 'Redrive all').click();
    await button(other.getByRole('dialog'), 'Redrive all').click();
    await reported(other, 'Redrove 3 jobs');
    await button(page.getByRole('dialog'), 'Delete (3)').click();
    await page.getByRole('dialog').getByText('have changed since the page showed them').waitFor();
    expect(await queue.counts()).toMatchObject({ waiting: 3 });
  });

  test('a double click redrives one job, and rows keep their places until the pointer leaves', async () => {
    const queue = await withDeadLetters('clicks');
    const page = await open('queues?queue=clicks&state=dead');
    const rows = page.locator('[aria-label="Dead letters"] tbody tr');
    await button(rows.first(), 'Redrive').click();
    await doubleClick(page, button(page.getByRole('dialog'), 'Redrive'), 'Redrove 1 job');
    expect(await queue.counts()).toMatchObject({ waiting: 1, dead: 2 });
    await page.mouse.move(0, 0);
    await expect.poll(() => rows.count(), WAIT).toBe(2);
    await rows.first().hover();
    await queue.purge('dead');
    await expect.poll(() => page.locator('tr[inert]').count(), WAIT).toBe(2);
    await page.mouse.move(0, 0);
    await expect.poll(() => rows.count(), WAIT).toBe(0);
  });

  test('a double click on Pause leaves a cron job paused', async () => {
    await shared.cron('report', { everyMs: 24 * HOUR_MS }, () => {});
    const page = await open('cron');
    await doubleClick(page, button(row(page, 'report'), 'Pause'), 'Paused report');
    expect(await shared.cronJobs()).toMatchObject([{ isPaused: true }]);
  });

  test('the dialog of a signal keeps invalid input, and Enter sends a large value', async () => {
    const returns = shared.workflow('returns', (wf) => wf.receive('parcel'));
    await using _ = returns.work();
    await returns.start('7');
    const page = await open('workflows?workflow=returns&run=7');
    await button(page, 'Send signal').click();
    const value = page.getByLabel('Value as JSON');
    expect(await value.inputValue()).toBe('true');
    await page.getByRole('dialog').getByLabel('Name').fill('parcel ');
    await value.fill('{"grams":');
    await value.press('Enter');
    await page.getByRole('dialog').getByText('must be JSON').waitFor();
    expect(await value.inputValue()).toBe('{"grams":');
    await value.fill(JSON.stringify('x'.repeat(20_000)));
    await value.press('Enter');
    await reported(page, 'The run has received parcel.');
    expect(await returns.result('7')).toHaveLength(20_000);
  });

  test('the search box finds a run, and Back closes its dialog', async () => {
    const orders = shared.workflow('orders', async () => {});
    await orders.start('order-7');
    await orders.start('order-8', undefined, { tags: ['tenant:acme'] });
    const page = await open('workflows?workflow=orders&run=order-7');
    await page.getByRole('banner').getByRole('searchbox').fill('tenant:acme');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'order-8' }).click();
    await button(page, 'Terminate').click();
    await page.getByRole('dialog').waitFor();
    await page.evaluate(() => history.go(-2));
    await page.getByRole('heading', { name: 'order-7' }).waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
  });

  test('a seek reads a time in the zone of the browser, and shows its effect first', async () => {
    const stream = shared.stream('events');
    await stream.append(range(40).map((body) => ({ key: 'ann', body })));
    await stream.seek('mail', 21);
    const page = await open('streams?stream=events&group=mail');
    await button(page, 'Seek').click();
    const input = page.getByLabel('(Europe/Berlin)');
    await input.fill('2020-02-31');
    await page.getByText('a position, or a time such as').waitFor();
    await input.fill(new Date(Date.now() - 600_000).toLocaleString('sv', { timeZone: 'Europe/Berlin' }).slice(0, 16));
    await page.getByText('It handles 20 events again.').waitFor();
    await input.press('Enter');
    await reported(page, 'mail continues at position 1');
    expect(await stream.groups()).toMatchObject([{ lag: 40 }]);
  });

  test('Skip in two tabs drops one event', async () => {
    const stream = shared.stream('payments');
    await stream.append(['first', 'second'].map((body) => ({ key: 'ann', body })));
    await using _ = stream.consume('ledger', fail, { attemptsMax: 1 });
    const tabs = [
      await open('streams?stream=payments&group=ledger'),
      await open('streams?stream=payments&group=ledger'),
    ];
    for (const tab of tabs) {
      await button(tab, 'Skip').click();
      await tab.getByRole('dialog').getByText('"first"').waitFor();
    }
    await button(tabs[0]!.getByRole('dialog'), 'Skip').click();
    await expect
      .poll(() => stream.blocked('ledger'), WAIT)
      .toMatchObject([{ state: 'stopped', event: { body: 'second' } }]);
    await button(tabs[1]!.getByRole('dialog'), 'Skip').click();
    await tabs[1]!.getByText('skipped already').waitFor();
    expect(await stream.deadLetters('ledger').status()).toMatchObject({ events: 1 });
  });

  test('a list with a cursor pages backwards, and a long value opens in full', async () => {
    await shared
      .queue('photos')
      .addMany(range(60).map((index) => ({ id: `photo-${index}.`, data: `${'x'.repeat(2000)} end ${index}` })));
    const page = await open('queues?queue=photos');
    for (const [direction, first] of [
      ['Next', 25],
      ['Next', 50],
      ['Previous', 25],
    ] as const) {
      await page.getByRole('link', { name: `${direction} page` }).click();
      await row(page, `photo-${first}.`).waitFor();
    }
    await row(page, 'photo-26.').getByTitle('Show all').click();
    await page.getByRole('dialog').getByText('end 26').waitFor();
  });

  test('a visitor without access reads a sentence', async () => {
    const page = await context.newPage();
    await page.goto('/closed');
    expect(await page.locator('body').textContent()).toBe('You are not authorised to use this dashboard.\n');
  });
});
