/**
 * Runs a program that uses the Python etcd3 client against a real etcd and a Quorate follower, and compares the output.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { program } from '../../../servers/own-server.fixture.ts';
import { EtcdProcess } from '../etcd-process.fixture.ts';
import { QuorateEtcd } from '../quorate-etcd.fixture.ts';

const run = promisify(execFile);
/** The system Python, which can import Debian's Python packages. */
const PYTHON = '/usr/bin/python3';
const SCRIPT = fileURLToPath(new URL('./python-client.py', import.meta.url));
const etcdPath = program('etcd');
const hasClient = await run(PYTHON, ['-c', 'import etcd3']).then(
  () => true,
  () => false,
);
const isInstalled = etcdPath !== undefined && hasClient;
if (!isInstalled) console.warn('skipped: etcd or python3-etcd3 is not installed');

const b64 = (text: string): string => Buffer.from(text).toString('base64');

describe.skipIf(!isInstalled)('Python’s client', () => {
  let etcd: EtcdProcess;
  let cluster: QuorateEtcd;
  /** The URLs of etcd and of a Quorate follower. */
  let urls: readonly string[];
  beforeAll(async () => {
    [etcd, cluster] = await Promise.all([EtcdProcess.start(etcdPath!), QuorateEtcd.start({ nodes: 3 })]);
    urls = [`http://127.0.0.1:${etcd.port}`, cluster.urls[((await cluster.leader()) + 1) % 3]!];
  }, 300_000);
  afterAll(async () => {
    await etcd.stop();
    await cluster.stop();
  });

  async function told(...who: readonly string[]): Promise<readonly string[][]> {
    const outputs = urls.map(async (url) => (await run(PYTHON, [SCRIPT, new URL(url).port, ...who])).stdout);
    return (await Promise.all(outputs)).map((text) => text.split('\n'));
  }

  test('gets the same results for keys, transactions, leases, watches, locks and maintenance', async () => {
    const [theirs, ours] = await told();
    expect(ours).toEqual(theirs);
    expect(ours!.length).toBe(40);
  });

  test('gets the same results with authentication enabled', async () => {
    const steps: readonly (readonly [path: string, body: object])[] = [
      ['user/add', { name: 'root', password: 'r' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['role/add', { name: 'mine' }],
      ['role/grant', { name: 'mine', perm: { permType: 'READWRITE', key: b64('mine/'), range_end: b64('mine0') } }],
      ['user/add', { name: 'ann', password: 'a' }],
      ['user/grant', { user: 'ann', role: 'mine' }],
      ['enable', {}],
    ];
    for (const [path, body] of steps) for (const url of urls) await cluster.ask(`auth/${path}`, body, url);
    const [theirs, ours] = await told('ann', 'a');
    expect(ours).toEqual(theirs);
    expect(ours!.length).toBe(7);
  });
});
