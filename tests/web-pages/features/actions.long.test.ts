/** Actions under concurrent change, and invalid input, in a browser in Berlin. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Browser, type BrowserContext, chromium, type Locator, type Page } from 'playwright-core';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { path } from '../browser.fixture.ts';
import { AMOUNT } from './actions.fixture.ts';
import { fail, HOUR_MS, range, WAIT } from './scenario.fixture.ts';

const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const reported = (page: Page, text: string): Promise<void> => page.getByRole('status').getByText(text).waitFor();
const dialogSays = (page: Page, text: string): Promise<void> => page.getByRole('dialog').getByText(text).waitFor();
const confirm = (page: Page, name: string): Promise<void> => button(page.getByRole('dialog'), name).click();

/** Returns the explanation that an invalid input refers to. */
async function errorOf(input: Locator): Promise<string | null> {
  await input.and(input.page().locator('[aria-invalid="true"]')).waitFor();
  return input
    .page()
    .locator(`[id="${await input.getAttribute('aria-describedby')}"]`)
    .textContent();
}

describe.skipIf(path === undefined)('actions in a browser', () => {
  let shared: Coordinator;
  let server: Server;
  let browser: Browser;
  let context: BrowserContext;
  const errors: Error[] = [];

  beforeAll(async () => {
    shared = memory({ onWarning: () => {} });
    // Like the command, /command refuses a wrong token. Like a node, /node only makes it read-only.
    const page = dashboard(shared, {
      authorize({ url, headers }) {
        const isKnown = headers['x-quorate-token'] === 'current';
        if (url.startsWith('/node')) return isKnown || 'read-only';
        return isKnown || !/^\/command.*api=/.test(url);
      },
    });
    server = createServer(page);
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

  async function open(hash: string, url = '/'): Promise<Page> {
    const page = await context.newPage();
    await page.goto(`${url}#${hash}`);
    await page.locator('main[aria-busy="false"]').waitFor();
    return page;
  }

  test('Cancel all leaves the jobs that become due while its dialog is open', async () => {
    const queue = shared.queue('mail');
    const waiting = await queue.addMany(range(19).map((data) => ({ data })));
    const delayed = await queue.addMany(range(3).map((data) => ({ data, delayMs: HOUR_MS })));
    const page = await open('queues?queue=mail');
    await button(page, 'Cancel all').click();
    await dialogSays(page, 'This cancels 19 jobs.');
    for (const id of delayed) await queue.runNow(id);
    for (const id of waiting.slice(0, 3)) await queue.cancel(id);
    await confirm(page, 'Cancel all');
    await reported(page, 'Cancelled 16 jobs.');
    expect((await queue.list('waiting')).jobs.map(({ id }) => id)).toEqual(delayed);
  });

  test('Redrive all shows the plans, and Delete all leaves a run that fails while its dialog is open', async () => {
    const orders = shared.workflow('orders', async (wf) => {
      if (wf.id === 'older') await wf.receive('go');
      await wf.step('pay', fail);
    });
    await using _ = orders.work();
    for (const id of ['older', 'a', 'b', 'c']) await orders.start(id);
    await expect.poll(() => orders.counts(), WAIT).toMatchObject({ failed: 3 });
    const page = await open('workflows?workflow=orders&state=failed');
    await button(page, 'Redrive all').click();
    await dialogSays(page, 'step "pay"');
    await confirm(page, 'Go back');
    await button(page, 'Delete all').click();
    await dialogSays(page, 'This deletes 3 runs.');
    await orders.delete('a');
    await orders.signal('older', 'go');
    await expect.poll(() => orders.counts(), WAIT).toMatchObject({ failed: 3 });
    await confirm(page, 'Delete all');
    await reported(page, 'Deleted 2 runs.');
    expect((await orders.find()).runs).toMatchObject([{ id: 'older' }]);
  });

  test('a signal from a second tab is refused, and one that its schema rejects is explained', async () => {
    const payments = shared.workflow(
      'payments',
      async (wf) => [await wf.receive('approve'), await wf.receive('approve')],
      {
        signals: { approve: AMOUNT },
      },
    );
    await using _ = payments.work();
    await payments.start('7');
    await expect.poll(() => payments.counts(), WAIT).toMatchObject({ waiting: 1 });
    const [first, second] = [
      await open('workflows?workflow=payments&run=7'),
      await open('workflows?workflow=payments&run=7'),
    ];
    for (const tab of [first, second]) await button(tab, 'Send signal').click();
    const value = first.getByLabel('Value as JSON');
    await value.fill('"yes"');
    await value.press('Enter');
    expect(await errorOf(value)).toContain('must be a number');
    await value.fill('{"amount":1}');
    await value.press('Enter');
    await reported(first, 'The run has received approve.');
    await confirm(second, 'Send signal');
    await dialogSays(second, 'has been answered already');
    expect(await button(second.getByRole('dialog'), 'Send signal').getAttribute('aria-disabled')).toBe('true');
    expect(await payments.get('7')).toMatchObject({ state: 'waiting' });
    await confirm(second, 'Close');
    await button(second, 'Send signal').click();
    await dialogSays(second, 'approve #2');
    await second.getByLabel('Value as JSON').fill('{"amount":2}');
    await confirm(second, 'Send signal');
    expect(await payments.result('7')).toEqual([{ amount: 1 }, { amount: 2 }]);
  });

  test('an event is skipped while it is being retried', async () => {
    const stream = shared.stream('events');
    await stream.append(['bad', 'good'].map((body) => ({ key: 'ann', body })));
    const handle = ({ body }: { readonly body: unknown }) => body === 'good' || Promise.reject(new Error('HTTP 503'));
    await using _ = stream.consume('ledger', handle, { retryDelayMs: () => 300, attemptsMax: 1000 });
    const page = await open('streams?stream=events&group=ledger');
    await button(page, 'Skip').click();
    await confirm(page, 'Skip');
    await reported(page, 'Skipped the event at position 1.');
    await expect.poll(() => stream.groups(), WAIT).toMatchObject([{ lag: 0 }]);
    expect(await stream.deadLetters('ledger').status()).toMatchObject({ events: 1 });
  });

  test('dead letters that fail again come back unchecked, and can be selected again', async () => {
    const queue = shared.queue('again');
    await queue.addMany(range(10).map((data) => ({ data })));
    await using _ = queue.work(fail);
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ dead: 10 });
    const page = await open('queues?queue=again&state=dead');
    const all = page.getByRole('checkbox', { name: 'Select all on this page' });
    await all.check();
    await button(page, 'Redrive (10)').click();
    await dialogSays(page, 'This redrives 10 jobs.');
    await confirm(page, 'Redrive (10)');
    await reported(page, 'Redrove 10 jobs.');
    await expect.poll(() => page.getByRole('checkbox', { checked: false }).count(), WAIT).toBe(11);
    await all.check();
    await button(page, 'Delete (10)').click();
    await dialogSays(page, 'This deletes 10 jobs.');
    await confirm(page, 'Delete (10)');
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ dead: 0 });
  });

  test('a selection stays while newer dead letters push its rows off the page', async () => {
    const queue = shared.queue('busy');
    const addDeadLetters = async (prefix: string): Promise<void> => {
      await queue.addMany(range(25).map((data) => ({ data, id: `${prefix}-${data}` })));
      await queue.work(fail).stopWhenEmpty();
    };
    await addDeadLetters('old');
    const page = await open('queues?queue=busy&state=dead');
    await page.getByRole('checkbox', { name: 'Select all on this page' }).check();
    await page.mouse.move(0, 0);
    await addDeadLetters('new');
    await page.getByText('The list has changed.').waitFor();
    expect(await page.locator('tr[inert]').count()).toBe(0);
    await button(page, 'Delete (25)').click();
    await confirm(page, 'Delete (25)');
    await reported(page, 'Deleted 25 jobs.');
    expect((await queue.list('dead')).jobs.filter(({ id }) => id.startsWith('old'))).toEqual([]);
  });

  test('a dialog cannot be left while its action is in flight', async () => {
    await shared.queue('slow').add(1);
    const page = await open('queues?queue=slow');
    const sent = Promise.withResolvers<void>();
    await page.route(/api=action/, (route) => sent.promise.then(() => route.continue()));
    await button(page, 'Pause').click();
    await confirm(page, 'Pause');
    await dialogSays(page, 'Working…');
    for (const _ of range(2)) await page.keyboard.press('Escape');
    expect([await page.getByRole('dialog').count(), await button(page, 'Go back').count()]).toEqual([1, 0]);
    sent.resolve();
    await reported(page, 'Paused slow.');
  });

  test('a search continues until it has a match, and only then says that nothing matches', async () => {
    const queue = shared.queue('haystack');
    for (const _ of range(2)) await queue.addMany(range(10_000).map((data) => ({ data })));
    await queue.add('needle');
    const page = await open('queues?queue=haystack&state=waiting&search=needle');
    await page.getByRole('cell', { name: '"needle"' }).waitFor();
    await (await open('queues?queue=haystack&state=waiting&search=thimble')).getByText('Nothing matches').waitFor();
  });

  test('a token after the fragment is taken, and leaves the address bar', async () => {
    const page = await open('cron', '/node');
    await page.evaluate(() => localStorage.clear());
    await page.goto('/node#queues?sort=dead?token=current');
    await expect.poll(() => new URL(page.url()).hash, WAIT).toBe('#queues?sort=dead');
    expect(await page.evaluate(() => localStorage.getItem('quorate-token'))).toBe('current');
  });

  test('a job that a search has found in another state cannot be selected', async () => {
    const queue = shared.queue('mixed');
    await queue.add('about parcel', { id: 'letter' });
    await queue.work(fail).stopWhenEmpty();
    await queue.add('later', { id: 'parcel', delayMs: HOUR_MS });
    const page = await open('queues?queue=mixed&state=dead&search=parcel');
    await page.getByRole('checkbox', { name: 'Select all on this page' }).check();
    await button(page, 'Redrive (1)').click();
    await confirm(page, 'Redrive (1)');
    await reported(page, 'Redrove 1 job.');
    expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 1 });
  });

  test('a time is accepted as it is typed, and other text is explained beside its field', async () => {
    await shared.workflow('imports', async () => {}).start('recent');
    const page = await open('workflows?workflow=imports');
    const since = page.getByLabel('Started from');
    for (const [typed, applied] of [
      ['yesterday 16:40', /^\d{4}-\d\d-\d\d 16:40:00 \+0[12]:00$/],
      ['2027-01-08 9:00', /^2027-01-08 09:00:00 \+01:00$/],
      ['1h', /^\d{4}-.* \+0[12]:00$/],
    ] as const) {
      await since.fill(typed);
      await since.press('Enter');
      await expect.poll(() => since.inputValue(), WAIT).toMatch(applied);
    }
    await page.getByRole('link', { name: 'recent' }).waitFor();
    await since.fill('teatime');
    await since.press('Enter');
    expect([await errorOf(since), await since.inputValue()]).toEqual([
      expect.stringContaining('such as 16:40'),
      'teatime',
    ]);
    await since.fill('');
    await since.press('Enter');
    await page.getByRole('link', { name: 'recent' }).waitFor();
  });

  test.each(['/command', '/node'])('a link to %s with an old token does not replace the current one', async (url) => {
    const first = await open('cron', `${url}?token=current`);
    const second = await open('cron', `${url}?token=old`);
    await first.reload();
    for (const tab of [first, second]) {
      await tab.getByRole('heading', { name: 'Cron jobs', exact: true }).waitFor();
      expect([await tab.getByText('Read-only').count(), new URL(tab.url()).search]).toEqual([0, '']);
    }
    await first.evaluate(() => localStorage.setItem('quorate-token', 'expired'));
    await open('cron', `${url}?token=current`);
    expect(await first.evaluate(() => localStorage.getItem('quorate-token'))).toBe('current');
  });
});
