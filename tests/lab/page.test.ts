import { readLink, seedOptionsOf } from '@quorate/lab';
import { CoreRun } from '@quorate/scenarios/core';
import { mutants } from '@quorate/scenarios/mutants';
import axe from 'axe-core';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bundleWorker } from '../../tools/lab/bundle-worker.js';
import { OpenLab, path } from './browser.fixture.ts';

const machine = (page: Page, state: string | RegExp): Locator =>
  page.getByRole('button', { name: new RegExp(`^n\\d: ${state instanceof RegExp ? state.source : state}`) });

const act = async (page: Page, node: Locator, what: string): Promise<void> => {
  await node.click();
  await page.getByRole('menuitem', { name: what }).click();
};

const dragTo = (page: Page, atMs: number): Promise<void> =>
  page.getByRole('slider', { name: 'Instant' }).fill(`${atMs}`);

/** Once it stands, and is computed. */
const digestOf = async (page: Page): Promise<string> => {
  const digest = page.locator('[data-digest]:not([data-digest="…"])');
  await digest.waitFor();
  return (await digest.textContent())!;
};

/** Only against pages that hang. */
const PATIENT = { timeout: 100_000 };

describe.skipIf(path === undefined)('the page of the lab, in a browser', () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test('a leader that is killed with a click is followed by another, and comes back when time is dragged back', async () => {
    const page = await lab.open('#seed=1&nodes=5&at=2000');
    const first = await machine(page, 'leads').getAttribute('data-node');
    await act(page, machine(page, 'leads'), 'Kill');
    await machine(page, 'down').waitFor();
    await dragTo(page, 5000);
    const second = machine(page, 'leads');
    await second.waitFor();
    expect(await second.getAttribute('data-node')).not.toBe(first);
    await dragTo(page, 1900);
    await page.locator(`[data-node="${first}"][data-role="leader"]`).waitFor();
    await page.close();
  });

  test('a link that is copied shows the same digest to others, with and without a browser', async () => {
    const page = await lab.open('#seed=4&nodes=3&at=1800');
    await act(page, machine(page, 'leads'), 'Cut off');
    await dragTo(page, 4000);
    await act(page, machine(page, /(follows|waits)/).first(), 'Freeze');
    await dragTo(page, 4500);
    const digest = await digestOf(page);
    await page.getByRole('button', { name: 'Copy link' }).click();
    await page.waitForURL(/do=cut\.n\d@1800,pause\.n\d@4000&at=4500$/);
    const hash = new URL(page.url()).hash;
    const other = await lab.open(hash);
    expect(await digestOf(other)).toBe(digest);
    const link = readLink(hash);
    const run = new CoreRun(seedOptionsOf(link));
    await run.advanceTo(link.atMs);
    expect(run.digest).toBe(digest);
    await Promise.all([page.close(), other.close()]);
  });

  test('each view shows the instant that is looked at', async () => {
    const page = await lab.open('#seed=1&nodes=5&do=kill.n4@2000,start.n4@3500&at=4000');
    const view = page.getByRole('tabpanel');
    const open = (name: string): Promise<void> => page.getByRole('tab', { name }).click();
    await digestOf(page);
    await view.getByText('n4, who leads, is killed.').waitFor();
    await open('Facts');
    await view
      .getByRole('row', { name: /a new leader begins counts/ })
      .first()
      .waitFor();
    await open('Machine');
    await view.getByLabel('Machine').selectOption('n4');
    await view.getByText(/^believes that the leader is$/).waitFor();
    await open('Verdict');
    await view.getByText(/^No confirmed write is lost so far/).waitFor();
    expect(await view.getByRole('listitem').count()).toBeGreaterThan(3);
    await page.close();
  });

  test('the way back from another page leads to the run that was looked at', async () => {
    const page = await lab.open('#seed=6&nodes=3&do=kill.n1@900&at=1200');
    await digestOf(page);
    await page.getByRole('link', { name: 'History checker' }).click();
    await page.getByRole('link', { name: 'Raft simulation' }).click();
    await page.waitForURL(/#seed=6&nodes=3&do=kill\.n1@900&at=1200$/);
    await page.close();
  });

  test('the keyboard keeps its place when the list of what was done changes', async () => {
    const page = await lab.open('#seed=1&nodes=3&do=kill.n1@100&at=200');
    const focused = page.locator(':focus');
    await page.getByRole('tab', { name: 'Story' }).press('End');
    await focused.getByText('Verdict').press('ArrowLeft');
    await page.getByRole('combobox', { name: 'What was done' }).press('ArrowDown');
    await page.getByRole('button', { name: 'Take out: n1 is without power' }).waitFor();
    await page.keyboard.press('Tab');
    await focused.getByText('Take out').press('Enter');
    await focused.and(page.getByRole('tab', { name: 'Actions' })).waitFor();
    await page.close();
  });

  test('a link that is opened while time goes by shows its instant, and stands still', async () => {
    const page = await lab.open('#seed=1&nodes=3');
    await page.getByRole('button', { name: 'Pause' }).waitFor();
    await page.goto(`${lab.url}#seed=2&nodes=3&at=200`);
    await digestOf(page);
    expect(await page.getByRole('slider', { name: 'Instant' }).inputValue()).toBe('200');
    await dragTo(page, 0);
    await page.getByText('none yet', { exact: true }).waitFor();
    await page.close();
  });

  test('what was done can be taken out of the list again, and then did not happen until one goes back', async () => {
    const page = await lab.open('#seed=1&nodes=3&do=kill.n1@1500,kill.n2@1600&at=3000');
    await expect.poll(() => machine(page, 'down').count(), PATIENT).toBe(2);
    await page.getByRole('tab', { name: 'Actions' }).click();
    await page.getByRole('button', { name: 'Take out: n2 is killed' }).click();
    await expect.poll(() => machine(page, 'down').count(), PATIENT).toBe(1);
    await machine(page, 'leads').waitFor();
    await page.goBack();
    await expect.poll(() => machine(page, 'down').count(), PATIENT).toBe(2);
    await page.close();
  });

  test('a run is judged at its end, and again without one of the faults that its seed has drawn', async () => {
    const page = await lab.open('#seed=2&nodes=3&seconds=1&faults=kill');
    await page.getByText('All promises were kept.').waitFor();
    await page.getByRole('tab', { name: 'Actions' }).click();
    const faults = page.getByRole('button', { name: /^Leave out: kill/ });
    const before = await faults.count();
    await faults.first().click();
    await page.getByText('1 left out.').waitFor();
    await page.getByRole('tab', { name: 'Verdict' }).click();
    await page.getByText('All promises were kept.').waitFor();
    await page.getByRole('tab', { name: 'Actions' }).click();
    expect(await faults.count()).toBe(before - 1);
    // As well when the link is pasted over another one.
    await page.goto(`${lab.url}#seed=3&nodes=1&seconds=1&faults=kill`);
    await page.getByText('All promises were kept.').waitFor();
    await page.close();
  });

  test('a run that breaks a promise opens at what broke it, with what clients saw, and the fault that matters is found', async () => {
    const bug = mutants.find(({ name }) => name === 'lease-expires-on-two-leaders');
    const body = await bundleWorker(bug);
    const page = await lab.open('#seed=5&nodes=3&seconds=2&faults=kill', {}, (opened) =>
      opened.route('**/worker.js', (route) => route.fulfill({ body, contentType: 'text/javascript' })),
    );
    await page.getByText('Broken: lease-safety').waitFor();
    await page.getByRole('group', { name: 'operations by client' }).waitFor();
    await page.getByRole('button', { name: 'Find the faults that matter' }).click();
    await page.getByRole('tab', { name: 'Actions' }).click();
    await page.getByText('2 left out.').waitFor();
    await page.close();
  });

  test.each(['light', 'dark'] as const)(
    'no rule for accessible pages is broken that a program can check: %s',
    async (colorScheme) => {
      const page = await lab.open('#seed=1&nodes=3&do=kill.n1@1000&at=1200', { colorScheme, reducedMotion: 'reduce' });
      // In the dark only the colours are others.
      const rules = colorScheme === 'dark' ? "{ runOnly: ['color-contrast'] }" : '';
      const brokenRules = async (): Promise<readonly string[]> => {
        await page.evaluate(`${axe.source};0`);
        const found = (await page.evaluate(`axe.run(${rules})`)) as axe.AxeResults;
        return found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
      };
      await digestOf(page);
      for (const tab of await page.getByRole('tab').all()) {
        await tab.click();
        expect(await brokenRules()).toEqual([]);
      }
      await machine(page, 'down').click();
      expect(await brokenRules()).toEqual([]);
      await page.getByRole('link', { name: 'History checker' }).click();
      await page.getByRole('button', { name: 'Show an example' }).click();
      await page.getByText('No: it is not linearizable.').waitFor();
      expect(await brokenRules()).toEqual([]);
      await page.close();
    },
  );

  test('all can be done by keyboard, also without motion and on a phone', async () => {
    const viewport = { width: 360, height: 740 };
    const page = await lab.open('#seed=1&nodes=3', { viewport, reducedMotion: 'reduce', colorScheme: 'dark' });
    await page.getByRole('button', { name: 'Play' }).waitFor();
    const leader = machine(page, 'leads');
    await leader.focus();
    await page.keyboard.press('Enter');
    await page.getByRole('menuitem', { name: 'Kill' }).and(page.locator(':focus')).waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await machine(page, 'frozen').and(page.locator(':focus')).waitFor();
    await page.getByRole('tab', { name: 'Story' }).focus();
    await page.keyboard.press('ArrowRight');
    await page.getByRole('tab', { name: 'Facts', selected: true }).waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('the end of a history can be scrolled out from under the details of an operation', async () => {
    const page = await lab.open('histories.html', { viewport: { width: 360, height: 640 } });
    await page.getByRole('button', { name: 'Show an example' }).click();
    await page.locator('#details').waitFor();
    await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
    const last = (await page.locator('.history li').last().boundingBox())!;
    expect(last.y + last.height).toBeLessThanOrEqual((await page.locator('#details').boundingBox())!.y);
    await page.close();
  });

  test('a recorded history that is chosen or dropped is judged and drawn, or the line is named that cannot be read', async () => {
    const page = await lab.open('histories.html');
    const verdict = page.getByRole('region', { name: 'Verdict' });
    await page.getByRole('button', { name: 'Show an example' }).click();
    await verdict.getByText('No: it is not linearizable.').waitFor();
    await verdict.getByRole('img', { name: /^read → 1 client 3, .* refused: the state is 2$/ }).waitFor();
    const lines = ['0 :invoke :write 1', '0 :ok :write 1', '1 :invoke :read nil', '1 :ok :read 1'];
    const choose = (...content: string[]): Promise<void> =>
      page
        .getByLabel('Choose a file')
        .setInputFiles({ name: 'history.txt', mimeType: 'text/plain', buffer: Buffer.from(content.join('\n')) });
    await choose(...lines);
    await verdict.getByText('Yes: it is linearizable.').waitFor();
    await choose(...lines, '1 :invoke');
    await verdict.getByText(/^line 5: .*/).waitFor();
    const dropped = await page.evaluateHandle((text) => {
      const data = new DataTransfer();
      data.items.add(new File([text], 'dropped.txt'));
      return data;
    }, lines.join('\n'));
    await page.dispatchEvent('main', 'drop', { dataTransfer: dropped });
    await verdict.getByRole('heading', { name: 'dropped.txt' }).waitFor();
    await verdict.getByText('Yes: it is linearizable.').waitFor();
    await page.close();
  });

  test('nothing that the page does is refused by its own content security policy', () => {
    expect(lab.complaints).toEqual([]);
  });
});
