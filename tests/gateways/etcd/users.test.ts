/** Sends user, role and authenticated requests to a real etcd and to a Quorate node. Every response must match. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { type EtcdGateway, startEtcdGateway } from '@quorate/gateways/etcd';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { program } from '../../servers/own-server.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';

const etcdPath = program('etcd');
if (etcdPath === undefined) console.warn('skipped: etcd is not installed, so there is nothing to compare with');

const log = { debug() {}, info() {}, warn() {}, error() {} };
const b64 = (text: string): string => Buffer.from(text).toString('base64');
/** A fast fake. Password hashing is tested elsewhere. */
const passwords = {
  hash: async (password: string) => `of ${password}`,
  matches: async (password: string, hash: string) => hash === `of ${password}`,
  sign: (secret: string, text: string) => Buffer.from(`${secret}${text}`).toString('base64url').slice(-40),
  secret: () => 'secret',
};

/** Returns a seeded generator of random integers below `bound`. */
function numbers(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fff_ffff;
    return (state >>> 8) % bound;
  };
}

type Request = readonly [path: string, body: unknown];

const PASSWORDS: Readonly<Record<string, string>> = { root: 'r', ann: 'a', bob: 'b' };
const RANGES = [['a'], ['b'], ['a', 'c'], ['b', 'd'], ['c', 'e'], ['a', 'e'], ['c', '\0'], ['\0', '\0']] as const;

/** Generates a request that accesses keys or changes permissions. */
function request(below: (bound: number) => number): Request {
  const one = <T>(items: readonly T[]): T => items[below(items.length)]!;
  const [key, end] = one(RANGES);
  const range = { key: b64(key), ...(end === undefined ? {} : { range_end: b64(end) }) };
  const put = { key: b64(one(['a', 'b', 'c', 'd'])), value: b64('x') };
  const user = one(['ann', 'bob', 'nobody']);
  const role = one(['r1', 'r2', 'none']);
  return one<() => Request>([
    () => ['kv/range', range],
    () => ['kv/range', { ...range, serializable: true }],
    () => ['kv/put', put],
    () => ['kv/put', { ...put, prev_kv: true }],
    () => ['kv/deleterange', { ...range, prev_kv: below(2) === 0 }],
    () => ['kv/txn', { success: [{ request_put: put }], failure: [{ request_range: range }] }],
    () => ['kv/txn', { compare: [{ ...range, target: 'VERSION', version: '1' }], success: [{ request_put: put }] }],
    () => ['auth/user/get', { name: user }],
    () => ['auth/role/get', { role }],
    () => ['auth/user/list', {}],
    () => ['auth/role/list', {}],
    () => ['auth/user/grant', { user, role }],
    () => ['auth/user/revoke', { name: user, role }],
    () => ['auth/role/add', { name: role }],
    () => ['auth/role/delete', { role: one(['r2', 'none', 'root']) }],
    () => ['auth/role/grant', { name: role, perm: { permType: one(['READ', 'WRITE', 'READWRITE']), ...range } }],
    () => ['auth/role/grant', { name: role, perm: { permType: one(['READ', 'WRITE', 'READWRITE']), ...range } }],
    () => ['auth/role/revoke', { role, ...range }],
    () => ['auth/user/delete', { name: one(['root', 'nobody']) }],
  ])();
}

const SETUP: readonly Request[] = [
  ['auth/authenticate', { name: 'root', password: 'r' }],
  ['auth/enable', {}],
  ...Object.entries(PASSWORDS).map(([name, password]): Request => ['auth/user/add', { name, password }]),
  ['auth/user/add', { name: 'ann', password: 'a' }],
  ['auth/user/add', { name: '', password: 'a' }],
  ['auth/role/add', { name: '' }],
  ['auth/enable', {}],
  ['auth/user/grant', { user: 'root', role: 'root' }],
  ['auth/role/add', { name: 'r1' }],
  ['auth/role/grant', { name: 'r1', perm: { permType: 'READWRITE', key: b64('a'), range_end: b64('c') } }],
  ['auth/user/grant', { user: 'ann', role: 'r1' }],
  ['auth/enable', {}],
];

