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

/** By its address: what a step says once its lever has been moved, and how the answer to its question begins. */
const EXPECTED: Readonly<Record<string, readonly [said: RegExp, right?: string]>> = {
  1: [/^No false alarm in ten minutes/, 'Many times'],
  timeouts: [/^\d+ false alarms in ten minutes/],
  2: [/^n\d leads .* after n\d was killed/, 'Whoever runs out of patience'],
  3: [/^Three gone\. .* nobody got an answer/, 'They wait, and answer nobody'],
  quorums: [/^With N 7, R 1 and W 1, [1-9][\d.]* % of the reads .* are old/],
  4: [/called saved, and 0 of them are lost/, 'The last few'],
  5: [/^Two leaders: .* and they refuse\.$/, 'No: both believe it'],
  6: [/the answer comes 8\.0 seconds before the question/, 'Ben’s answer'],
  7: [/Of three changes 3 are kept/, 'It is gone'],
  8: [/^All 1000 machines know it/, 'Less than 10'],
  9: [/remainder 9\d % .* on a ring \d %/, 'Three quarters'],
  places: [/the fullest cache has 1\.0\d times its fair share/],
  10: [/^With 5 tries [12]?\d % of the clients get an answer/, 'No, far fewer'],
  retries: [/^[6-9]\d % of the clients get an answer/],
  11: [/checks the number of the lock refuses it/, 'It writes'],
  12: [/lacks \d+ facts? that/, 'A new leader lacks'],
  13: [/With a key for each payment the bank books 1000 payments/, 'About 50'],
  14: [/the page takes 15\.1 s, and 350 ms/, 'About 4 seconds'],
  15: [/enough to find all 500 missing customers/, 'Less than 1 kB'],
  16: [/notices 1000 by the checksum, and 1000 by a sum/, 'No'],
  17: [/100 % of the requests go to a server that is gone\. .* it is 0 %/, 'About half'],
  18: [/Nothing that was written is lost/, 'Nobody answers'],
  19: [/^10,\d{3} GB a month/, 'Over 2,000 GB'],
  20: [/the slow server gets 0\.\d % of the requests/, 'About 60 ms'],
  21: [/^1[5-8](\.\d)? % of all copies have moved/, 'About a sixth'],
  22: [/^All 5 processes have both/, 'Both, until somebody chooses again'],
  23: [/^n\d and n\d kept the tea .* Now 3 of 3 have it/, 'Others keep it'],
  24: [/^n1 lacked 3 things, and had all of them/, 'Yes: it compares'],
};

/** Only against pages that hang: how long twenty experiments take depends on what else the machine does. */
const TEST_MS_MAX = 300_000;

describe.skipIf(path === undefined)('the experiments, in a browser', { timeout: TEST_MS_MAX }, () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test.each(['Experiments', 'Eight things that are not true', 'Data without a leader'])(
    '%s: each asks first, shows the result that is expected, and leads to the next',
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
        const [result, right] = EXPECTED[new URL(page.url()).hash.slice(1)]!;
        expect(await moveLever(page), title).toMatch(result);
        expect(isAsked, title).toBe(right !== undefined);
        if (isAsked) {
          await page.getByText(/^(You were right|Not quite)\.$/).waitFor();
          expect(await page.locator('.answers .right').textContent(), title).toMatch(new RegExp(`^${right}`));
        }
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

  test('a screen reader can tell sliders apart', async () => {
    const page = await lab.open('learn.html#quorums');
    await page.getByRole('slider').first().waitFor();
    for (const name of ['Copies (N)', 'A read asks (R)', 'A write waits for (W)'])
      expect(await page.getByRole('slider', { name, exact: true }).count(), name).toBe(1);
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
