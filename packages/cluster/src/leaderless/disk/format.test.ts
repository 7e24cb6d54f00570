import { readFileSync } from 'node:fs';
import { inflateSync } from 'node:zlib';
import { SimDisk } from '@quorate/sim/disk';
import { expect, test } from 'vitest';
import { testEnv } from '../../storage/storage.fixture.ts';
import { viewOf } from '../inspection/state-view.ts';
import { fingerprintOf } from '../records/entry.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { Replica } from '../testing/replica.fixture.ts';
import { StoreDisk } from './store-disk.ts';

/** Writes the files of a sample, which are deflated and in base64, to `/data/1`. */
async function filled(sample: string): Promise<SimDisk> {
  const disk = new SimDisk();
  const files: Record<string, string> = JSON.parse(readFileSync(new URL(sample, import.meta.url), 'utf8'));
  for (const [name, text] of Object.entries(files)) {
    const path = `/data/1/${name}`;
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    const file = await disk.open(path, 'create');
    await file.write([inflateSync(Buffer.from(text, 'base64'))], 0);
    await file.close();
  }
  return disk;
}

/** Starts a process on a sample. */
async function startedFrom(sample: string): Promise<SimApps> {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  await apps.within('a', (node) => node.stop());
  apps.world.node('a').kill();
  apps.running.clear();
  apps.world.node('a').putBackDisk((await filled(sample)).copy());
  apps.world.node('a').start();
  await apps.untilAllMet();
  return apps;
}

test('format 1 can be read: a snapshot, and a log with all types of values', async () => {
  const apps = await startedFrom('testdata/format_1.json');
  const found = await apps.within('a', async (node) => {
    const carts = node.store('carts', { type: 'set' });
    return {
      name: await node.store('names').get('ann'),
      visits: await node.store('visits', { type: 'counter' }).get('home'),
      carts: await Promise.all((await carts.keys()).map((key) => carts.get(key))),
      room: await node.store('rooms', { type: 'map' }).get('7'),
      cell: new TextDecoder().decode(node.cells('cells').read('k').get('n')),
    };
  });
  expect(found).toEqual({
    name: 'Ann 130',
    visits: 5,
    carts: [['tea']],
    room: { light: { isOn: true } },
    cell: 'bytes',
  });
});

test('format 1 can be read: partitions', async () => {
  const apps = await startedFrom('testdata/shares_1.json');
  const found = await apps.within('a', async (node) => {
    const options = { replicas: 1 } as const;
    const carts = node.store('carts', { ...options, type: 'set' });
    return {
      name: await node.store('names', options).get('ann'),
      visits: await node.store('visits', { ...options, type: 'counter' }).get('home'),
      carts: await Promise.all((await carts.keys()).map((key) => carts.get(key))),
      room: await node.store('rooms', { ...options, type: 'map' }).get('7'),
    };
  });
  expect(found).toEqual({ name: 'Ann 130', visits: 5, carts: [['tea']], room: { light: { isOn: true } } });
});

test('format 2 can be read: packed blocks and changes, in a snapshot and in the log', async () => {
  const env = testEnv(await filled('testdata/format_2.json'));
  await using disk = await StoreDisk.open(env, { cluster: 'test', directories: ['/data/1'] });
  const [share] = disk.shares;
  for (const records of [disk.records, share!.records]) {
    const names = records.namespace('register', 'register');
    expect(names.size - names.cached.size).toBeGreaterThan(50);
    const values = Array.from({ length: 60 }, (_, at) => viewOf('register', records.state(names, `key ${at}`)));
    expect(values).toEqual(values.map((_, at) => [at === 0 ? 'changed' : `value ${at}`]));
    // The stored fingerprints must be those that this release computes.
    for (const entry of names)
      if (!names.cached.has(entry.key)) expect(entry.fingerprint).toEqual(fingerprintOf(entry, entry.encoded));
  }
});

test('stored timestamps have 256 steps per millisecond, so they win against earlier writes and lose against later ones', async () => {
  // Both keys of the sample were set 30 seconds into a simulation.
  const apps = await startedFrom('testdata/times_1.json');
  const cut = apps.world.net.partition(['a'], [apps.world.node('b').name]);
  await apps.add('b');
  await apps.within('b', (node) => node.store('names').set('ann', 'earlier'));
  await apps.world.run({ forMs: 45_000 });
  await apps.within('b', (node) => node.store('names').set('ben', 'later'));
  cut[Symbol.dispose]();
  await apps.within('a', (node) => node.ready({ members: 2 }));
  const found = await apps.within('a', (node) =>
    Promise.all(['ann', 'ben'].map((key) => node.store('names').getAll(key))),
  );
  expect(found).toEqual([
    ['Ann', 'earlier'],
    ['later', 'Ben'],
  ]);
});

test('data of another application is refused', async () => {
  const env = testEnv(await filled('testdata/format_1.json'));
  await expect(StoreDisk.open(env, { cluster: 'other', directories: ['/data/1'] })).rejects.toThrow(
    '/data/1 holds data of another application than "other": set its original name (cluster, or the clusterToken of a node), or choose another directory',
  );
});

test('a process uses the first directory that is not locked', async () => {
  const env = testEnv();
  const options = { cluster: 'test', directories: ['/data/1', '/data/2'] };
  await using _first = await StoreDisk.open(env, options);
  await using _second = await StoreDisk.open(env, options);
  await expect(StoreDisk.open(env, options)).rejects.toMatchObject({ code: 'in-use' });
  expect(await env.disk.list('/data')).toEqual(['1', '2']);
});

test.each(['empty', 'gone'])(
  'a directory whose quorate.json is %s keeps its data, and opens only for its own application',
  async (how) => {
    const env = testEnv(await filled('testdata/format_1.json'));
    const digestFor = async (cluster: string): Promise<Uint8Array> => {
      await using disk = await StoreDisk.open(env, { cluster, directories: ['/data/1'] });
      return disk.records.tree.hash(0, 0);
    };
    const before = await digestFor('test');
    await env.disk.remove('/data/1/quorate.json');
    if (how === 'empty') await (await env.disk.open('/data/1/quorate.json', 'create')).close();
    await expect(digestFor('other')).rejects.toMatchObject({ code: 'foreign' });
    expect(await digestFor('test')).toEqual(before);
    await expect(digestFor('other')).rejects.toThrow('holds data of another application');
  },
);

test('the log is compacted even if no single run writes enough to trigger it', async () => {
  const env = testEnv();
  const source = new Replica('a');
  for (let run = 0; run < 6; run++) {
    await using disk = await StoreDisk.open(env, { cluster: 'test', directories: ['/data/1'], logBytes: 4096 });
    disk.records.receive(source.edit('register', 'page', 'set', String(run).repeat(1000)));
    await disk.written();
  }
  expect(await env.disk.list('/data/1/snapshots/group-1')).toHaveLength(1);
});

test('a bulk copy does not trigger a snapshot, and is read back from the log', async () => {
  const env = testEnv();
  const options = { cluster: 'test', directories: ['/data/1'], logBytes: 4096 };
  const source = new Replica('a', { levels: 1, cachedMax: 4 });
  for (let at = 0; at < 200; at++) source.edit('register', `key ${at}`, 'set', 'x'.repeat(100));
  const joining = await StoreDisk.open(env, options);
  for (const update of source.exported) joining.records.receive(update);
  await joining.close();
  expect(await env.disk.list('/data/1/snapshots')).toEqual([]);
  await using restarted = await StoreDisk.open(env, options);
  expect(restarted.records.namespace('register', 'register').held).toBe(200);
});
