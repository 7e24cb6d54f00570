import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { EtcdData } from '@quorate/engines/etcd';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GrpcClient, LEASE_GRANT } from '../../../bench/etcd-client/index.ts';
import { COMMAND } from '../../../tools/test/command.ts';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { quorate } from '../../chaos/quorate-command.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';

const etcd = program('etcd');
const etcdctl = program('etcdctl');
const isMissing = etcd === undefined || etcdctl === undefined;
if (isMissing) console.warn('skipped: etcd and etcdctl are not installed');

const ALL = { key: Buffer.alloc(1), end: Buffer.alloc(1) };
const urlOf = (port: number): string => `http://127.0.0.1:${port}`;
const dataAt = (port: number): EtcdData => new EtcdData({ endpoints: [urlOf(port)] });
const put = (key: string, value: string, lease = 0n) =>
  ({ kind: 'put', key: Buffer.from(key), value: Buffer.from(value), lease }) as const;

async function contentOf(data: EtcdData): Promise<string[]> {
  const page = await data.page(ALL, 0n, 1000);
  return page!.items.map(({ key, value, lease }) => `${key}=${value} ${lease > 0n ? 'leased' : ''}`);
}

describe.skipIf(isMissing)('migrating a live cluster', () => {
  let theirs: EtcdProcess;
  let cluster: ProcessCluster;
  beforeAll(async () => {
    [theirs, cluster] = await Promise.all([EtcdProcess.start(etcd!), ProcessCluster.start(1)]);
  }, 240_000);
  afterAll(async () => {
    await theirs.stop();
    await cluster[Symbol.asyncDispose]();
  });

  test('copies users without their passwords on request, with authentication enabled on both sides', async () => {
    const source = await EtcdProcess.start(etcd!);
    const ctl = (port: number, ...words: string[]) =>
      promisify(execFile)(etcdctl!, ['--endpoints', `127.0.0.1:${port}`, ...words], { env: { ETCDCTL_API: '3' } });
    await using own = await ProcessCluster.start(1);
    const [node] = own.nodes;
    const endpoints = ['--endpoints', own.endpoints.join()];
    const from = ['import', ...endpoints, '--from-etcd', urlOf(source.port)];
    try {
      for (const user of ['root:r', 'ann:a']) await ctl(source.port, 'user', 'add', user);
      await ctl(source.port, 'role', 'add', 'shop');
      await ctl(source.port, 'role', 'grant-permission', 'shop', 'readwrite', 'shop/', '--prefix');
      await ctl(source.port, 'role', 'grant-permission', 'shop', 'read', 'x', '--from-key');
      await ctl(source.port, 'user', 'grant-role', 'ann', 'shop');
      await ctl(source.port, 'user', 'grant-role', 'root', 'root');
      await ctl(source.port, 'put', 'shop/a', '1');
      const plain = await quorate([...from, '--dry-run']);
      expect(plain.err).toMatch(/has 2 users, which are not copied: add --users to copy them without passwords/);
      await ctl(source.port, 'auth', 'enable');
      // A user that can only read keys can still import them, and the output does not mention users.
      const ann = { ETCDCTL_USER: 'ann:a' };
      const some = await quorate([...from, '--prefix', 'shop/', '--dry-run'], { environment: ann });
      expect(some).toMatchObject({ status: 0, err: '' });
      expect((await quorate([...from, '--users'], { environment: ann })).err).toMatch(
        /etcd: etcdserver: permission denied/,
      );

      writeFileSync(join(own.directory, 'password'), 'r\n');
      const root = ['--etcd-user', 'root', '--etcd-password-file', join(own.directory, 'password')];
      const copied = await quorate([...from, ...root, '--users', '--json']);
      expect(JSON.parse(copied.out)).toMatchObject({ keys: 1, users: 2, roles: 1 });
      expect(copied.err).toMatch(
        /copied 2 users and 1 roles, without passwords: set each with quorate user password NAME/,
      );
      for (const [name, input] of [
        ['root', 'R'],
        ['ann', 'A'],
      ] as const)
        expect(await quorate(['user', 'password', name, ...endpoints], { input })).toMatchObject({ status: 0 });
      expect(await quorate(['auth', 'enable', ...endpoints])).toMatchObject({ status: 0 });
      for (const environment of [{}, { QUORATE_USER: 'ann', QUORATE_PASSWORD: 'A' }])
        expect(await quorate(['health', ...endpoints], { environment })).toMatchObject({ status: 0 });
      const locks = (login: string) => quorate(['locks', '--engine', `quorate://${login}@${own.endpoints.join()}`]);
      expect([(await locks('root:R')).status, (await locks('root:wrong')).status]).toEqual([0, 1]);
      expect((await ctl(node!.etcdPort, '--user', 'ann:A', 'get', 'shop/a')).stdout).toBe('shop/a\n1\n');
      await expect(ctl(node!.etcdPort, '--user', 'ann:A', 'put', 'x', '1')).rejects.toThrow(/permission denied/);

      // Export back to etcd, now with authentication enabled on Quorate.
      await ctl(source.port, '--user', 'root:r', 'auth', 'disable');
      const other = await EtcdProcess.start(etcd!);
      try {
        const to = ['export', ...endpoints, '--to-etcd', urlOf(other.port), '--users'];
        const environment = { QUORATE_USER: 'root', QUORATE_PASSWORD: 'R' };
        expect(await quorate(to, { environment })).toMatchObject({ status: 0 });
        const again = await quorate([...to, '--continue'], { environment });
        expect(again).toMatchObject({ status: 0 });
        const roles = [source, other].map(({ port }) => ctl(port, 'role', 'get', 'shop'));
        const [before, after] = (await Promise.all(roles)).map(({ stdout }) => stdout);
        expect(after).toBe(before);
        expect((await ctl(other.port, 'user', 'get', 'ann')).stdout).toMatch(/Roles: shop/);
      } finally {
        await other.stop();
      }
    } finally {
      await source.stop();
    }
  }, 240_000);

  test('imports from etcd, follows changes until the cutover, and exports to another etcd', async () => {
    const [source, own] = [dataAt(theirs.port), dataAt(cluster.nodes[0]!.etcdPort)];
    const client = await GrpcClient.connect(theirs);
    // An id generated by etcd is longer than 53 bits.
    await client.unary(LEASE_GRANT, { id: 0, ttl: 500 });
    await client.unary(LEASE_GRANT, { id: 2 ** 60, ttl: 500 });
    client.close();
    await source.write(Array.from({ length: 120 }, (_, i) => put(`k${i}`, `${i}`, i % 40 === 0 ? 2n ** 60n : 0n)));
    const endpoints = ['--endpoints', cluster.endpoints.join()];
    const from = ['import', ...endpoints, '--from-etcd', urlOf(theirs.port)];
    const dry = await quorate([...from, '--dry-run']);
    expect(dry.out).toMatch(/^would copy 120 keys \(.*\) with 1 leases: 120 written, 0 deleted; as of revision 2\n$/);
    expect(await contentOf(own)).toEqual([]);

    const child = spawn(process.execPath, [COMMAND, ...from, '--follow'], { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(child, 'exit');
    let printed = '';
    child.stdout.on('data', (chunk) => {
      printed += chunk;
    });
    await expect
      .poll(() => printed, { timeout: 30_000 })
      .toMatch(/^in sync at revision 2; replicating changes until Ctrl-C\n/);
    await source.write([put('k1', 'changed'), put('new', '1'), { kind: 'delete', key: Buffer.from('k2') }]);
    await expect.poll(() => contentOf(own), { timeout: 30_000 }).toEqual(await contentOf(source));
    child.kill('SIGINT');
    expect(await ended).toEqual([0, null]);
    expect(printed).toMatch(/\ncopied 120 keys .* as of revision 3\n$/);

    for (const side of [source, own]) {
      const { revision } = (await side.page(ALL, 0n, 0))!;
      expect([await side.hasLater(ALL, revision - 1n), await side.hasLater(ALL, revision)]).toEqual([true, false]);
    }

    const again = await quorate(from);
    expect([again.status, again.err]).toEqual([1, expect.stringMatching(/this cluster is not empty: it has 120 keys/)]);

    const other = await EtcdProcess.start(etcd!);
    try {
      const back = await quorate(['export', ...endpoints, '--to-etcd', urlOf(other.port), '--json']);
      expect(JSON.parse(back.out)).toMatchObject({ keys: 120, written: 120, deleted: 0, leases: 1 });
      expect(await contentOf(dataAt(other.port))).toEqual(await contentOf(source));
    } finally {
      await other.stop();
    }
    const unreachable = await quorate(['export', ...endpoints, '--to-etcd', urlOf(other.port)]);
    expect([unreachable.status, unreachable.err]).toEqual([1, expect.stringMatching(/etcd: 127.0.0.1:\d+: .*REFUSED/)]);
  }, 120_000);
});
