/** Browser tests of the dashboard against a cluster of three processes, some of which are killed. */

import { readFileSync } from 'node:fs';
import { encodeInstanceRecord, InstanceKeys, instanceRecordName, serviceInstance } from '@quorate/patterns/discovery';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster, type ProcessNode } from '../chaos/process-cluster.ts';
import { freePorts } from '../free-ports.ts';
import { path } from './browser.fixture.ts';

describe.skipIf(path === undefined)('the dashboard', () => {
  let cluster: ProcessCluster;
  let browser: Browser;
  const complaints: string[] = [];
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([
      ProcessCluster.start(3),
      // Chromium's sandbox does not work as root. The browser opens only our own pages.
      chromium.launch({ executablePath: path!, args: ['--no-sandbox'] }),
    ]);
  });
  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const open = async (
    { httpPort, dataDir }: ProcessNode,
    options: Parameters<Browser['newPage']>[0] = {},
  ): Promise<Page> => {
    const page = await browser.newPage(options);
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) complaints.push(message.text());
    });
    await page.goto(`http://127.0.0.1:${httpPort}/?token=${readFileSync(`${dataDir}/dashboard.token`, 'utf8')}`);
    return page;
  };
  const headings = async (page: Page): Promise<string[]> => {
    await page.getByRole('columnheader').first().waitFor();
    return page.getByRole('columnheader').allTextContents();
  };
  const post = async (node: ProcessNode, path: string, body: object): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${node.etcdPort}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    expect([response.status, await response.text()]).toEqual([200, expect.any(String)]);
  };
  const member = (page: Page, name: string, role: string) =>
    page.locator(`[data-member="${name}"][data-role="${role}"]`);

  test('shows the leader, a failover, and the loss of the node that serves it', async () => {
    const leader = await cluster.untilLeader(3);
    const [own, other] = cluster.nodes.filter((node) => node !== leader);
    const page = await open(own!);
    await page.getByText('Nothing needs attention.').waitFor();
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    await member(page, leader.name, 'leader').waitFor();
    await page.getByText('Any one member can be restarted now.').waitFor();
    expect(await page.getByRole('banner').textContent()).toContain(`served by ${own!.name}`);
    await cluster.kill(leader);
    await member(page, leader.name, 'unreachable').waitFor();
    await page
      .getByText(`${leader.name} is unreachable, so stopping another member would lose the quorum`)
      .first()
      .waitFor();
    await page
      .getByText(/ was elected leader in term \d+\.$/)
      .first()
      .waitFor();
    await page.getByText('Reachable members: 2 of 3. The cluster accepts writes.').waitFor();
    cluster.spawn(leader);
    await member(page, leader.name, 'follower').waitFor();

    // Now kill the node that serves the dashboard.
    await cluster.kill(own!);
    const alert = page.getByRole('alert');
    await alert.getByText(`${own!.name}, which serves this dashboard, has been unreachable`).waitFor();
    expect(await alert.getByRole('link', { name: other!.name }).getAttribute('href')).toBe(
      `http://127.0.0.1:${other!.httpPort}/#members`,
    );
    await page.getByRole('link', { name: 'Leases' }).click();
    await alert.locator(`a[href="http://127.0.0.1:${other!.httpPort}/#leases"]`).waitFor();
    cluster.spawn(own!);
    await alert.first().waitFor({ state: 'detached' });

    // Imitate the response of a node that is partitioned from the others.
    const status = (await (await fetch(`http://127.0.0.1:${other!.httpPort}/cluster`)).json()) as object;
    await page.route('**/cluster', (route) => route.fulfill({ json: { ...status, leaderId: null } }));
    await page.getByText('This node has no leader').waitFor();
    await page.close();
  });

  test('shows keys as plain text, edits them once editing is enabled, and detects conflicts', async () => {
    const [node] = cluster.nodes;
    const put = (key: string, value: string): Promise<Response> =>
      fetch(`http://127.0.0.1:${node!.etcdPort}/v3/kv/put`, {
        method: 'POST',
        body: JSON.stringify({ key: btoa(key), value: btoa(value) }),
      });
    const markup = '<img src=x onerror=alert(1)>';
    await put(`app/${markup}`, '<b>bold</b>');
    await put('app/theme', 'light');
    const page = await open(node!);
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByRole('row', { name: 'app/ folder, 2 keys' }).getByRole('link').click();
    await page.getByRole('link', { name: markup }).waitFor();
    expect(await headings(page)).toEqual(['Name', 'Type', 'Revision']);
    await page.getByRole('link', { name: markup }).click();
    await page.getByText('<b>bold</b>', { exact: true }).waitFor();
    expect(await page.locator('img').count()).toBe(0);

    await page.getByRole('link', { name: /^theme/ }).click();
    await page.getByText('light', { exact: true }).waitFor();
    expect(await page.getByRole('button', { name: 'Edit', exact: true }).count()).toBe(0);
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).click();
    await page.getByLabel('Value').fill('dark');
    await put('app/theme', 'blue');
    await page.getByRole('button', { name: 'Disable editing' }).click();
    await page.getByRole('button', { name: 'Save', disabled: true }).waitFor();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Not saved: another client changed this key.').waitFor();
    await page.getByText('blue', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Overwrite with my value' }).click();
    await page.getByText('dark', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Show earlier versions' }).click();
    await page.getByText(/^Created at revision \d+\.$/).waitFor();
    expect(await page.locator('.history pre').allTextContents()).toEqual(['blue', 'light']);

    // A confirmation applies to the version that was shown when it opened.
    await page.getByRole('button', { name: 'Delete…' }).click();
    await put('app/theme', 'green');
    await page.getByText('green', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Delete key' }).click();
    await page.getByText('Failed: another client changed the key in the meantime.').waitFor();
    await page.getByRole('button', { name: 'Delete key' }).click();
    await page.getByText('This key does not exist.').waitFor();
    await page.close();
  });

  test('shows a deletion as an event, and restores the key by keyboard on a phone-sized screen', async () => {
    const [node] = cluster.nodes;
    const viewport = { width: 360, height: 740 };
    const page = await open(node!, { viewport, reducedMotion: 'reduce', colorScheme: 'dark' });
    await page.getByRole('link', { name: 'Events' }).click();
    await page.getByText(/^Watching since/).waitFor();
    const setHidden = (value: boolean): Promise<unknown> =>
      page.evaluate((hidden) => {
        Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));
      }, value);
    // A hidden tab closes its watch connection, and fetches the missed events when it is shown again.
    await Promise.all([
      page.waitForEvent('requestfailed', (request) => request.url().endsWith('/watch')),
      setHidden(true),
    ]);
    for (const [call, body] of [
      ['put', { key: btoa('gone'), value: btoa('with the wind') }],
      ['deleterange', { key: btoa('gone') }],
    ] as const)
      await fetch(`http://127.0.0.1:${node!.etcdPort}/v3/kv/${call}`, { method: 'POST', body: JSON.stringify(body) });
    await setHidden(false);
    const press = async (name: string): Promise<void> => {
      await page.getByRole('button', { name }).focus();
      await page.keyboard.press('Enter');
    };
    await page
      .getByRole('row', { name: /^delete gone/ })
      .getByRole('link')
      .focus();
    expect(await headings(page)).toEqual(['Event', 'Key', 'Value', 'Revision']);
    await page.keyboard.press('Enter');
    await page.locator('.entry').getByText('with the wind').waitFor();
    await press('Enable editing');
    await press('Restore…');
    await page.getByText('Recreates the key').waitFor();
    await press('Restore value');
    await page.getByText(/^\d+ \(version 1\)$/).waitFor();
    await page.getByRole('button', { name: 'Delete…' }).waitFor();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    await page.close();
  });

  test('a new key starts empty, an unsaved edit survives a link, and the history follows edits', async () => {
    const node = await cluster.untilLeader(3);
    const page = await open(node);
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    await page.getByRole('link', { name: 'Keys' }).click();
    await click('Enable editing');
    await click('New key');
    await page.getByRole('textbox', { name: 'Key', exact: true }).fill('note');
    await page.getByLabel('Value').fill('first');
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    await page.goBack();
    expect(await page.getByLabel('Value').inputValue()).toBe('first');
    await click('Create');
    await click('Show earlier versions');
    await page.getByText(/^Created at revision/).waitFor();
    await click('New key');
    expect(await page.getByLabel('Value').inputValue()).toBe('');
    await click('Cancel');

    await click('Edit');
    await page.getByLabel('Value').fill('second');
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    await page.goBack();
    expect(await page.getByLabel('Value').inputValue()).toBe('second');
    const { promise: held, resolve: release } = Promise.withResolvers<void>();
    await page.route('**/kv/txn', (route) => held.then(() => route.continue()));
    await click('Save');
    await page.getByRole('button', { name: 'Saving…', disabled: true }).waitFor();
    release();
    await page.getByText('second', { exact: true }).waitFor();
    expect(await page.getByText('written by').count()).toBe(0);
    await page.close();
  });

  test('the history of a new key can be loaded again after the key has changed', async () => {
    const node = await cluster.untilLeader(3);
    await post(node, 'kv/put', { key: btoa('young'), value: btoa('one') });
    const page = await open(node);
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByRole('link', { name: 'young' }).click();
    await page.getByRole('button', { name: 'Show earlier versions' }).click();
    await page.getByText(/^Created at revision/).waitFor();
    await post(node, 'kv/put', { key: btoa('young'), value: btoa('two') });
    await page.getByRole('button', { name: 'Reload history' }).click();
    await expect.poll(() => page.locator('.history pre').allTextContents()).toEqual(['one']);
    await page.close();
  });

  test('a put links to its own value, which can be restored, and the back button keeps the events', async () => {
    const node = await cluster.untilLeader(3);
    const page = await open(node);
    await page.getByRole('link', { name: 'Events' }).click();
    await page.getByText(/^Watching since/).waitFor();
    for (const value of ['old', 'new']) await post(node, 'kv/put', { key: btoa('flag'), value: btoa(value) });
    const older = page.getByRole('row', { name: /^put flag old/ }).getByRole('link');
    await older.click();
    await page.locator('.entry').getByText('old', { exact: true }).waitFor();
    await page.goBack();
    await older.click();
    const earlier = page.url();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByRole('button', { name: 'Restore…' }).click();
    await page.getByText(/^Replaces the value of revision/).waitFor();
    await page.getByRole('button', { name: 'Restore value' }).click();
    const modified = await page.getByText(/^\d+ \(version 3\)$/).textContent();
    await post(node, 'kv/compaction', { revision: Number.parseInt(modified!, 10) });
    await page.goto(earlier);
    await page.locator('.entry').getByText('This revision has been compacted').waitFor();
    await page.close();
  });

  test('a member that was never started keeps its start command, and its promotion fails plainly', async () => {
    const page = await open(await cluster.untilLeader(3));
    const [port] = await freePorts(1);
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByLabel('Name').fill('late');
    await page.getByLabel('Peer address').fill(`127.0.0.1:${port}`);
    await page.getByRole('button', { name: 'Add…' }).click();
    await page.getByRole('button', { name: 'Add member' }).click();
    const card = member(page, 'late', 'unreachable');
    await card.waitFor();
    await page.reload();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByText(/^quorate serve --name late /).waitFor();
    await card.getByRole('button', { name: 'Promote…' }).click();
    await card.getByRole('button', { name: 'Promote learner' }).click();
    expect(await card.getByRole('alert').textContent()).toMatch(/^Failed: /);
    await card.getByRole('button', { name: 'Cancel' }).click();
    await card.getByRole('button', { name: 'Remove…' }).click();
    await card.getByRole('button', { name: 'Remove member' }).click();
    await card.waitFor({ state: 'detached' });
    await page.close();
  });

  test('shows the term, lag, request rate and write latency of a member', async () => {
    const leader = await cluster.untilLeader(3);
    const page = await open(leader);
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    const field = (name: string) => page.locator(`[data-member="${leader.name}"] dt:text-is("${name}") + dd`);
    await expect
      .poll(
        async () => {
          await post(leader, 'kv/put', { key: btoa('load'), value: btoa('x') });
          await post(leader, 'kv/range', { key: btoa('load') });
          return Promise.all(['Term', 'Lag', 'Request rate', 'Write latency'].map((name) => field(name).textContent()));
        },
        { timeout: 100_000 },
      )
      .toEqual([
        expect.stringMatching(/^[1-9]\d*$/),
        '0 log entries',
        expect.stringMatching(/^(?!0 )[\d.]+ reads\/s, (?!0 )[\d.]+ writes\/s$/),
        expect.stringMatching(/^[\d.,]+ ms$/),
      ]);
    await page.getByText('Terms on this page').click();
    await page.getByText('A term has at most one leader.').waitFor();
    await page.close();
  });

  test('lists locks and elections, and hands a lock to its waiter when the lease is revoked', async () => {
    const node = await cluster.untilLeader(3);
    const page = await open(node, { viewport: { width: 360, height: 740 } });
    await page.getByRole('link', { name: 'Locks' }).click();
    await page.getByText('No locks are held.').waitFor();
    // As in etcd, a contender's key is the lock's name followed by its lease id in hex.
    for (const [name, lease, value] of [
      ['invoices', 0xa1, ''],
      ['invoices', 0xa2, ''],
      ['scheduler', 0xa3, 'worker-1'],
    ] as const) {
      await post(node, 'lease/grant', { ID: lease, TTL: 600 });
      await post(node, 'kv/put', { key: btoa(`${name}/${lease.toString(16)}`), value: btoa(value), lease });
    }
    await page.getByRole('row', { name: /^scheduler election worker-1 \d+ 0 a3 \d+ s of 600 s/ }).waitFor();
    expect(await headings(page)).toEqual([
      'Name',
      'Type',
      'Holder',
      'Fencing token',
      'Waiters',
      'Lease ID',
      'TTL remaining',
    ]);
    const tokenIn = async (name: RegExp): Promise<number> =>
      Number(await page.getByRole('row', { name }).getByRole('cell').nth(2).textContent());
    const firstToken = await tokenIn(/^invoices lock a1 \d+ 1 a1 /);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);

    await page.getByRole('navigation', { name: 'Cluster' }).getByRole('link', { name: 'Leases' }).click();
    await page.getByRole('button', { name: 'Enable editing' }).click();
    await page.getByRole('row', { name: /^a1 / }).getByRole('button', { name: 'Revoke…' }).click();
    expect(await headings(page)).toEqual(['Lease ID', 'TTL remaining', 'Keys', 'Actions']);
    await page.getByRole('button', { name: 'Revoke lease' }).click();
    await page.getByRole('link', { name: 'Locks' }).click();
    expect(await tokenIn(/^invoices lock a2 \d+ 0 a2 /)).toBeGreaterThan(firstToken);
    await page.close();
  });

  test('lists service instances, and shows one without its lease as critical', async () => {
    const node = await cluster.untilLeader(3);
    const page = await open(node);
    await page.getByRole('link', { name: 'Services' }).click();
    await page.getByText('No services yet').waitFor();
    const keys = new InstanceKeys();
    for (const [id, ttlMs] of [
      ['permanent', undefined],
      ['leased', 10_000],
      ['crashed', 10_000],
    ] as const) {
      const instance = serviceInstance({ service: 'orders', id, address: '10.0.0.7', port: 3000 });
      const value = btoa(encodeInstanceRecord({ instance, ttlMs }));
      await post(node, 'kv/put', { key: btoa(keys.record(instanceRecordName(instance))), value });
    }
    await post(node, 'kv/put', { key: btoa(`${keys.leases}${encodeURIComponent('orders/value/leased')}/1`) });
    await page.getByRole('link', { name: 'orders' }).click();
    for (const name of [
      /^leased Passing 10\.0\.0\.7:3000/,
      /^permanent Passing/,
      /^crashed Critical.*Its lease has expired/,
    ])
      await page.getByRole('row', { name }).waitFor();
    await page.close();
  });

  test('keeps the teaching pages apart from the operator’s pages in the navigation', async () => {
    const page = await open(cluster.nodes[0]!);
    const links = (name: string) => page.getByRole('navigation', { name }).getByRole('link');
    await links('Cluster').first().waitFor();
    expect([await links('Features').allTextContents(), await links('Cluster').allTextContents()]).toEqual([
      [
        'Overview',
        'Queues',
        'Workflows',
        'Schedules',
        'Cron jobs',
        'Streams',
        'Sagas',
        'Locks',
        'Services',
        'Cells',
        'Actors',
        'Instances',
      ],
      ['Members', 'Keys', 'Leases', 'Events', 'Ranges', 'Replicated stores', 'Backup', 'Lab'],
    ]);
    await links('Cluster').last().click();
    await links('Operate').waitFor();
    expect(await links('Learn').allTextContents()).toEqual([
      'Experiments',
      'Raft simulation',
      'CRDT simulation',
      'History checker',
    ]);
    expect(await links('Operate').allTextContents()).toEqual(['Dashboard']);
    await page.close();
  });

  test('causes no script errors or content security policy violations', () => {
    expect(complaints).toEqual([]);
  });
});
