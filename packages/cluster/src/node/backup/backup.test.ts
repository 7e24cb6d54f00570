import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { DataNode, StoreDisk } from '../../leaderless/index.ts';
import { type App, addressOf, SimCluster } from '../cluster.fixture.ts';
import { recoverDataDirectory, restoreBackup, startCoreNode, summarizeBackup } from '../index.ts';
import { openPasswords } from '../passwords.fixture.ts';

/** The checksum that the command line appends. */
const FOOTER_BYTES = 48;
const storage = { zeroAheadBytes: 0 };

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk.slice());
  return all;
}

async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  for (const chunk of chunks) yield chunk.slice();
}

/** Starts a cluster whose members also host CRDT stores, from a backup if there is one. */
async function startMembers(app: App, names: readonly string[], backup?: readonly Uint8Array[]): Promise<DataNode[]> {
  const initialCluster = Object.fromEntries(names.map((name) => [name, addressOf(name)]));
  const started = new Map<string, DataNode>();
  for (const name of names) {
    app.cluster.world.node(name).start(async (env) => {
      const member = { name, dataDirectory: '/data', initialCluster };
      if (backup !== undefined) await restoreBackup(env, { ...member, origin: 'backup' }, streamOf(backup));
      const crdt = () => started.get(name);
      const node = await startCoreNode(env, { ...member, listen: { host: name, port: 7410 }, storage, crdt });
      app.cluster.running.set(name, node);
      const disk = await StoreDisk.open(env, { cluster: 'quorate', directories: ['/data/shared'], logBytes: 1 << 16 });
      const listen = { host: name, port: 7414 };
      const seeds = names.map((each) => `${each}:7414`);
      started.set(
        name,
        await DataNode.start(env, { cluster: 'quorate', listen, advertise: listen, seeds, disk, core: node.core }),
      );
    });
  }
  await app.until(() => names.every((name) => app.cluster.running.get(name)?.health().isReady === true));
  return names.map((name) => started.get(name)!);
}

describe('a backup', () => {
  test('fails on a member without CRDT stores if another has them, even after a restart while that one is down', () =>
    new SimCluster({ nodes: 0, trace: 'off' }).run(async (app) => {
      const { world, running } = app.cluster;
      const initialCluster = { a: addressOf('a'), b: addressOf('b'), c: addressOf('c') };
      for (const name of ['a', 'b', 'c']) {
        world.node(name).start(async (env) => {
          const member = { name, dataDirectory: '/data', initialCluster, listen: { host: name, port: 7410 }, storage };
          running.set(name, await startCoreNode(env, name === 'c' ? { ...member, crdt: () => undefined } : member));
        });
      }
      await app.sleep(5000);
      const backUp = (without: 'crdt'[] = []): Promise<unknown> =>
        world.node('a').call(() => summarizeBackup(running.get('a')!.core.backup!({ without })));
      await expect(backUp()).rejects.toThrow('take the backup on c');
      world.node('c').kill();
      world.node('a').restart();
      await app.sleep(5000);
      await expect(backUp()).rejects.toThrow('take the backup on c');
      expect(await backUp(['crdt'])).toMatchObject({ crdtBytes: null });
      world.node('a').restart();
      await app.sleep(5000);
      world.node('a').disk.faults.failNext('read', { pathStart: '/data/crdt-hosts.txt', times: 2 });
      await expect(backUp()).rejects.toThrow('cannot keep its record');
      await expect(backUp()).rejects.toThrow('take the backup on c');
    }));

  test('brings all three stores into a cluster with other members', () =>
    new SimCluster({ nodes: 0, trace: 'off' }).run(async (app) => {
      const on = <T>(name: string, work: () => Promise<T>): Promise<T> => app.cluster.world.node(name).call(work);
      const old = await startMembers(app, ['a', 'b']);
      await using client = await app.connect({ endpoints: ['a:7410'] });
      await client.put('core', 'kept');
      await client.ranges.split(['m']);
      const { versionstamp } = await client.kv().set(['a'], 1, { expireIn: 3_600_000 });
      await client.kv().set(['z'], 2);
      // With one replica, half of the partitions are on the member that does not take the backup.
      const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
      old[0]!.store('parts', { replicas: 1 });
      await on('b', async () => {
        await old[1]!.store('all', { type: 'counter' }).add('visits', 3);
        for (const key of keys) await old[1]!.store('parts', { replicas: 1 }).set(key, key);
      });
      await app.sleep(1);
      const backup = await collect(client.cluster.backup());
      expect(await summarizeBackup(streamOf(backup))).toMatchObject({ revision: 2, kvKeys: 2 });
      await expect(summarizeBackup(streamOf(backup.slice(0, -1)))).rejects.toMatchObject({ code: 'corrupt' });
      for (const name of ['a', 'b']) app.cluster.world.node(name).kill();

      const [restored] = await startMembers(app, ['c', 'd', 'e'], backup);
      await using next = await app.connect({ endpoints: ['d:7410'] });
      expect((await next.get('core'))?.value).toEqual(new TextEncoder().encode('kept'));
      expect(await next.kv().getMany([['a'], ['z']])).toMatchObject([{ value: 1, versionstamp }, { value: 2 }]);
      expect((await next.kv().set(['b'], 3)).versionstamp > versionstamp).toBe(true);
      expect((await next.ranges.status()).ranges).toMatchObject([{ lagging: [] }, { lagging: [], isPinned: true }]);
      const found = await on('c', async () => ({
        visits: await restored!.store('all', { type: 'counter' }).get('visits'),
        parts: await Promise.all(keys.map((key) => restored!.store('parts', { replicas: 1 }).get(key))),
      }));
      expect(found).toEqual({ visits: 3, parts: keys });
    }));

  test('in format 1 can be restored', () => {
    const file = readFileSync(new URL('testdata/v1.backup', import.meta.url));
    const content = Uint8Array.from(file.subarray(0, -FOOTER_BYTES));
    return new SimCluster({ nodes: 0, trace: 'off' }).run(async (app) => {
      const [data] = await startMembers(app, ['a'], [content]);
      await using client = await app.connect({ endpoints: ['a:7410'] });
      expect((await client.get('greeting'))?.value).toEqual(new TextEncoder().encode('hello'));
      expect((await client.kv().get(['accounts', 'ann'])).value).toBe(100);
      expect(data!.ask({ ask: 'keys', store: 'quorate/redis' }).keys).toEqual(['visits']);
    });
  });

  test('does not start a store that was never used, and needs the root role', () =>
    new SimCluster({ nodes: 1, trace: 'off', config: { storage, passwords: openPasswords } }).run(async (app) => {
      await using client = await app.connect();
      const { cluster } = client;
      expect(await summarizeBackup(cluster.backup())).toMatchObject({ kvKeys: null, crdtBytes: null });
      expect((await client.ranges.status()).ranges).toEqual([]);
      for (const user of ['root', 'ann']) await cluster.changeUsers({ action: 'add-user', user, password: 'secret' });
      await cluster.changeUsers({ action: 'add-role', role: 'root' });
      await cluster.changeUsers({ action: 'grant-role', user: 'root', role: 'root' });
      await cluster.changeUsers({ action: 'enable' });
      await using ann = await app.connect({ user: 'ann', password: 'secret' });
      await expect(collect(ann.cluster.backup())).rejects.toMatchObject({ code: 'permission-denied' });
    }));

  test('fails while a range is unavailable, unless that store is left out', () =>
    new SimCluster({ trace: 'off', config: { storage, ranges: { replicas: 1 } } }).run(async (app) => {
      await using client = await app.connect();
      await client.kv().set(['k'], 1);
      await app.sleep(1000);
      app.cluster.world.node((await client.ranges.status()).ranges[0]!.replicas[0]!).kill();
      await app.sleep(2000);
      await expect(collect(client.cluster.backup())).rejects.toThrow('key-value store cannot be backed up');
      expect(await summarizeBackup(client.cluster.backup({ without: ['kv'] }))).toMatchObject({ kvKeys: null });
    }));
});

