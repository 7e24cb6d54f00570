import { LivePages } from '@quorate/dashboard/cluster-api';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FakeCore } from '../etcd/testing/fake-core.fixture.ts';
import { type HttpGateway, startHttpGateway } from './server.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const env = createNodeEnv({ log: { level: 'error' } });
const fake = new FakeCore();
let gateway: HttpGateway;
let url: string;

beforeAll(async () => {
  const file = async (name: string) =>
    name === 'live.html' ? { body: Buffer.from('<p>here'), headers: { 'content-type': 'text/html' } } : undefined;
  gateway = await startHttpGateway(fake.core, {
    host: '127.0.0.1',
    port: 0,
    log,
    routes: new LivePages(fake.core, { env, file }, { log, token: 'secret' }),
  });
  url = `http://127.0.0.1:${gateway.address.port}`;
});
afterAll(async () => {
  await gateway.close();
  env[Symbol.dispose]();
});

const PUT = { method: 'POST', body: JSON.stringify({ key: 'YQ==', value: 'YQ==' }) };

test('the root redirects browsers to the dashboard, and lists the routes for other clients', async () => {
  const person = await fetch(url, { headers: { accept: 'text/html,*/*' } });
  expect([person.url, await person.text()]).toEqual([`${url}/lab/live.html`, '<p>here']);
  const program = await fetch(url);
  expect([program.status, await program.text()]).toEqual([404, expect.stringContaining('try /health, /ready')]);
  expect((await fetch(`${url}/lab/other.html`)).status).toBe(404);
  expect((await fetch(`${url}/health`, { method: 'POST' })).status).toBe(405);
});

test('the redirect keeps the access token', async () => {
  const response = await fetch(`${url}/?token=secret`, { headers: { accept: 'text/html' } });
  expect(response.url).toBe(`${url}/lab/live.html?token=secret`);
});

test('a change needs the access token, even from this machine, and must not come from another site', async () => {
  const refused = await fetch(`${url}/v3/kv/put`, PUT);
  expect([refused.status, await refused.text()]).toEqual([403, expect.stringContaining('dashboard.token')]);
  expect((await fetch(`${url}/v3/kv/range`, PUT)).status).toBe(200);
  const crossSite = { ...PUT, headers: { origin: 'http://pages.example' } };
  expect((await fetch(`${url}/v3/kv/put?token=secret`, crossSite)).status).toBe(403);
  expect(fake.writes).toHaveLength(0);
  expect((await fetch(`${url}/v3/kv/put?token=secret`, PUT)).status).toBe(200);
  expect(fake.writes).toHaveLength(1);
});

test('invalid requests are rejected with a reason', async () => {
  const said = async (path: string): Promise<unknown[]> => {
    const response = await fetch(`${url}/${path}`);
    return [response.status, await response.text()];
  };
  expect(await said('keys?under=*')).toEqual([400, expect.stringContaining('under: expected base64url')]);
  expect(await said('keys?rows=0')).toEqual([400, expect.stringContaining('rows: expected a whole number from 1')]);
  for (const body of ['nonsense', '[]', '{"under": 7}', '{"change": "lead"}']) {
    const path = body.includes('change') ? 'members' : 'keys';
    const refused = await fetch(`${url}/${path}?token=secret`, { method: 'POST', body });
    expect([body, refused.status, await refused.text()]).toEqual([
      body,
      400,
      expect.stringMatching(/expected|no member/),
    ]);
  }
  expect(await said('members')).toEqual([405, expect.any(String)]);
  expect(await said('v3/kv/put')).toEqual([405, expect.stringContaining('accepts POST, not GET')]);
  expect(await said('v3/auth/user/list')).toEqual([404, expect.any(String)]);
});
