/** The features on a node's own dashboard, and the members on a dashboard that is a client of the cluster. */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Session, View } from '@quorate/dashboard/internal';
import { type RunningNode, startNode } from 'quorate';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';

const OWN = { 'x-quorate-dashboard': '1' };
const JOBS = 'api=view&section=queues&queue=emails';
const PAUSE = 'api=action&section=queues&action=pause&queue=emails';
const WAIT = { timeout: 60_000 };

const directory = mkdtempSync(join(tmpdir(), 'quorate-node-dashboard-'));
const auditLog = join(directory, 'audit.log');
const tokenFile = join(directory, 'n1/dashboard.token');
const withToken = () => ({ 'x-quorate-token': readFileSync(tokenFile, 'utf8') });
let node: RunningNode;
let shared: Coordinator;

beforeAll(async () => {
  const [port, httpPort] = (await freePorts(2)) as [number, number];
  const initialCluster = { n1: `127.0.0.1:${port}` };
  const dataDir = join(directory, 'n1');
  node = await startNode({ name: 'n1', dataDir, port, httpPort, initialCluster, auditLog, logLevel: 'error' });
  shared = await node.shared();
  await shared.queue('emails').add({ to: 'ann@example.com' });
});
afterAll(async () => {
  await node?.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function send(
  query: string,
  headers: Record<string, string> = withToken(),
): Promise<{ status: number; text: string }> {
  const method = query.includes('api=action') ? 'POST' : 'GET';
  const url = `http://${node.addresses.http}/lab/live.html?${query}`;
  const response = await fetch(url, { method, headers: { ...OWN, ...headers } });
  return { status: response.status, text: await response.text() };
}

const as = (user: string, password = 'secret') => ({ authorization: `Basic ${btoa(`${user}:${password}`)}` });
const isPaused = async (): Promise<boolean> => (await shared.queue('emails').counts()).isPaused;

test('a node shows every section, and runs actions on the features in its cluster', async () => {
  const { cluster, sections }: Session = JSON.parse((await send('api=session')).text);
  expect(cluster).toBe('node');
  for (const { id } of sections) expect(await send(`api=view&section=${id}`), id).toMatchObject({ status: 200 });
  expect((await send(JOBS)).text).toContain('ann@example.com');
  expect([(await send(PAUSE)).status, await isPaused()]).toEqual([200, true]);
  await shared.queue('emails').resume();

  await using _ = await shared.cron('report', { everyMs: 86_400_000 }, () => {});
  expect((await send('api=action&section=cron&action=pause&job=report')).status).toBe(200);
  expect(await shared.cronJobs()).toMatchObject([{ isPaused: true }]);
});

test('without authentication, a node refuses actions that lack its token or come from other sites', async () => {
  expect(statSync(tokenFile).mode & 0o777).toBe(0o600);
  expect(JSON.parse((await send('api=session', {})).text)).toMatchObject({ isReadOnly: true });
  for (const headers of [{}, { ...withToken(), origin: 'http://other.test' }])
    expect([(await send(PAUSE, headers)).status, await isPaused()]).toEqual([403, false]);
});

test('a mounted dashboard shows the members of its cluster, and none of its keys', async () => {
  const page = dashboard(shared, { authorize: () => true });
  const get = async (path: string) => page(new Request(`http://shop.test/${path}`, { headers: OWN }));
  expect(await (await get('?api=session')).json()).toMatchObject({ cluster: 'client' });
  await expect
    .poll(async () => (await get('?api=cluster')).json(), WAIT)
    .toMatchObject({ members: [{ name: 'n1', problem: null, said: { role: 'leader' } }] });
  const { blocks }: View = await (await get('?api=view&section=overview')).json();
  expect(JSON.stringify(blocks)).toMatch(/Unhealthy members.*Leader at 127/);
  expect((await get('?api=view&section=keys')).status).toBe(404);
});

test('with authentication, each user sees and changes only what their role permits', async () => {
  const { cluster } = await node.client();
  for (const user of ['root', 'writer', 'reader', 'stranger']) {
    await cluster.changeUsers({ action: 'add-user', user, password: 'secret' });
    await cluster.changeUsers({ action: 'add-role', role: user });
    await cluster.changeUsers({ action: 'grant-role', user, role: user });
  }
  const range = { key: Buffer.from('quorate'), rangeEnd: Buffer.from('quoratf') };
  await cluster.changeUsers({ action: 'permit', role: 'writer', permission: { ...range, access: 'read-write' } });
  await cluster.changeUsers({ action: 'permit', role: 'reader', permission: { ...range, access: 'read' } });
  await cluster.changeUsers({ action: 'enable' });

  const statuses = async (query: string, ...logins: Record<string, string>[]): Promise<number[]> =>
    (await Promise.all(logins.map((login) => send(query, login)))).map(({ status }) => status);
  const denied = [{}, as('reader', 'wrong'), as('stranger')];
  expect(await statuses('', {})).toEqual([200]);
  expect(await statuses(JOBS, ...denied, as('reader'))).toEqual([401, 401, 403, 200]);
  expect(await statuses(`api=session&${JOBS}`, {})).toEqual([401]);
  const { sections }: Session = JSON.parse((await send('api=session')).text);
  for (const { id } of sections) expect(await statuses(`api=view&section=${id}`, as('reader')), id).toEqual([200]);
  expect((await send('api=view&section=overview', as('reader'))).text).toContain('emails');
  const overview = (await send('api=view&section=overview', as('stranger'))).text;
  expect([overview.includes('emails'), overview.includes('permission denied')]).toEqual([false, true]);

  expect(await statuses(PAUSE, ...denied, as('reader'))).toEqual([401, 401, 403, 403]);
  expect((await send(JOBS, as('reader'))).text).not.toContain('Paused');
  expect(await statuses(PAUSE, as('writer'))).toEqual([200]);
  expect((await send(JOBS, as('reader'))).text).toContain('Paused');
  await expect.poll(() => readFileSync(auditLog, 'utf8'), WAIT).toMatch(/writer.*queues-pause.*queue=emails/);

  const root = await node.client({ user: 'root', password: 'secret' });
  await root.cluster.changeUsers({ action: 'revoke-role', user: 'reader', role: 'reader' });
  expect(await statuses(JOBS, as('reader'))).toEqual([403]);
});
