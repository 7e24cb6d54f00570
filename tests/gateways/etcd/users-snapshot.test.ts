/** Tests that users survive a migration from etcd to Quorate and back, using `etcdctl snapshot save` files. */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DatabaseReader } from '@quorate/gateways/etcd/snapshot';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { quorate } from '../../chaos/quorate-command.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';

const etcd = program('etcd');
const etcdctl = program('etcdctl');
const isMissing = etcd === undefined || etcdctl === undefined;
if (isMissing) console.warn('skipped: etcd and etcdctl are not installed');

const b64 = (text: string): string => Buffer.from(text).toString('base64');

interface Answer {
  readonly status: number;
  readonly body: Record<string, unknown>;
}
async function ask(port: number, path: string, body: unknown, token?: string): Promise<Answer> {
  const headers: Record<string, string> = token === undefined ? {} : { authorization: token };
  const url = `http://127.0.0.1:${port}/v3/${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), headers });
  const { header: _, ...rest } = (await response.json()) as Record<string, unknown>;
  return { status: response.status, body: rest };
}
async function must(port: number, path: string, body: unknown, token?: string): Promise<Answer> {
  const answer = await ask(port, path, body, token);
  expect(answer, `${path} ${JSON.stringify(body)}`).toMatchObject({ status: 200 });
  return answer;
}

/** Each user's password. Undefined for a user without one, who needs a client certificate. */
const PASSWORDS: Readonly<Record<string, string | undefined>> = {
  root: 'the root’s',
  ann: 'a',
  'Zoë of a/b:c %41.1': 'pässword "quoted" \\ $HOME',
  'web-1.example.org': undefined,
  idle: 'i',
};
type Range = readonly [key: string, end?: string];
const FROM_KEY = '\0';
const PERMISSIONS: readonly (readonly [role: string, type: string, ...range: Range])[] = [
  ['touching', 'READ', 'a', 'c'],
  ['touching', 'READ', 'c', 'e'],
  ['touching', 'WRITE', 'b', 'd'],
  ['touching', 'READWRITE', 'b'],
  ['touching', 'READ', 'b', 'b\0'],
  ['a prefix/ü', 'READWRITE', 'p/', 'p0'],
  ['from', 'READ', 'x', FROM_KEY],
  ['from', 'WRITE', '\0'],
];
const GRANTS: readonly (readonly [user: string, role: string])[] = [
  ['root', 'root'],
  ['ann', 'touching'],
  ['ann', 'from'],
  ['Zoë of a/b:c %41.1', 'a prefix/ü'],
  ['web-1.example.org', 'touching'],
];
const PROBES: readonly Range[] = [
  ...(['a', 'b', 'c', 'd', 'e', 'p', 'p/1', 'x', '\0'] as const).map((key) => [key] as const),
  ...([
    ['a', 'd'],
    ['a', 'e'],
    ['a', 'f'],
    ['b', 'd'],
    ['p/', 'p0'],
  ] as const),
  ...(['zz', 'w', '\0'] as const).map((key) => [key, FROM_KEY] as const),
];
const rangeOf = ([key, end]: Range) => ({ key: b64(key), ...(end === undefined ? {} : { range_end: b64(end) }) });

async function fill(port: number): Promise<void> {
  for (const [name, password] of Object.entries(PASSWORDS)) {
    await must(
      port,
      'auth/user/add',
      password === undefined ? { name, options: { no_password: true } } : { name, password },
    );
  }
  for (const name of ['touching', 'a prefix/ü', 'from', 'unused']) await must(port, 'auth/role/add', { name });
  for (const [name, permType, ...range] of PERMISSIONS) {
    await must(port, 'auth/role/grant', { name, perm: { permType, ...rangeOf(range) } });
  }
  for (const [user, role] of GRANTS) await must(port, 'auth/user/grant', { user, role });
  for (const key of ['a', 'b', 'c', 'd', 'p/1', 'x', 'zz']) {
    await must(port, 'kv/put', { key: b64(key), value: b64(key) });
  }
}

/**
 * Records the responses that each user, and an anonymous client, gets from a server. Users that cannot log in are not
 * probed.
 */
async function accessResults(port: number, isEnabled = true): Promise<readonly unknown[]> {
  const seen: unknown[] = [];
  const tokens = new Map<string, string | undefined>([['nobody', undefined]]);
  for (const [name, password] of Object.entries(PASSWORDS)) {
    const login = await ask(port, 'auth/authenticate', { name, password: password ?? '' });
    const token = login.body['token'] as string | undefined;
    seen.push([name, 'logs in', token !== undefined]);
    expect(token !== undefined, name).toBe(isEnabled && password !== undefined);
    if (token !== undefined) tokens.set(name, token);
  }
  seen.push(await ask(port, 'auth/authenticate', { name: 'ann', password: PASSWORDS['root'] }));
  for (const [name, token] of tokens) {
    const note = async (path: string, body: object) =>
      seen.push([name, path, body, await ask(port, path, body, token)]);
    for (const range of PROBES) {
      await note('kv/range', { ...rangeOf(range), count_only: true });
      // The failure branch never runs, but its permissions are still checked.
      await note('kv/txn', { failure: [{ request_delete_range: rangeOf(range) }] });
    }
    await note('auth/user/list', {});
    await note('auth/role/list', {});
    for (const user of Object.keys(PASSWORDS)) await note('auth/user/get', { name: user });
    for (const role of ['root', 'touching', 'a prefix/ü', 'from', 'unused']) await note('auth/role/get', { role });
  }
  return seen;
}

describe.skipIf(isMissing)('migrating users by snapshot from etcd and back', () => {
  let directory: string;
  let theirs: EtcdProcess;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-users-snapshot-'));
    theirs = await EtcdProcess.start(etcd!);
    await fill(theirs.port);
  }, 240_000);
  afterAll(async () => {
    await theirs?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  /** Saves a snapshot, and returns its stored users and etcd's hash of the keys. */
  async function save(port: number, file: string, user?: string): Promise<readonly unknown[]> {
    const args = ['--endpoints', `127.0.0.1:${port}`, ...(user === undefined ? [] : ['--user', user])];
    const run = async (...more: string[]): Promise<string> => {
      const env = { ...process.env, ETCDCTL_API: '3' };
      return (await promisify(execFile)(etcdctl!, [...args, ...more], { env })).stdout;
    };
    await run('snapshot', 'save', file);
    const content = await readFile(file);
    const read = (at: number, length: number) => content.subarray(at, at + length);
    const { storedUsers } = new DatabaseReader({ sizeBytes: content.length, read });
    const [{ HashKV }] = JSON.parse(await run('endpoint', 'hashkv', '-w', 'json'));
    return [storedUsers, HashKV.hash];
  }

  /** Migrates to Quorate and back, and returns the access results of each of the three servers. */
  async function roundTrip(name: string, isEnabled: boolean): Promise<readonly (readonly unknown[])[]> {
    const login = isEnabled ? `root:${PASSWORDS['root']}` : undefined;
    const first = join(directory, `${name}.db`);
    const second = join(directory, `${name}-back.db`);
    const seen = [await accessResults(theirs.port, isEnabled)];
    const kept = await save(theirs.port, first, login);
    await using cluster = await ProcessCluster.prepare(1);
    const [node] = cluster.nodes;
    const restored = await quorate(['snapshot', 'restore', first, '--config', node!.configFile]);
    expect(restored.err).toBe('');
    expect(restored.out).toContain(`restored 5 etcd users with their passwords and roles; `);
    cluster.spawn(node!);
    await cluster.untilLeader();
    seen.push(await accessResults(node!.etcdPort, isEnabled));
    const [users, hash] = await save(node!.etcdPort, second, login);
    // The new cluster generates its own token secret, which increases the auth revision.
    expect([{ ...(users as object), authRevision: expect.any(Number) }, hash]).toEqual([
      { ...(kept[0] as object), authRevision: expect.any(Number) },
      kept[1],
    ]);
    const last = await EtcdProcess.restored(etcd!, etcdctl!, second);
    try {
      seen.push(await accessResults(last.port, isEnabled));
    } finally {
      await last.stop();
    }
    return seen;
  }

  test('with authentication disabled, users are preserved until it is enabled', async () => {
    const [first, ours, last] = await roundTrip('off', false);
    expect(ours).toEqual(first);
    expect(last).toEqual(first);
  }, 240_000);

  test('users keep their passwords and permissions', async () => {
    await must(theirs.port, 'auth/enable', {});
    const [first, ours, last] = await roundTrip('on', true);
    expect(ours).toEqual(first);
    expect(last).toEqual(first);
  }, 240_000);
});
