import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AuditEntry } from '@quorate/cluster/core';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import { LivePages } from '@quorate/dashboard/cluster-api';
import { createNodeEnv } from '@quorate/env/node';
import { GrpcClient, PUT, WATCH } from '@quorate-private/bench/etcd-client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type HttpGateway, startHttpGateway } from '../../http/server.ts';
import { type EtcdGateway, startEtcdGateway } from '../index.ts';
import { PutRequest } from '../messages/kv.ts';
import { WatchCreateRequest, WatchRequest, type WatchResponse } from '../messages/watch.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const env = createNodeEnv({ log: { level: 'error' } });
const entries: AuditEntry[] = [];
const audit = (entry: AuditEntry): void => void entries.push(entry);
const passwords = {
  hash: async (password: string) => `of ${password}`,
  matches: async (password: string, hash: string) => hash === `of ${password}`,
  sign: (secret: string, text: string) => Buffer.from(`${secret}${text}`).toString('base64url').slice(-40),
  secret: () => 'secret',
};
let directory: string;
let node: CoreNode;
let etcd: EtcdGateway;
let pages: HttpGateway;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-audited-'));
  const listen = { host: '127.0.0.1', port: 0 };
  const initialCluster = { n: '127.0.0.1:1' };
  node = await startCoreNode(env, { name: 'n', dataDirectory: directory, listen, initialCluster, passwords });
  await (await node.client()).close();
  etcd = await startEtcdGateway(node.core, { ...listen, log, audit });
  const routes = new LivePages(node.core, { env, file: async () => undefined }, { log, audit, token: 'secret' });
  pages = await startHttpGateway(node.core, { ...listen, log, routes });
});
afterAll(async () => {
  await etcd.close();
  await pages.close();
  await node.stop();
  env[Symbol.dispose]();
  await rm(directory, { recursive: true, force: true });
});

/** Returns the entries recorded since the last call, without their undefined fields. */
const takeEntries = (): unknown[] => JSON.parse(JSON.stringify(entries.splice(0))) as unknown[];

async function json(port: number, path: string, body: object, token?: string): Promise<Record<string, unknown>> {
  const headers = token === undefined ? {} : { authorization: token };
  const url = `http://127.0.0.1:${port}${path}`;
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  return (await response.json()) as Record<string, unknown>;
}
const v3 = (path: string, body: object, token?: string) => json(etcd.address.port, `/v3/${path}`, body, token);

const a = Buffer.from('a').toString('base64');
const from = { address: '127.0.0.1' };

test('audits changes identically for gRPC, JSON and the dashboard, and does not audit reads', async () => {
  const client = await GrpcClient.connect(etcd.address);
  await client.unary(PUT, { ...PutRequest.create(), key: Buffer.from('a'), value: Buffer.from('a value') });
  client.close();
  await v3('kv/range', { key: a });
  await v3('kv/txn', { success: [{ requestRange: { key: a } }] });
  await v3('kv/txn', { success: [{ requestDeleteRange: { key: a, range_end: 'AA==' } }] });
  await json(pages.address.port, '/members?token=secret', { change: 'remove', id: 5 });
  expect(takeEntries()).toEqual([
    { protocol: 'etcd', ...from, command: 'put', keys: ['a'], revision: 2 },
    { protocol: 'json', ...from, command: 'txn', keys: [{ from: 'a' }], revision: 3 },
    {
      protocol: 'page',
      ...from,
      command: 'remove-member',
      about: 'member 5',
      error: expect.stringMatching(/no member/),
    },
  ]);
});

test('with authentication, records the user, logins and denied requests', async () => {
  for (const name of ['root', 'ann']) await v3('auth/user/add', { name, password: 'a secret' });
  await v3('auth/user/grant', { user: 'root', role: 'root' });
  await v3('auth/enable', {});
  expect(takeEntries()).toMatchObject([
    { command: 'add-user', about: 'user root' },
    { command: 'add-user', about: 'user ann' },
    { command: 'grant-role', about: 'user root, role root' },
    { command: 'enable' },
  ]);
  const { token } = await v3('auth/authenticate', { name: 'ann', password: 'a secret' });
  await v3('auth/authenticate', { name: 'ann', password: 'a guess' });
  await v3('kv/range', { key: a }, String(token));
  await v3('kv/put', { key: a, value: a }, String(token));
  await v3('kv/put', { key: a, value: a }, 'no token');
  const told = takeEntries();
  expect(told).toMatchObject([
    { user: 'ann', command: 'login' },
    { user: 'ann', command: 'login', error: expect.stringMatching(/invalid user ID/) },
    { user: 'ann', command: 'range', keys: ['a'], error: 'etcdserver: permission denied' },
    { user: 'ann', command: 'put', keys: ['a'], error: 'etcdserver: permission denied' },
    { command: 'put', keys: ['a'], error: 'etcdserver: invalid auth token' },
  ]);
  expect(JSON.stringify(told)).not.toMatch(new RegExp(`secret|guess|${token}`));
});

test('audits denied watches, and watches that end because a permission was revoked', async () => {
  const token = async (name: string): Promise<string> =>
    String((await v3('auth/authenticate', { name, password: 'a secret' }))['token']);
  const [root, ann] = [await token('root'), await token('ann')];
  await v3('auth/role/add', { name: 'reader' }, root);
  await v3('auth/role/grant', { name: 'reader', perm: { permType: 'READ', key: a } }, root);
  await v3('auth/user/grant', { user: 'ann', role: 'reader' }, root);
  const client = await GrpcClient.connect(etcd.address);
  takeEntries();
  const answers: WatchResponse[] = [];
  const listener = { message: (answer: WatchResponse) => answers.push(answer), ended() {} };
  const stream = client.stream(WATCH, listener, { metadata: ['token', ann] });
  const watch = (key: string, rangeEnd = ''): void => {
    const createRequest = { ...WatchCreateRequest.create(), key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
    stream.send({ ...WatchRequest.create(), createRequest });
  };
  watch('b', 'c');
  watch('a');
  await expect.poll(() => answers.length).toBe(2);
  const refusal = { protocol: 'etcd', ...from, user: 'ann', command: 'watch', error: 'etcdserver: permission denied' };
  expect(takeEntries()).toEqual([{ ...refusal, keys: [{ from: 'b', to: 'c' }] }]);
  await v3('auth/role/delete', { role: 'reader' }, root);
  await expect.poll(() => answers.length).toBe(3);
  expect(takeEntries()).toContainEqual({ ...refusal, keys: ['a'] });
  client.close();
});

test('audits denials however a service wraps them, and records a snapshot only if it was allowed', async () => {
  const { token } = await v3('auth/authenticate', { name: 'ann', password: 'a secret' });
  takeEntries();
  await v3('maintenance/hash', {}, String(token));
  await v3('election/leader', { name: a }, String(token));
  await v3('maintenance/snapshot', {}, String(token));
  expect(takeEntries()).toMatchObject([
    { command: 'hash-kv', error: 'auth: permission denied' },
    { command: 'leader', error: 'etcdserver: permission denied' },
    { command: 'snapshot', error: 'auth: permission denied' },
  ]);
});
