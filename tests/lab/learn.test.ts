import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OpenLab, path } from './browser.fixture.ts';

/** What has been measured is read out. */
const said = async (page: Page): Promise<string> => {
  const text = page.locator('.said [role="status"]:not(:empty)');
  await text.waitFor({ state: 'attached' });
  return (await text.textContent())!;
};

/** Does what is asked about, or moves the slider, and gives what is measured then. */
async function moveLever(page: Page): Promise<string> {
  const asked = page.locator('.lever .asked');
  if ((await asked.count()) > 0) {
    expect(await page.locator('.said').count()).toBe(0);
    await asked.click();
    return said(page);
  }
  const before = await said(page);
  const slider = page.getByRole('slider');
  if ((await slider.count()) > 0) await slider.first().press('End');
  else await page.getByRole('radio').last().check();
  const after = await said(page);
  expect(after).not.toBe(before);
  return after;
}

/** Only against pages that hang: how long twenty experiments take depends on what else the machine does. */
const TEST_MS_MAX = 300_000;

describe.skipIf(path === undefined)('the experiments, in a browser', { timeout: TEST_MS_MAX }, () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test.each(['Experiments', 'Eight things that are not true', 'Data without a leader'])(
    '%s: each asks first, shows what it measures, and leads to the next',
    async (part) => {
      const page = await lab.open('learn.html', { reducedMotion: 'reduce' });
      const links = page.locator('section', { has: page.getByRole('heading', { name: part }) }).getByRole('link');
      const titles = await links.allTextContents();
      expect(titles.length).toBeGreaterThan(3);
      await links.first().click();
      for (const title of titles) {
        const heading = page.getByRole('heading', { level: 2 });
        await expect.poll(async () => title.endsWith((await heading.textContent())!)).toBe(true);
        await page.locator('.work').waitFor();
        const guess = page.locator('.answers button').first();
        const isAsked = (await guess.count()) > 0;
        if (isAsked) await guess.click();
        expect(await moveLever(page), title).toMatch(/\d|kept/);
        if (isAsked) await page.getByText(/^(You were right|Not quite)\.$/).waitFor();
        await page.locator('.ways a').last().click();
      }
      await page.close();
    },
  );

  test('the longest way to the next one fits on a small phone', async () => {
    const viewport = { width: 320, height: 640 };
    const page = await lab.open('learn.html#7', { viewport });
    await page.locator('.ways a').last().waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('the code that ran can be read', async () => {
    const page = await lab.open('learn.html#4');
    await page.locator('.answers button').first().click();
    await moveLever(page);
    const link = page.getByRole('link', { name: 'LogReplica' });
    const opened = page.context().waitForEvent('page');
    await link.click();
    expect(await (await opened).locator('body').textContent()).toContain('export class LogReplica');
    await page.close();
  });

  test('nothing that they do is refused by the content security policy of the page', () => {
    expect(lab.complaints).toEqual([]);
  });
});
