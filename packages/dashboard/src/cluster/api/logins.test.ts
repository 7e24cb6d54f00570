import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { type HttpGateway, startHttpGateway } from '@quorate/gateways/http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LivePages } from './live-pages.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const env = createNodeEnv({ log: { level: 'error' } });
const passwords = {
  hash: async (password: string) => `of ${password}`,
  matches: async (password: string, hash: string) => hash === `of ${password}`,
  sign: (secret: string, text: string) => Buffer.from(`${secret}${text}`).toString('base64url').slice(-40),
  secret: () => 'secret',
};
let directory: string;
let node: CoreNode;
let gateway: HttpGateway;
let url: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-logins-'));
  const listen = { host: '127.0.0.1', port: 0 };
  const initialCluster = { n: '127.0.0.1:1' };
  node = await startCoreNode(env, { name: 'n', dataDirectory: directory, listen, initialCluster, passwords });
  await (await node.client()).close();
  gateway = await startHttpGateway(node.core, {
    ...listen,
    log,
    routes: new LivePages(
      node.core,
      { env, ranges: node.ranges, file: async () => undefined },
      { log, hasSecurePeers: true },
    ),
  });
  url = `http://127.0.0.1:${gateway.address.port}`;
  const users = node.core.users!;
  await users.change({ action: 'add-user', user: 'root', password: 'r' });
  await users.change({ action: 'grant-role', user: 'root', role: 'root' });
  await users.change({ action: 'add-user', user: 'ann', password: 'a' });
  await users.change({ action: 'enable' });
});
afterAll(async () => {
  await gateway.close();
  await node.stop();
  env[Symbol.dispose]();
  await rm(directory, { recursive: true, force: true });
});

async function status(path: string, login?: string, body?: object): Promise<number> {
  const headers = login === undefined ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
  const asked = body === undefined ? { headers } : { headers, method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`${url}${path}`, asked);
  await response.arrayBuffer();
  if (response.status === 401) expect(response.headers.get('www-authenticate')).toMatch(/^Basic /);
  return response.status;
}

test("the dashboard requires a login, and applies the user's permissions", async () => {
  const put = { key: 'YQ==', value: 'YQ==' };
  for (const [path, body] of [
    ['/keys'],
    ['/leases'],
    ['/locks'],
    ['/services'],
    ['/ranges'],
    ['/copy'],
    ['/members', { change: 'lead', id: 1 }],
    ['/v3/kv/range', put],
    ['/v3/kv/put', put],
  ] as const) {
    expect([path, await status(path, undefined, body)]).toEqual([path, 401]);
  }
  expect(await status('/keys', 'root:wrong')).toBe(401);
  expect(await status('/v3/kv/put', 'root:wrong', put)).toBe(401);
  expect(await status('/v3/kv/put', 'root:r', put)).toBe(200);
  expect(await status('/keys', 'root:r')).toBe(200);
  expect(await status('/copy', 'root:r')).toBe(200);
  expect(await status('/v3/kv/put', 'ann:a', put)).toBe(403);
  expect(await status('/keys', 'ann:a')).toBe(400);
  const denied = await fetch(`${url}/keys`, { headers: { authorization: `Basic ${btoa('ann:a')}` } });
  expect(await denied.json()).toMatchObject({ code: 'permission-denied' });
  expect(await status('/ranges', 'root:r')).toBe(200);
  const ranges = await fetch(`${url}/ranges`, { headers: { authorization: `Basic ${btoa('ann:a')}` } });
  expect([ranges.status, await ranges.json()]).toMatchObject([400, { code: 'permission-denied' }]);
  expect(await status('/copy', 'ann:a')).toBe(403);
  for (const open of ['/health', '/ready', '/status', '/metrics', '/cluster']) expect(await status(open)).toBe(200);
});

test('/cluster reports that peers use TLS', async () => {
  expect(await (await fetch(`${url}/cluster`)).json()).toMatchObject({ hasSecurePeers: true });
});
