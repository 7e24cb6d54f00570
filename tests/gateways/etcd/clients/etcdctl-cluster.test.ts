/** Tests the user and member commands of `etcdctl` against a three-node cluster. */
import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../../free-ports.ts';
import { program } from '../../../servers/own-server.fixture.ts';
import { EtcdProcess } from '../etcd-process.fixture.ts';
import { QuorateEtcd } from '../quorate-etcd.fixture.ts';

const [etcdctl, etcdPath] = [program('etcdctl'), program('etcd')];
const isInstalled = etcdctl !== undefined && etcdPath !== undefined;
if (!isInstalled) console.warn('skipped: etcd or etcdctl is not installed');

/** Runs etcdctl, and returns its stdout, stderr and exit status as text. */
function run(url: string, line: string, input = ''): Promise<string> {
  const words = ['--endpoints', url, '--dial-timeout=60s', '--command-timeout=60s', ...line.split(' ')];
  return new Promise((resolve) => {
    const child = execFile(etcdctl!, words, { env: { ETCDCTL_API: '3' } }, (error, out, errors) => {
      // Drop its log lines, which contain timestamps.
      const printed = errors.split('\n').filter((each) => !each.startsWith('{"level"'));
      resolve(`${error?.code ?? 0}\n${out}${printed.join('\n')}`);
    });
    // A command that reads no input may have exited already.
    child.stdin!.on('error', () => {}).end(input);
  });
}

const ROOT = '--user root:secret';
const ANN = '--user ann:a';
const USERS = [
  'auth enable',
  'user add root --new-user-password=secret',
  'user add ann:a',
  'user add ann:a',
  'user add guest --no-password',
  'user list',
  'role add editor',
  'role add editor',
  'role add reader',
  'role grant-permission editor readwrite shop/ --prefix',
  'role grant-permission editor write log',
  'role grant-permission editor read m z',
  'role grant-permission reader read a --from-key',
  'role grant-permission nobody read a',
  'role get editor',
  'role get reader',
  'role revoke-permission editor log',
  'role revoke-permission editor log',
  'role list',
  'user grant-role ann editor',
  'user grant-role ann nobody',
  'user grant-role root root',
  'user get ann',
  'user get ann --detail',
  'auth enable',
  'put shop/a 1',
  `${ANN} put shop/a 1`,
  `${ANN} get shop/a`,
  `${ANN} put other 1`,
  `${ANN} user list`,
  '--user ann:wrong get shop/a',
  `${ROOT} user passwd ann --interactive=false\nnew`,
  `${ANN} get shop/a`,
  '--user ann:new get shop/a',
  `${ROOT} user revoke-role ann editor`,
  '--user ann:new get shop/a',
  `${ROOT} role delete editor`,
  `${ROOT} user delete ann`,
  `${ROOT} user delete root`,
  `${ROOT} auth disable`,
  'user get ann',
  'role get editor',
  'user list',
];

describe.skipIf(!isInstalled)('etcdctl with a cluster', () => {
  let cluster: QuorateEtcd;
  beforeAll(async () => {
    cluster = await QuorateEtcd.start({ nodes: 3 });
  });
  afterAll(() => cluster.stop());
  const leader = async (): Promise<string> => cluster.urls[await cluster.leader()]!;

  interface Listed {
    readonly id: string;
    readonly name: string;
    readonly state: string;
  }
  async function members(): Promise<Listed[]> {
    const [, ...lines] = (await run(await leader(), 'member list')).trim().split('\n');
    return lines.map((line) => {
      const [id, state, name] = line.split(', ') as [string, string, string];
      return { id, name, state };
    });
  }

  test('a learner is added, started with the printed variables, promoted, updated and removed', async () => {
    const [peer, client] = (await freePorts(2)) as [number, number];
    const added = await run(await leader(), `member add n3 --learner --peer-urls=http://127.0.0.1:${peer}`);
    const id = /Member +([0-9a-f]+) added to cluster/.exec(added)?.[1];
    expect({ added, id }).toMatchObject({ id: expect.any(String) });
    const variables = Object.fromEntries(
      [...added.matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, name, value]) => [name, value]),
    );
    const url = `http://127.0.0.1:${client}`;
    cluster.join(variables, url);
    while (!(await run(await leader(), `member promote ${id}`)).startsWith('0\n')) await pause(200);
    expect(await run(url, 'put through the-new-one')).toBe('0\nOK\n');
    // A new member serves requests before its name has been replicated to the others.
    while ((await members()).some(({ state }) => state === 'unstarted')) await pause(200);
    expect((await members()).map(({ name, state }) => `${name} ${state}`).sort()).toEqual(
      ['n0', 'n1', 'n2', 'n3'].map((name) => `${name} started`),
    );
    const other = 'http://127.0.0.1:1';
    expect(await run(await leader(), `member update ${id} --peer-urls=${other}`)).toMatch(/^0\nMember .* updated/);
    expect(await run(await leader(), 'member list')).toContain(other);
    expect(await run(await leader(), `member remove ${id}`)).toMatch(/^0\nMember .* removed/);
    expect(await members()).toHaveLength(3);
  });

  test('transfers leadership, and lists every endpoint of the cluster', async () => {
    const before = await cluster.leader();
    const next = (await members()).find(({ name }) => name === `n${(before + 1) % 3}`)!;
    const moved = await run(cluster.urls[before]!, `move-leader ${next.id}`);
    expect(moved).toMatch(/^0\nLeadership transferred from [0-9a-f]+ to [0-9a-f]+\n$/);
    expect(await cluster.leader()).toBe((before + 1) % 3);
    expect(await run(cluster.urls[before]!, `move-leader ${next.id}`)).toMatch(/no leader endpoint given/);
    for (const command of ['health', 'status', 'hashkv']) {
      const shown = await run(cluster.urls[0]!, `endpoint ${command} --cluster`);
      for (const url of cluster.urls) expect(shown).toContain(url);
    }
  });

  // This test must run last, because it leaves state behind.
  test('prints the same output for users, roles and authentication as with etcd', async () => {
    const etcd = await EtcdProcess.start(etcdPath!);
    const follower = cluster.urls[((await cluster.leader()) + 1) % 3]!;
    try {
      for (const command of USERS) {
        const [line, input] = command.split('\n');
        const urls = [`http://127.0.0.1:${etcd.port}`, follower];
        const [theirs, ours] = await Promise.all(urls.map((url) => run(url, line!, input)));
        expect({ command, printed: ours }).toEqual({ command, printed: theirs });
      }
    } finally {
      await etcd.stop();
    }
  }, 600_000);
});