/** Removes the fields that differ between clusters. */
function normal(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normal);
  if (typeof value !== 'object' || value === null) return value;
  const skipped = ['cluster_id', 'member_id', 'raft_term', 'token'];
  const kept = Object.entries(value).filter(([name]) => !skipped.includes(name));
  return Object.fromEntries(kept.map(([name, inner]) => [name, normal(inner)]));
}

describe.skipIf(etcdPath === undefined)('users, against a real etcd', () => {
  const env = createNodeEnv({ log: { level: 'error' } });
  let directory: string;
  let etcd: EtcdProcess;
  let node: CoreNode;
  let gateway: EtcdGateway;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-users-'));
    etcd = await EtcdProcess.start(etcdPath!);
    const listen = { host: '127.0.0.1', port: 0 };
    const initialCluster = { n: '127.0.0.1:1' };
    node = await startCoreNode(env, { name: 'n', dataDirectory: directory, listen, initialCluster, passwords });
    await (await node.client()).close();
    gateway = await startEtcdGateway(node.core, { ...listen, log });
  }, 240_000);
  afterAll(async () => {
    await gateway.close();
    await node.stop();
    env[Symbol.dispose]();
    await etcd.stop();
    await rm(directory, { recursive: true, force: true });
  });

  const ask = async (
    base: string,
    [path, body]: Request,
    token: string | undefined,
  ): Promise<Record<string, string>> => {
    const headers: Record<string, string> = token === undefined ? {} : { authorization: token };
    const response = await fetch(`${base}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
    return { status: String(response.status), ...((await response.json()) as object) };
  };
  const bases = (): string[] => [etcd, gateway.address].map(({ host, port }) => `http://${host}:${port}`);

  async function same(asked: Request, who: string, tokens: readonly (string | undefined)[]): Promise<string[]> {
    const answers = await Promise.all(bases().map((base, i) => ask(base, asked, tokens[i])));
    const [theirs, ours] = answers.map(normal);
    expect({ who, asked, answer: ours }).toEqual({ who, asked, answer: theirs });
    return answers.map(({ token }) => token!);
  }

  test('every user gets the same responses from both servers', async () => {
    const none = [undefined, undefined];
    for (const asked of SETUP) await same(asked, 'nobody', none);
    const tokens = new Map<string, readonly (string | undefined)[]>([
      ['nobody', none],
      ['a liar', ['x.1', 'x.1']],
    ]);
    for (const [name, password] of Object.entries(PASSWORDS)) {
      tokens.set(name, await same(['auth/authenticate', { name, password }], name, none));
      await same(['auth/authenticate', { name, password: 'wrong' }], name, none);
    }
    const callers = ['root', 'root', 'root', 'ann', 'ann', 'ann', 'bob', 'bob', 'nobody', 'a liar'];
    for (const seed of [1, 2, 3]) {
      const below = numbers(seed);
      for (let step = 0; step < 100; step++) {
        const who = callers[below(callers.length)]!;
        await same(request(below), who, tokens.get(who)!);
      }
    }
    // Changing or removing a password invalidates the user's tokens.
    const root = tokens.get('root')!;
    await same(['auth/user/changepw', { name: 'ann', password: 'other' }], 'root', root);
    await same(['kv/range', { key: b64('a') }], 'ann', tokens.get('ann')!);
    await same(['auth/user/delete', { name: 'bob' }], 'root', root);
    await same(['kv/range', { key: b64('a') }], 'bob', tokens.get('bob')!);
    await same(['auth/disable', {}], 'root', root);
    // Clients that have a password recognise this refusal, and continue without a token.
    await same(['auth/authenticate', { name: 'root', password: PASSWORDS['root'] }], 'root', none);
    await same(['kv/range', { key: b64('a') }], 'nobody', none);
  }, 120_000);
});