test('members warn while partitions that only applications store make a backup fail', () =>
  new SimCluster({ nodes: 0, trace: 'off' }).run(async (app) => {
    const [member] = await startMembers(app, ['a']);
    const { world, running } = app.cluster;
    const problems = () =>
      running
        .get('a')!
        .health()
        .stores.find(({ store }) => store === 'crdt')!.problems;
    let isWritten = false;
    world.node('shop').start(async (env) => {
      const listen = { host: 'shop', port: 7414 };
      const node = await DataNode.start(env, { cluster: 'quorate', listen, advertise: listen, seeds: ['a:7414'] });
      await node.store('carts', { replicas: 1 }).set('ann', 'tea');
      isWritten = true;
    });
    await app.until(() => isWritten);
    await app.sleep(1000);
    expect(problems()).toEqual([]);

    world.node('shop').kill();
    await app.until(() => problems().length > 0);
    expect(problems()).toMatchObject([{ code: 'unavailable', severity: 'warning' }]);
    expect(running.get('a')!.health().isReady).toBe(true);

    await world.node('a').call(async () => member!.acceptLoss());
    await app.until(() => problems().length === 0);
    await using client = await app.connect({ endpoints: ['a:7410'] });
    expect(await summarizeBackup(streamOf(await collect(client.cluster.backup())))).toMatchObject({ kvKeys: null });
  }));

test('a recovered member keeps its ranges, names the others, and replicates to new members', () =>
  new SimCluster({ trace: 'off', config: { storage, ranges: { replicas: 2 } } }).run(async (app) => {
    const { world, running } = app.cluster;
    await using client = await app.connect();
    for (let i = 0; i < 4; i++) await client.kv().set([i], i);
    for (let i = 1; i < 4; i++) await client.ranges.split([i]);
    await app.sleep(3000);
    const { ranges } = await client.ranges.status();
    const isKept = ranges.map(({ replicas }) => replicas.includes('a'));
    expect(new Set(isKept)).toEqual(new Set([true, false]));
    for (const name of app.cluster.names) world.node(name).kill();
    running.clear();

    const initialCluster = { a: addressOf('a') };
    world.node('a').start(() => {});
    await app.sleep(1);
    const report = await world
      .node('a')
      .call((env) => recoverDataDirectory(env, { name: 'a', dataDirectory: '/data', initialCluster }));
    await app.sleep(1);
    const stateAt = (start: string) => report.ranges!.spans.findLast((span) => span.start <= start)!.state;
    expect(ranges.map(({ start }) => stateAt(start))).toEqual(isKept.map((kept) => (kept ? 'kept' : 'lost')));
    world.node('a').kill();
    app.cluster.start('a', { initialCluster });
    app.cluster.start('d', { join: [addressOf('a')] });
    await app.until(() => running.get('d')?.health().isReady === true);
    expect(
      running
        .get('d')!
        .ranges.replicas()
        .reduce((sum, { keys }) => sum + keys, 0),
    ).toBe(report.ranges!.keys);
    await using next = await app.connect({ endpoints: [addressOf('d')] });
    const values = await next.kv().getMany(isKept.map((_, i) => [i]));
    expect(values.map(({ value }) => value)).toEqual(isKept.map((kept, i) => (kept ? i : null)));
  }));
