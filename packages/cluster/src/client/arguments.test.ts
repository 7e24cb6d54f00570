import { expect, test } from 'vitest';
import { SimCluster } from '../node/cluster.fixture.ts';
import { absent, type Client, put, type Transaction } from './index.ts';

/** Invalid arguments that untyped callers may pass, keyed by the text that the error must contain. */
const odd = undefined as never;
const noSignal = {} as AbortSignal;
const calls: readonly [name: string, call: (client: Client) => unknown][] = [
  ['signal', (client) => client.put('a', '', { signal: noSignal })],
  ['signal', (client) => client.get('a', { signal: noSignal })],
  ['signal', (client) => client.lock('a', { signal: noSignal })],
  ['signal', (client) => client.barrier('a').wait({ signal: noSignal })],
  ['signal', (client) => client.watch('a', { signal: noSignal })],
  ['fromRevision', (client) => client.watch('a', { fromRevision: Number.NaN })],
  ['fromRevision', (client) => client.watch('a', { fromRevision: -1 })],
  ['bufferedMax', (client) => client.watch('a', { bufferedMax: Number.NaN })],
  ['ttlSeconds', (client) => client.lock('a', { ttlSeconds: 0.5 })],
  ['ttlSeconds', (client) => client.doubleBarrier('a', 2).enter({ ttlSeconds: Number.NaN })],
  ['lease', (client) => client.lock('a', { lease: 5 as never })],
  ['lease', (client) => client.tryLock('a', { lease: { id: 5 } as never })],
  ['id', (client) => client.lease(5, { id: -1 })],
  ['permits', (client) => client.semaphore('a', 0)],
  ['count', (client) => client.doubleBarrier('a', 1.5)],
  ['if, then, else', (client) => client.txn(odd)],
  ['then', (client) => client.txn({ then: [odd] })],
  ['else', (client) => client.txn({ else: [null as never] })],
  // A client call used as an operation has already run, regardless of the conditions.
  ['then must be a list of operations.* a promise', (client) => client.txn({ then: [client.get('a') as never] })],
  ['then', (client) => client.txn({ then: [absent('a') as never] })],
  ['if', (client) => client.txn({ if: [put('a', '') as never] })],
  ['compare', (client) => client.txn({ compare: [absent('a')], then: [put('a', '')] } as Transaction)],
  ['without', (client) => client.watch('a', { without: 'put' as never })],
  ['number', (client) => client.sequence('a').keyOf(Number.NaN)],
  ['id', (client) => client.cluster.removeMember(odd)],
  ['id', (client) => client.cluster.promoteMember(0.5)],
  ['id', (client) => client.cluster.revokeLease(-1)],
  ['id', (client) => client.cluster.keepLeaseAlive(-1)],
  ['id', (client) => client.cluster.leaseStatus(odd)],
  ['to', (client) => client.cluster.moveLeader(odd)],
  ['revision', (client) => client.cluster.hash(-1)],
  ['name', (client) => client.cluster.addMember({} as never)],
  ['clientUrls', (client) => client.cluster.addMember({ name: 'd', peerAddress: 'd:1' } as never)],
];

test('rejects an invalid argument by name, without affecting later calls', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    for (const [name, call] of calls) {
      const error = await (async () => call(client))().catch((reason: unknown) => reason);
      expect(error, String(call)).toMatchObject({ name: 'CoreError', code: 'invalid-request', outcome: 'not-applied' });
      expect((error as Error).message, String(call)).toMatch(new RegExp(`\\b${name}\\b`));
    }
    await client.put('a', '', { lease: null as never });
    expect((await client.get('a'))?.lease).toBe(0);
    expect(await client.cluster.leases()).toEqual([]);
    await client.close();
  });
});

test('treats null options as absent', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    const none = null as never;
    await client.put('a', '', none);
    expect((await client.range('a', none)).count).toBe(1);
    expect((await client.scan('a', none).next()).done).toBe(false);
    client.watch('a', none).close();
    await (await client.lock('b', none)).release();
    await (await client.tryLock('b', { lease: none }))!.release();
    await (await client.semaphore('b', 1).acquire(none)).release();
    expect((await client.election('b').observe(none).next()).value).toBeUndefined();
    await client.barrier('b').wait(none);
    await (await client.doubleBarrier('b', 1).enter(none)).leave(none);
    expect(await client.cluster.leases()).toEqual([]);
  });
});

test('names the method that the caller used in errors', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    expect(() => client.watch('')).toThrow(/^watch: key is not provided$/);
    const { revision } = await client.put('a', '');
    await client.compact(revision);
    await expect(client.compact(revision)).rejects.toThrow(`revision ${revision} has been compacted already`);
    await client.close();
    await expect(client.get('a')).rejects.toThrow(/^get: the client was closed/);
    await expect(client.delete('a')).rejects.toThrow(/^delete: the client was closed/);
    await expect(client.lease(5)).rejects.toThrow(/^lease: the client was closed/);
  });
});
