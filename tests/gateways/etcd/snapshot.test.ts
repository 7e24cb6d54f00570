import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type EtcdGateway, startEtcdGateway } from '@quorate/gateways/etcd';
import { DatabaseReader } from '@quorate/gateways/etcd/snapshot';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  COMPACT,
  DELETE_RANGE,
  GrpcClient,
  HASH_KV,
  LEASE_GRANT,
  LEASE_TIME_TO_LIVE,
  PUT,
  RANGE,
  TXN,
} from '../../../bench/etcd-client/index.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { MemoryCore } from '../memory-core.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';

const etcd = program('etcd');
const etcdctl = program('etcdctl');
const isMissing = etcd === undefined || etcdctl === undefined;
if (isMissing) console.warn('skipped: etcd and etcdctl are not installed');

const log = { debug() {}, info() {}, warn() {}, error() {} };
const bytes = (text: string): Buffer => Buffer.from(text);
const put = (key: string, value: string, lease = 0) => ({
  ...PUT.request.create(),
  ...{ key: bytes(key), value: bytes(value), lease },
});

/** Writes a varied data set: history, leases, deletions, transactions and values of many sizes. */
async function fill(client: GrpcClient): Promise<void> {
  await client.unary(LEASE_GRANT, { id: 77, ttl: 5000 });
  for (let i = 0; i < 400; i++) {
    await client.unary(PUT, put(`key${i % 300}`, `${i}`.repeat((i * i) % 3000), i % 7 === 0 ? 77 : 0));
  }
  await client.unary(PUT, put('large', 'x'.repeat(1_000_000)));
  await client.unary(PUT, put('empty', ''));
  await client.unary(DELETE_RANGE, { key: bytes('key1'), rangeEnd: bytes('key15'), prevKv: false });
  const op = (key: string) => ({
    ...{ requestRange: undefined, requestDeleteRange: undefined, requestTxn: undefined },
    requestPut: put(key, 'together'),
  });
  await client.unary(TXN, { compare: [], success: [op('a'), op('key7'), op('z')], failure: [] });
}

const hashOf = async (client: GrpcClient, revision = 0): Promise<number> =>
  (await client.unary(HASH_KV, { revision })).hash;

describe.skipIf(isMissing)('a snapshot over etcd’s protocol', () => {
  let directory: string;
  let memory: MemoryCore;
  let gateway: EtcdGateway;
  let ours: GrpcClient;
  let theirs: EtcdProcess;
  let client: GrpcClient;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-etcd-snapshot-'));
    memory = new MemoryCore();
    gateway = await startEtcdGateway(memory.core, { host: '127.0.0.1', port: 0, log });
    ours = await GrpcClient.connect(gateway.address);
    theirs = await EtcdProcess.start(etcd!);
    client = await GrpcClient.connect(theirs);
  });
  afterAll(async () => {
    ours.close();
    client.close();
    await gateway.close();
    memory[Symbol.dispose]();
    await theirs.stop();
    await rm(directory, { recursive: true, force: true });
  });

  const ctl = async (...args: string[]): Promise<string> => await ctlAt(gateway.address, ...args);
  const ctlAt = async (to: { readonly host: string; readonly port: number }, ...args: string[]): Promise<string> => {
    const env = { ...process.env, ETCDCTL_API: '3' };
    const endpoint = `${to.host}:${to.port}`;
    return (await promisify(execFile)(etcdctl!, ['--endpoints', endpoint, ...args], { env })).stdout;
  };

  test('equal histories have equal hashes, before and after compaction', async () => {
    await fill(ours);
    await fill(client);
    expect(await hashOf(ours)).toBe(await hashOf(client));
    expect(await hashOf(ours, 200)).toBe(await hashOf(client, 200));
    for (const one of [ours, client]) await one.unary(COMPACT, { revision: 350, physical: true });
    expect(await hashOf(ours)).toBe(await hashOf(client));
    expect(await hashOf(ours, 360)).toBe(await hashOf(client, 360));
    const refusal = (one: GrpcClient) => hashOf(one, 350).catch((error: Error) => error.message);
    expect(await refusal(ours)).toBe(await refusal(client));
  });

  test('etcdctl saves and reads it, and an etcd restored from it has the same keys and leases', async () => {
    const file = join(directory, 'snapshot.db');
    await ctl('snapshot', 'save', file);
    const status = JSON.parse(await ctl('snapshot', 'status', file, '-w', 'json'));
    expect(status.revision).toBe(memory.machine.revision);
    // The file ends with a 32-byte checksum.
    expect((await stat(file)).size).toBe(status.totalSize + 32);
    const restored = await EtcdProcess.restored(etcd!, etcdctl!, file);
    const other = await GrpcClient.connect(restored);
    try {
      expect(await hashOf(other)).toBe(await hashOf(ours));
      const everything = { ...RANGE.request.create(), key: Buffer.alloc(1), rangeEnd: Buffer.alloc(1) };
      for (const revision of [0, 360]) {
        const [expected, found] = await Promise.all(
          [ours, other].map(async (one) => (await one.unary(RANGE, { ...everything, revision })).kvs),
        );
        expect(JSON.stringify(found)).toBe(JSON.stringify(expected));
      }
      const lease = await other.unary(LEASE_TIME_TO_LIVE, { id: 77, keys: true });
      expect(lease).toMatchObject({ grantedTtl: 5000 });
      expect(lease.keys.length).toBe(memory.machine.lease(77)!.keys.size);
      const { header } = await other.unary(PUT, put('goes', 'on'));
      expect(header?.revision).toBe(memory.machine.revision + 1);
    } finally {
      other.close();
      await restored.stop();
    }
  });

  test('the JSON gateway returns the same file', async () => {
    const file = join(directory, 'same.db');
    await ctl('snapshot', 'save', file);
    const { host, port } = gateway.address;
    const answer = await fetch(`http://${host}:${port}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
    const parts = (await answer.text())
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).result);
    const content = Buffer.concat(parts.map(({ blob }) => Buffer.from(blob, 'base64')));
    expect(content.equals(await readFile(file))).toBe(true);
    expect(Number(parts[0].remaining_bytes)).toBeGreaterThan(1_000_000);
  });

  test('a round trip from etcd through Quorate keeps the hash, all history and the leases', async () => {
    const first = join(directory, 'theirs.db');
    await ctlAt(theirs, 'snapshot', 'save', first);
    const expected = await hashOf(client);
    using middle = new MemoryCore();
    const file = await readFile(first);
    const read = (at: number, length: number) => file.subarray(at, at + length);
    await middle.machine.restore(new DatabaseReader({ sizeBytes: file.length, read }).snapshot());
    const between = await startEtcdGateway(middle.core, { host: '127.0.0.1', port: 0, log });
    const second = join(directory, 'back.db');
    const asked = await GrpcClient.connect(between.address);
    try {
      expect(await hashOf(asked)).toBe(expected);
      expect(await hashOf(asked, 360)).toBe(await hashOf(client, 360));
      await ctlAt(between.address, 'snapshot', 'save', second);
    } finally {
      asked.close();
      await between.close();
    }
    const last = await EtcdProcess.restored(etcd!, etcdctl!, second);
    const other = await GrpcClient.connect(last);
    try {
      expect(await hashOf(other)).toBe(expected);
      const leases = [client, other].map((one) => one.unary(LEASE_TIME_TO_LIVE, { id: 77, keys: true }));
      const [before, after] = (await Promise.all(leases)).map(({ keys }) => keys.map(String).sort());
      expect(after).toEqual(before);
    } finally {
      other.close();
      await last.stop();
    }
  });
});
