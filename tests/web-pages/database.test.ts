/** The dashboard's features in a browser, mounted in Express. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import axe from 'axe-core';
import express from 'express';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { defineActor, startActors } from 'quorate/actors';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { services } from 'quorate/services';
import { cellControl, memoryCellStore } from 'quorate/services/cells';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { sampleShop } from '../../tools/lab/sample-shop.js';
import { path } from './browser.fixture.ts';

const row = (page: Page, text: string): Locator => page.getByRole('row').filter({ hasText: text }).first();
const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const reported = (page: Page, text: string): Promise<void> => page.getByRole('status').getByText(text).waitFor();

describe.skipIf(path === undefined)('a mounted dashboard, in a browser', { timeout: 300_000 }, () => {
  let shared: Coordinator;
  let server: Server;
  let browser: Browser;
  let page: Page;
  /** Script errors and violations of the content security policy. */
  const complaints: string[] = [];

  beforeAll(async () => {
    shared = await sampleShop();
    const app = express();
    app.use('/admin/jobs', dashboard(shared, { authorize: () => true }));
    app.use('/support', dashboard(shared, { authorize: () => 'read-only', title: 'Support' }));
    server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
    page = await browser.newPage({ reducedMotion: 'reduce' });
    page.setDefaultTimeout(30_000);
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error' && !message.text().startsWith('Failed to load')) complaints.push(message.text());
    });
  });
  afterAll(async () => {
    await browser?.close();
    server?.close();
    await shared?.close({ timeoutMs: 0 });
  });

  async function open(hash: string, mount = '/admin/jobs'): Promise<void> {
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}${mount}#${hash}`);
    await page.evaluate(() => new Promise(requestAnimationFrame));
    await page.locator('main[aria-busy="false"]').waitFor();
  }

  test.each([
    ['light', 1200, ['', 'queues?queue=emails&state=dead', 'sagas?saga=orders&id=order-9', 'outboxes?outbox=webhooks']],
    ['dark', 320, ['', 'queues', 'queues?queue=emails&state=dead', 'cron']],
  ] as const)('is accessible and fits the window: %s, %i pixels wide', async (colorScheme, width, hashes) => {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    onTestFinished(() => page.setViewportSize({ width: 1200, height: 800 }));
    for (const hash of hashes) {
      await open(hash);
      await page.evaluate(`globalThis.axe ?? (() => {${axe.source}})();0`);
      const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults;
      expect(
        violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
        hash,
      ).toEqual([]);
      expect(await page.evaluate(() => document.documentElement.scrollWidth), hash).toBeLessThanOrEqual(width);
    }
  });

  test('shows a queue’s counts and charts, and finds a dead letter', async () => {
    const { dead } = await shared.queue('emails').counts();
    await open('');
    await page.getByRole('link', { name: `Dead letters ${dead + 2}` }).click();
    await page.getByRole('heading', { name: 'Problems: Dead letters' }).waitFor();
    await page
      .getByRole('link', { name: `${dead} dead letters`, exact: true })
      .first()
      .click();
    await page.getByRole('img', { name: /^Throughput.* The peak is [1-9]\d\d\./ }).waitFor();
    await page.getByRole('img', { name: /^Wait time.* The peak is [\d.]+ s\./ }).waitFor();
    await page.getByRole('link', { name: `Dead ${dead}` }).click();
    await page.getByRole('heading', { name: 'Dead letters' }).waitFor();
    await page.getByRole('main').getByRole('searchbox').fill('etimedout');
    await page.keyboard.press('Enter');
    await page.getByText(`Searched ${dead} jobs.`).waitFor();
    const found = page.getByRole('region', { name: /^Dead letters that match/ }).getByRole('row');
    expect(await found.filter({ hasText: '550 mailbox' }).count()).toBe(0);
    await found.filter({ hasText: 'ETIMEDOUT' }).first().getByRole('link').click();
    await page.getByRole('region', { name: 'Payload' }).getByText('@example.com').waitFor();
  });

  test('pages through jobs, closes a dialog with Escape, and sorts queues', async () => {
    await open('queues?queue=thumbnails');
    await page.getByRole('link', { name: 'Next page' }).click();
    await button(row(page, 'photo-25.jpg'), 'Cancel job').click();
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await open('queues');
    await page.getByRole('combobox', { name: 'Order' }).selectOption('dead');
    await page.waitForURL(/sort=dead/);
    await open('locks');
    await row(page, 'invoices').waitFor();
  });

  test.each([1280, 390])('shows every column, and most of an error, at %i pixels with long ids', async (width) => {
    const error = 'the payment provider has answered 503 Service Unavailable for the merchant account eu-west';
    const workflow = shared.workflow(`settlements-${width}`, async (_wf, _input: string) => {
      throw Object.assign(new Error(error), { retryable: false });
    });
    await workflow.start(`order-${'7f3a9c1e-'.repeat(7)}`, 'x'.repeat(200), { key: `tenant-${'acme'.repeat(9)}` });
    await workflow.work().stopWhenEmpty();
    await page.setViewportSize({ width, height: 800 });
    onTestFinished(() => page.setViewportSize({ width: 1200, height: 800 }));
    await open(`workflows?workflow=${workflow.name}&state=failed`);
    const list = page.getByRole('region', { name: 'Failed runs' });
    const hiddenPixels = (part: Locator) =>
      part.evaluate((box) => Math.max(box.scrollWidth - box.clientWidth, box.scrollHeight - box.clientHeight));
    expect([await hiddenPixels(list), await hiddenPixels(list.getByText(error))]).toEqual([0, 0]);
    expect((await page.locator('main h3').allTextContents()).slice(0, 2)).toEqual([
      'Errors, most frequent first',
      'Failed runs',
    ]);
  });

  test('shows service instances, cells and pinned tenants', async () => {
    const mesh = services(shared);
    await mesh.register('orders', { address: '10.0.0.7', port: 3000, zone: 'eu-1a', tags: ['v2'], drainMs: 0 });
    await mesh.register('orders', { address: '10.0.1.4', port: 3000, zone: 'eu-1b', drainMs: 0 });
    const control = cellControl(shared, {
      stores: { blue: memoryCellStore(), green: memoryCellStore() },
      hooks: { copy() {}, verify: () => true, delete() {} },
    });
    await control.init({ blue: { addresses: ['10.0.2.1:8080'] }, green: { service: 'orders' } });
    for (const cell of ['blue', 'green']) await control.move('acme', cell);
    await open('services');
    await page.getByRole('link', { name: 'orders' }).click();
    expect(await row(page, '10.0.0.7:3000').textContent()).toMatch(/Passing.*eu-1a.*v2/);
    await open('cells');
    expect(await row(page, 'blue').textContent()).toMatch(/10\.0\.2\.1:8080.*50%/);
    expect(await row(page, 'acme').textContent()).toBe('acmegreen');
  });

  test('shows the shards of actors, and the hot ones', async () => {
    await open('actors');
    await page.getByText('No actors yet').waitFor();
    const cart = defineActor('cart', { state: () => ({ items: 0 }), calls: { add: (self) => ++self.state.items } });
    const actors = await startActors(shared, { cart }, { shards: 4, ttlMs: 3000 });
    onTestFinished(() => actors.close());
    const hot = page.getByRole('region', { name: 'Hot actors' }).getByRole('row', { name: /^cart ann / });
    while ((await hot.count()) === 0) await Promise.all([actors.cart('ann').add(), page.waitForTimeout(100)]);
    await page
      .getByRole('region', { name: 'Shards' })
      .getByRole('row', { name: /^3 127\.0\.0\.1:\d+ / })
      .waitFor();
  });

  test('renders names, keys and payloads as text', async () => {
    const markup = '<img src=x onerror=alert(1)>&a=#?';
    await shared.queue(markup).add(markup, { key: markup });
    await open('queues');
    await page.getByRole('link', { name: markup }).click();
    await page.getByRole('heading', { name: markup }).waitFor();
    await row(page, markup).getByRole('link').first().click();
    expect(await page.locator('pre').textContent()).toBe(`"${markup}"`);
    expect(await page.locator('img').count()).toBe(0);
  });

  test('keeps the last data during an outage, and says when the outcome of an action is unknown', async () => {
    await open('queues');
    const spies = (['names', 'setPaused'] as const).map((method) =>
      vi.spyOn(shared.backend.queues!, method).mockRejectedValue(new Error('connection reset')),
    );
    await button(row(page, 'exports'), 'Resume').click();
    await reported(page, 'may have taken effect');
    await page.getByRole('alert').getByText('out of date').waitFor();
    expect(await row(page, 'exports').count()).toBe(1);
    for (const spy of spies) spy.mockRestore();
    await page.getByRole('alert').waitFor({ state: 'detached' });
  });

  test('offers no actions to a read-only user', async () => {
    await open('queues?queue=emails', '/support/');
    expect(await page.getByRole('banner').textContent()).toBe('SupportmemoryRead-only');
    expect(await page.locator('main button:not(.excerpt)').allTextContents()).toEqual(['Search', 'Apply']);
  });

  test('causes no script errors or content security policy violations', () => {
    expect(complaints).toEqual([]);
  });
});
