import { readLink, seedOptionsOf } from '@quorate/lab';
import { CoreRun } from '@quorate/scenarios/core';
import { mutants } from '@quorate/scenarios/mutants';
import axe from 'axe-core';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bundleWorker } from '../../tools/lab/bundle-worker.js';
import { OpenLab, path } from './browser.fixture.ts';

const machine = (page: Page, state: string): Locator =>
  page.getByRole('button', { name: new RegExp(`^n\\d: ${state}`) });

const act = async (page: Page, node: Locator, what: string): Promise<void> => {
  await node.click();
  await page.getByRole('menuitem', { name: what }).click();
};

const dragTo = (page: Page, atMs: number): Promise<void> =>
  page.getByRole('slider', { name: 'Simulated time' }).fill(`${atMs}`);

/** Waits until playback is paused and the digest has been computed. */
const digestOf = async (page: Page): Promise<string> => {
  const digest = page.locator('[data-digest]:not([data-digest="…"])');
  await digest.waitFor();
  return (await digest.textContent())!;
};

/** Generous, because it only guards against hangs. */
const SLOW = { timeout: 100_000 };

describe.skipIf(path === undefined)('the Raft simulation and the history checker, in a browser', () => {
  let lab: OpenLab;
  beforeAll(async () => {
    lab = await OpenLab.start();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test('a killed leader is replaced, and is back after seeking to an earlier time', async () => {
    const page = await lab.open('#seed=1&nodes=5&at=2000');
    const first = await machine(page, 'leader').getAttribute('data-node');
    await act(page, machine(page, 'leader'), 'Kill');
    await machine(page, 'down').waitFor();
    await dragTo(page, 5000);
    const second = machine(page, 'leader');
    await second.waitFor();
    expect(await second.getAttribute('data-node')).not.toBe(first);
    await dragTo(page, 1900);
    await page.locator(`[data-node="${first}"][data-role="leader"]`).waitFor();
    await page.close();
  });

  test('only a node that the user has disconnected offers to reconnect', async () => {
    const page = await lab.open('#nodes=3&do=cut.n1@1500,cut.n2@1500&at=4000');
    await digestOf(page);
    for (const [name, offer] of [
      ['n1', 'Reconnect'],
      ['n3', 'Disconnect'],
    ]) {
      await page.locator(`button[data-node="${name}"]`).click();
      await page.getByRole('menuitem', { name: offer! }).waitFor();
      await page.keyboard.press('Escape');
    }
    await dragTo(page, 1000);
    await digestOf(page);
    await act(page, page.locator('button[data-node="n3"]'), 'Kill');
    expect((await page.getByText(/^Discarded:/).textContent())!.match(/n1 is/g)).toHaveLength(1);
    await page.close();
  });

  test('a copied link yields the same digest in another tab and in Node.js', async () => {
    const page = await lab.open('#seed=4&nodes=3&at=1800');
    await act(page, machine(page, 'leader'), 'Disconnect');
    await dragTo(page, 4000);
    await act(page, machine(page, 'follower').first(), 'Pause');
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

  test('each panel shows the current time', async () => {
    const page = await lab.open('#seed=1&nodes=5&do=kill.n4@2000,start.n4@3500&at=4000');
    const view = page.getByRole('tabpanel');
    const open = (name: string): Promise<void> => page.getByRole('tab', { name }).click();
    await digestOf(page);
    await view.getByText('n4, the leader, is killed.').waitFor();
    await open('Log');
    await view
      .getByRole('row', { name: /new leader.* committed/ })
      .first()
      .waitFor();
    await open('Node');
    await view.getByRole('combobox', { name: 'Node' }).selectOption('n4');
    await view.getByText(/^known leader$/).waitFor();
    await open('Verdict');
    await view.getByText(/^No acknowledged write has been lost so far/).waitFor();
    expect(await view.getByRole('listitem').count()).toBeGreaterThan(3);
    await page.close();
  });

  test('navigating back from another page returns to the last run', async () => {
    const page = await lab.open('#seed=6&nodes=3&do=kill.n1@900&at=1200');
    await digestOf(page);
    await page.getByRole('link', { name: 'History checker' }).click();
    await page.getByRole('link', { name: 'Raft simulation' }).click();
    await page.waitForURL(/#seed=6&nodes=3&do=kill\.n1@900&at=1200$/);
    await page.close();
  });

  test('the keyboard focus survives edits to the list of actions', async () => {
    const page = await lab.open('#seed=1&nodes=3&do=kill.n1@100&at=200');
    const focused = page.locator(':focus');
    await page.getByRole('tab', { name: 'Events' }).press('End');
    await focused.getByText('Verdict').press('ArrowLeft');
    await page.getByRole('combobox', { name: 'Action on n1' }).press('ArrowDown');
    await page.getByRole('button', { name: 'Remove: n1 is powered off' }).waitFor();
    await page.keyboard.press('Tab');
    await focused.getByText('Remove').press('Enter');
    await focused.and(page.getByRole('tab', { name: 'Actions' })).waitFor();
    await page.close();
  });

  test('opening a link during playback pauses at its time', async () => {
    const page = await lab.open('#seed=1&nodes=3');
    await page.getByRole('button', { name: 'Pause' }).waitFor();
    await page.goto(`${lab.url}#seed=2&nodes=3&at=200`);
    await digestOf(page);
    expect(await page.getByRole('slider', { name: 'Simulated time' }).inputValue()).toBe('200');
    await dragTo(page, 0);
    await page.getByText('none yet', { exact: true }).waitFor();
    await page.close();
  });

  test('an action can be removed, and the back button restores it', async () => {
    const page = await lab.open('#seed=1&nodes=3&do=kill.n1@1500,kill.n2@1600&at=3000');
    await expect.poll(() => machine(page, 'down').count(), SLOW).toBe(2);
    await page.getByRole('tab', { name: 'Actions' }).click();
    await page.getByRole('button', { name: 'Remove: n2 is killed' }).click();
    await expect.poll(() => machine(page, 'down').count(), SLOW).toBe(1);
    await machine(page, 'leader').waitFor();
    await page.goBack();
    await expect.poll(() => machine(page, 'down').count(), SLOW).toBe(2);
    await page.close();
  });

  test('a run is checked at its end, and again after a random fault is skipped', async () => {
    const page = await lab.open('#seed=2&nodes=3&seconds=1&faults=kill');
    await page.getByText('All invariants held.').waitFor();
    await page.getByRole('tab', { name: 'Actions' }).click();
    const faults = page.getByRole('button', { name: /^Skip: kill/ });
    const before = await faults.count();
    await faults.first().click();
    await page.getByText('1 skipped.').waitFor();
    await page.getByRole('tab', { name: 'Verdict' }).click();
    await page.getByText('All invariants held.').waitFor();
    await page.getByRole('tab', { name: 'Actions' }).click();
    expect(await faults.count()).toBe(before - 1);
    // The check also runs when only the URL fragment changes.
    await page.goto(`${lab.url}#seed=3&nodes=1&seconds=1&faults=kill`);
    await page.getByText('All invariants held.').waitFor();
    await page.close();
  });

  test('a failing run opens at its violation with the client history, and its faults can be minimised', async () => {
    const bug = mutants.find(({ name }) => name === 'lease-expires-on-two-leaders');
    const body = await bundleWorker(bug);
    const page = await lab.open('#seed=5&nodes=3&seconds=2&faults=kill', {}, (opened) =>
      opened.route('**/worker.js', (route) => route.fulfill({ body, contentType: 'text/javascript' })),
    );
    await page.getByText('Violated: lease-safety').waitFor();
    await page.getByRole('group', { name: 'operations by client' }).waitFor();
    await page.getByRole('button', { name: 'Minimise the faults' }).click();
    await page.getByRole('tab', { name: 'Actions' }).click();
    await page.getByText('2 skipped.').waitFor();
    await page.close();
  });

  test.each(['light', 'dark'] as const)('has no accessibility violations in the %s scheme', async (colorScheme) => {
    const page = await lab.open('#seed=1&nodes=3&do=kill.n1@1000&at=1200', { colorScheme, reducedMotion: 'reduce' });
    // The dark scheme differs only in its colours.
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
  });

  test('works by keyboard, with reduced motion and on a phone', async () => {
    const viewport = { width: 360, height: 740 };
    const page = await lab.open('#seed=1&nodes=3', { viewport, reducedMotion: 'reduce', colorScheme: 'dark' });
    await page.getByRole('button', { name: 'Play' }).waitFor();
    const leader = machine(page, 'leader');
    await leader.focus();
    await page.keyboard.press('Enter');
    await page.getByRole('menuitem', { name: 'Kill' }).and(page.locator(':focus')).waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await machine(page, 'paused').and(page.locator(':focus')).waitFor();
    await page.getByRole('tab', { name: 'Events' }).focus();
    await page.keyboard.press('ArrowRight');
    await page.getByRole('tab', { name: 'Log', selected: true }).waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('the details of an operation do not cover the end of a history', async () => {
    const page = await lab.open('histories.html', { viewport: { width: 360, height: 640 } });
    await page.getByRole('button', { name: 'Show an example' }).click();
    await page.locator('#details').waitFor();
    await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
    const last = (await page.locator('.history li').last().boundingBox())!;
    expect(last.y + last.height).toBeLessThanOrEqual((await page.locator('#details').boundingBox())!.y);
    await page.close();
  });

  test('a history of one operation is described in the singular', async () => {
    const page = await lab.open('histories.html');
    const buffer = Buffer.from(
      '{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n',
    );
    await page.locator('input[type=file]').setInputFiles({ name: 'one.edn', mimeType: 'text/plain', buffer });
    await page.getByText(/^1 operation on /).waitFor();
    await page.close();
  });

  test('a chosen or dropped history is checked and drawn, and a malformed line is reported', async () => {
    const page = await lab.open('histories.html');
    const verdict = page.getByRole('region', { name: 'Verdict' });
    await page.getByRole('button', { name: 'Show an example' }).click();
    await verdict.getByText('No: it is not linearizable.').waitFor();
    await verdict.getByRole('img', { name: /^read → 1 client 3, .* rejected: the state is 2$/ }).waitFor();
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

  test('causes no script errors or content security policy violations', () => {
    expect(lab.complaints).toEqual([]);
  });
});
