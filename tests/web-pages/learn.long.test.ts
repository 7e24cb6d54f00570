import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OpenLab, path } from './browser.fixture.ts';

/** Waits for the result's sentence in the live region, and returns it. */
const said = async (page: Page): Promise<string> => {
  const text = page.locator('.said [role="status"]:not(:empty)');
  await text.waitFor({ state: 'attached' });
  return (await text.textContent())!;
};

/** Runs the option from the question, or moves the first control to its end. Returns the new result. */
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

/** By experiment id: the result after its control has been moved, and the start of the correct answer. */
const EXPECTED: Readonly<Record<string, readonly [said: RegExp, right?: string]>> = {
  1: [/^No false alarm in ten minutes/, 'Many times'],
  timeouts: [/^\d+ false alarms in ten minutes/],
  2: [/^n\d is elected .* after n\d was killed/, 'The first node whose election timeout expires'],
  3: [/^Three down\. .* no request succeeded/, 'They serve neither reads nor writes'],
  quorums: [/^With N 7, R 1 and W 1, [1-9][\d.]* % of the reads .* are stale/],
  4: [/acknowledged, and 0 of them are lost/, 'The last few'],
  5: [/^Two leaders: .* and the others reject them\.$/, 'No: both act as leader'],
  6: [/the answer comes 8\.0 seconds before the question/, 'Ben’s answer'],
  7: [/Of three changes 3 are kept/, 'It is lost'],
  8: [/^All 1000 nodes have the update/, 'Less than 10'],
  9: [/modulo hashing 9\d % .* hash ring \d %/, 'Three quarters'],
  places: [/the fullest cache has 1\.0\d times its fair share/],
  10: [/^With 5 attempts, [12]?\d % of the calls succeed/, 'No, far fewer'],
  retries: [/^[6-9]\d % of the calls succeed/],
  11: [/checks the fencing token rejects the write/, 'It overwrites'],
  12: [/lacks \d+ committed entr(y|ies)/, 'A new leader lacks'],
  13: [/With idempotency keys the bank books 1000 payments/, 'About 50'],
  14: [/the page takes 15\.1 s, and 350 ms/, 'About 4 seconds'],
  15: [/enough to find all 500 missing customers/, 'Less than 1 kB'],
  16: [/the checksum detects 1000, and .* \(MAC\) detects 1000/, 'No'],
  17: [/100 % of the requests go to a server that is gone\. .* it is 0 %/, 'About half'],
  18: [/No committed entry was lost/, 'An outage'],
  19: [/^10,\d{3} GB a month/, 'Over 2,000 GB'],
  20: [/the slow server gets 0\.\d % of the requests/, 'About 60 ms'],
  21: [/^1[5-8](\.\d)? % of all replicas moved/, 'About a sixth'],
  22: [/^All 5 processes have both/, 'Both, until the next write'],
  23: [/^n\d and n\d held the write .* 3 of 3 replicas had it/, 'Other processes hold it'],
  24: [/^n1 missed 3 items, and had all of them/, 'Yes: it compares'],
};

/** Generous, because it only guards against hangs and the machine may be busy. */
const TEST_MS_MAX = 300_000;

describe.skipIf(path === undefined)('the experiments, in a browser', { timeout: TEST_MS_MAX }, () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test.each(['Experiments', 'The eight fallacies of distributed computing', 'Leaderless replication'])(
    '%s: each experiment asks for a guess, shows the expected result, and links to the next',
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

  test('blast radius: shuffle sharding wins against a poison tenant, and cells against a bad deployment', async () => {
    const page = await lab.open('learn.html', { reducedMotion: 'reduce' });
    await page.getByRole('link', { name: 'Blast radius' }).click();
    await page.getByRole('button', { name: 'Almost none' }).click();
    await page.getByText('You were right.').waitFor();
    expect(await said(page)).toMatch(/100 % .* fleet, 1\d % with 6 cells, and 0(\.\d+)? % with shuffle sharding/);
    expect(await page.locator('.bars li:has(.good)').textContent()).toMatch(/^shuffle sharding/);
    await page.getByRole('radio', { name: 'A bad deployment' }).check();
    expect(await said(page)).toMatch(/^A bad release .* 1\d % with 6 cells, and 5\d % with shuffle sharding/);
    expect(await page.locator('.bars li:has(.good)').textContent()).toMatch(/^cells/);
    await page.close();
  });

  test('two-phase commit: the transfer is applied once, whichever node is killed', async () => {
    const viewport = { width: 360, height: 740 };
    const page = await lab.open('learn.html', { viewport });
    const log = () => page.getByRole('list', { name: 'What happened' }).textContent();
    await page.getByRole('link', { name: 'Two-phase commit' }).click();
    await page.getByRole('button', { name: 'It is applied exactly once' }).click();
    await page.getByText('You were right.').waitFor();
    expect(await said(page)).toMatch(/^The first attempt is aborted, .* told “committed” .* applied once\.$/);
    expect(await log()).toMatch(/locks his account.*the coordinator, is killed.*“aborted”.*has retried.*“committed”/);
    await page.getByRole('radio', { name: 'After the commit' }).check();
    await page.getByRole('radio', { name: 'Bob’s leader' }).check();
    expect(await said(page)).toMatch(/^The first attempt commits\. .* applied once\.$/);
    expect(await log()).toMatch(/leader of Bob’s range, is killed.*has the lock in its log.*releases the lock/);
    expect(await page.locator('.figures dd').first().textContent()).toBe('90 + 110');
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('a consumer that dies in a batch counts payments twice, unless its position commits with them', async () => {
    const page = await lab.open('learn.html#27', { reducedMotion: 'reduce' });
    await page.getByRole('button', { name: 'More than 100' }).click();
    const said = (): Promise<string | null> => page.locator('.said').textContent();
    await expect.poll(said).toBe('6 payments were counted twice.');
    await page.getByText('In one transaction with the total').click();
    await expect.poll(said).toBe('Every payment was counted once.');
    await page.close();
  });

  test('the links to the neighbouring experiments fit on a small phone', async () => {
    const viewport = { width: 320, height: 640 };
    const page = await lab.open('learn.html#7', { viewport });
    await page.locator('.ways a').last().waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('each slider has its own accessible name', async () => {
    const page = await lab.open('learn.html#quorums');
    await page.getByRole('slider').first().waitFor();
    for (const name of ['Replicas (N)', 'Read quorum (R)', 'Write quorum (W)'])
      expect(await page.getByRole('slider', { name, exact: true }).count(), name).toBe(1);
    await page.close();
  });

  test('an experiment links to its source code', async () => {
    const page = await lab.open('learn.html#4');
    await page.locator('.answers button').first().click();
    await moveLever(page);
    const link = page.getByRole('link', { name: 'LogReplica' });
    const opened = page.context().waitForEvent('page');
    await link.click();
    const code = await opened;
    await code.waitForLoadState();
    expect(await code.locator('pre:visible').textContent()).toContain('export class LogReplica');
    await page.close();
  });

  test('the experiments cause no script errors or content security policy violations', () => {
    expect(lab.complaints).toEqual([]);
  });
});
