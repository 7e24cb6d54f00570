/** The page of a running cluster, in a real browser: three processes, of which some are killed meanwhile. */
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster, type ProcessNode } from '../chaos/process-cluster.ts';
import { path } from './browser.fixture.ts';

describe.skipIf(path === undefined)('the page of a running cluster', () => {
  let cluster: ProcessCluster;
  let browser: Browser;
  const complaints: string[] = [];
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([
      ProcessCluster.start(3),
      // As root it has no sandbox; it sees nothing but our own pages.
      chromium.launch({ executablePath: path!, args: ['--no-sandbox'] }),
    ]);
  });
  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const open = async ({ httpPort }: ProcessNode, options: Parameters<Browser['newPage']>[0] = {}): Promise<Page> => {
    const page = await browser.newPage(options);
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) complaints.push(message.text());
    });
    await page.goto(`http://127.0.0.1:${httpPort}/`);
    return page;
  };
  const member = (page: Page, name: string, role: string) =>
    page.locator(`[data-member="${name}"][data-role="${role}"]`);

  test('it shows who leads, and who leads after that one was killed', async () => {
    const leader = await cluster.untilLeader(3);
    const [own, other] = cluster.nodes.filter((node) => node !== leader);
    const page = await open(own!);
    await member(page, leader.name, 'leads').waitFor();
    await page.getByText('Any one member can be restarted now.').waitFor();
    expect(await page.locator('header dd').textContent()).toBe(own!.name);
    await cluster.kill(leader);
    await member(page, leader.name, 'does not answer').waitFor();
    await page
      .getByText(`${leader.name} does not answer: without another one nothing can be written`)
      .first()
      .waitFor();
    await page.getByText(/^(?!Nobody).* leads, in term \d+\.$/).waitFor();
    cluster.spawn(leader);
    await member(page, leader.name, 'follows').waitFor();

    // Now the node that the page came from.
    await cluster.kill(own!);
    const alert = page.getByRole('alert');
    await alert.getByText(`${own!.name}, from which this page came, does not answer`).waitFor();
    expect(await alert.getByRole('link', { name: other!.name }).getAttribute('href')).toBe(
      `http://127.0.0.1:${other!.httpPort}/`,
    );
    await page.getByRole('link', { name: 'Leases' }).click();
    await alert.locator(`a[href="http://127.0.0.1:${other!.httpPort}/#leases"]`).waitFor();
    cluster.spawn(own!);
    await alert.first().waitFor({ state: 'detached' });

    // As a node answers that is cut off from the others.
    const status = (await (await fetch(`http://127.0.0.1:${other!.httpPort}/cluster`)).json()) as object;
    await page.route('**/cluster', (route) => route.fulfill({ json: { ...status, leaderId: null } }));
    await page.getByText('This node knows of no leader').waitFor();
    await page.close();
  });

  test('keys are shown as text, and can be changed once the page is unlocked, unless somebody else was faster', async () => {
    const [node] = cluster.nodes;
    const put = (key: string, value: string): Promise<Response> =>
      fetch(`http://127.0.0.1:${node!.httpPort}/v3/kv/put`, {
        method: 'POST',
        body: JSON.stringify({ key: btoa(key), value: btoa(value) }),
      });
    const markup = '<img src=x onerror=alert(1)>';
    await put(`app/${markup}`, '<b>bold</b>');
    await put('app/theme', 'light');
    const page = await open(node!);
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByRole('link', { name: 'app/ 2 keys' }).click();
    await page.getByRole('link', { name: markup }).click();
    await page.getByText('<b>bold</b>', { exact: true }).waitFor();
    expect(await page.locator('img').count()).toBe(0);

    await page.getByRole('link', { name: /^theme/ }).click();
    await page.getByText('light', { exact: true }).waitFor();
    expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Unlock' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value').fill('dark');
    await put('app/theme', 'blue');
    await page.getByRole('button', { name: 'Lock' }).click();
    await page.getByRole('button', { name: 'Save', disabled: true }).waitFor();
    await page.getByRole('button', { name: 'Unlock' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Not saved: somebody else was faster.').waitFor();
    await page.getByText('blue', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Replace theirs by mine' }).click();
    await page.getByText('dark', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Show earlier versions' }).click();
    await page.getByText(/^Created in revision \d+\.$/).waitFor();
    expect(await page.locator('.history pre').allTextContents()).toEqual(['blue', 'light']);

    // A yes is for the value that was there when the question was asked.
    await page.getByRole('button', { name: 'Delete…' }).click();
    await put('app/theme', 'green');
    await page.getByText('green', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Delete it' }).click();
    await page.getByText('Not done: somebody has changed it meanwhile.').waitFor();
    await page.getByRole('button', { name: 'Delete it' }).click();
    await page.getByText('There is no such key any more.').waitFor();
    await page.close();
  });

  test('a key that is deleted is heard of at once, and can be brought back by keyboard, on a phone as well', async () => {
    const [node] = cluster.nodes;
    const viewport = { width: 360, height: 740 };
    const page = await open(node!, { viewport, reducedMotion: 'reduce', colorScheme: 'dark' });
    await page.getByRole('link', { name: 'Events' }).click();
    await page.getByText(/^Listening since/).waitFor();
    const setHidden = (value: boolean): Promise<unknown> =>
      page.evaluate((hidden) => {
        Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));
      }, value);
    // A tab that nobody looks at leaves its connection to the others, and fetches later what has happened.
    await Promise.all([
      page.waitForEvent('requestfailed', (request) => request.url().endsWith('/watch')),
      setHidden(true),
    ]);
    for (const [call, body] of [
      ['put', { key: btoa('gone'), value: btoa('with the wind') }],
      ['deleterange', { key: btoa('gone') }],
    ] as const)
      await fetch(`http://127.0.0.1:${node!.httpPort}/v3/kv/${call}`, { method: 'POST', body: JSON.stringify(body) });
    await setHidden(false);
    const press = async (name: string | RegExp, role: 'link' | 'button' = 'button'): Promise<void> => {
      await page.getByRole(role, { name }).focus();
      await page.keyboard.press('Enter');
    };
    await press(/^deleted gone/, 'link');
    await page.getByText('with the wind').waitFor();
    await press('Unlock');
    await press('Bring it back…');
    await page.getByText('Creates the key again').waitFor();
    await press('Bring it back');
    await page.getByText('for the 1st time').waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('nothing that the page does is refused by its own content security policy', () => {
    expect(complaints).toEqual([]);
  });
});
