/** A history of several days and the output of a run, in a browser in Berlin. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { attach, type StatsSample, writeStats } from '@quorate/engines/internal';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { path } from '../browser.fixture.ts';
import { HOUR_MS, range, WAIT } from './scenario.fixture.ts';

const NOW_MS = Math.floor(Date.now() / HOUR_MS) * HOUR_MS;

/** Ten days with 100 jobs an hour. Nothing ran from 100 to 61 hours ago, and the queue fell behind three hours ago. */
const SAMPLES = range(240)
  .map((index) => index + 2)
  .filter((hoursAgo) => hoursAgo > 100 || hoursAgo <= 60)
  .map(
    (hoursAgo): StatsSample => ({
      kind: 'queue',
      name: 'emails',
      at: new Date(NOW_MS - hoursAgo * HOUR_MS),
      added: 100,
      completed: 100,
      backlog: hoursAgo === 3 ? 5000 : 10,
      waitsMs: [hoursAgo === 3 ? 180_000 : 20],
      runsMs: [300],
      errors: hoursAgo === 3 || hoursAgo === 120 ? [{ error: new Error(`SMTP ${400 + hoursAgo}`), retried: 40 }] : [],
    }),
  );

describe.skipIf(path === undefined)('the history in a browser', () => {
  let shared: Coordinator;
  let server: Server;
  let browser: Browser;
  let page: Page;
  /** Script errors and violations of the content security policy. */
  const complaints: string[] = [];

  beforeAll(async () => {
    shared = memory({ onWarning: () => {} });
    await writeStats(attach(shared, 'test'), SAMPLES);
    server = createServer(dashboard(shared, { authorize: () => true }));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
    const baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    page = await browser.newPage({ baseURL, timezoneId: 'Europe/Berlin', viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(30_000);
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
  });
  afterEach(() => expect(complaints.splice(0)).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    server?.close();
    await shared?.close({ timeoutMs: 0 });
  });

  const legend = (title: string): Locator => page.getByRole('figure', { name: title }).getByRole('list');

  /** Selects a period, and waits until its charts are shown. */
  async function select(period: string): Promise<void> {
    await page.getByRole('navigation', { name: 'Period' }).getByRole('link', { name: period }).click();
    await page.getByText(`Last ${period.toLowerCase()}`, { exact: true }).waitFor();
  }

  /** Returns whether the chart has a line or an area at a fraction of its width. */
  const isDrawnAt = (title: string, fraction: number): Promise<boolean> =>
    page.getByRole('figure', { name: title }).evaluate((figure, fraction) => {
      const { offsetLeft, offsetWidth, offsetTop, offsetHeight } = figure.querySelector<HTMLElement>('.u-over')!;
      const canvas = figure.querySelector('canvas')!.getContext('2d')!;
      const { data } = canvas.getImageData(offsetLeft + fraction * offsetWidth, offsetTop, 1, offsetHeight + 2);
      // The grid is light, and the lines are dark.
      return data.some((alpha, index) => index % 4 === 3 && alpha > 50 && data[index - 3]! < 150);
    }, fraction);

  test('each period covers its part of ten days', async () => {
    await page.goto('/#queues?queue=emails');
    await page.getByText('Last hour', { exact: true }).waitFor();
    await page.getByText('No statistics for the last hour.').waitFor();
    await select('Day');
    expect(await legend('Backlog').textContent()).toBe('Peak 5,000');
    expect(await legend('Throughput').textContent()).toContain('Retried 40');
    await page.getByRole('img', { name: /^Wait time.* The peak is (2\.[7-9]|3|3\.[1-3]) min/ }).waitFor();
    await select('Month');
    expect(await legend('Throughput').textContent()).toContain('Completed 20,000');
    const error = page.getByRole('row', { name: /^SMTP \*/ });
    expect(await error.textContent()).toMatch(/800.*5(\.\d)? d ago.*[34](\.\d)? h ago/);
  });

  test('hours that nobody has measured are a gap, and not zero', async () => {
    await page.goto('/#queues?queue=emails');
    await select('Week');
    const [inGap, measured] = [1 - 80 / 168, 1 - 30 / 168];
    await expect.poll(() => isDrawnAt('Backlog', measured), WAIT).toBe(true);
    expect(await isDrawnAt('Backlog', inGap)).toBe(false);
    const area = page.getByRole('figure', { name: 'Backlog' }).locator('.u-over');
    const { width } = (await area.boundingBox())!;
    await area.hover({ position: { x: inGap * width, y: 20 } });
    await expect.poll(() => legend('Backlog').textContent(), WAIT).toBe('Peak not measured');
    expect(await legend('Throughput').textContent()).toContain('Completed 0');
    await area.hover({ position: { x: (164.5 / 168) * width, y: 20 } });
    await expect.poll(() => legend('Backlog').textContent(), WAIT).toBe('Peak 5,000');
    const clock = new Date(NOW_MS - 3 * HOUR_MS).toLocaleTimeString('en-GB', { timeZone: 'Europe/Berlin' }).slice(0, 5);
    await page.getByText(`, ${clock} to `).waitFor();
  });

  test('the output of a run is in view, follows, and stays still while it is read', async () => {
    const finish = Promise.withResolvers<void>();
    const emitter = Promise.withResolvers<(line: string) => void>();
    const workflow = shared.workflow('build', async (wf) => {
      for (const index of range(50)) await wf.step(`prepare ${index}`, () => {});
      await wf.step('compile', async ({ emit }) => {
        for (const index of range(300)) emit(`file ${index}`);
        emitter.resolve(emit);
        await finish.promise;
      });
    });
    await using _ = workflow.work();
    using _finish = { [Symbol.dispose]: finish.resolve };
    await workflow.start('7');
    const emit = await emitter.promise;
    await page.goto('/#workflows?workflow=build&run=7');
    const box = page.getByRole('region', { name: 'Output of compile' }).locator('pre');
    const toEnd = (): Promise<number> => box.evaluate((pre) => pre.scrollHeight - pre.scrollTop - pre.clientHeight);
    emit('linking');
    await box.getByText('linking').waitFor();
    const { y, height } = (await box.boundingBox())!;
    expect(y + height).toBeLessThan(900);
    expect(await toEnd()).toBeLessThan(2);
    await box.hover();
    await page.mouse.wheel(0, -2000);
    await expect.poll(toEnd, WAIT).toBeGreaterThan(1900);
    emit('finished');
    await page.getByRole('button', { name: 'Show new output' }).click();
    await box.getByText('finished').waitFor();
    expect(await toEnd()).toBeLessThan(2);
  });
});
