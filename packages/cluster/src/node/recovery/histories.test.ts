import type { Disk } from '@quorate/env';
import { describe, expect, test } from 'vitest';
import { toText } from '../../client/index.ts';
import { type App, addressOf, SimCluster } from '../cluster.fixture.ts';
import { backUp, kill, PATIENT, recover, restore, start } from './restoring.fixture.ts';

/** Writes a key through some members, and returns all keys that they serve. */
async function write(app: App, key: string, through: readonly string[] = app.cluster.names): Promise<string[]> {
  await using client = await app.connect({ endpoints: through.map(addressOf), ...PATIENT });
  await client.put(key, '');
  await app.sleep(200);
  return (await client.range({ prefix: '' })).kvs.map((kv) => toText(kv.key));
}

function complaintOf({ cluster }: App, name: string) {
  const problems = cluster.running
    .get(name)
    ?.health()
    .stores.flatMap((store) => store.problems);
  return problems?.find(({ code }) => code === 'other-history');
}

function wipe(cluster: SimCluster, names: readonly string[]): void {
  kill(cluster, names);
  for (const name of names) cluster.world.node(name).wipeDisk();
}

async function removeTree(disk: Pick<Disk, 'list' | 'remove'>, path: string): Promise<void> {
  for (const name of await disk.list(path).catch(() => [])) await removeTree(disk, `${path}/${name}`);
  await disk.remove(path);
}

/** Leaves the directories as a release without history ids wrote them. */
async function removeHistoryIds(cluster: SimCluster): Promise<void> {
  kill(cluster);
  for (const name of cluster.names) await cluster.world.node(name).disk.remove('/data/history.json');
}

describe('a member that has survived a second founding', () => {
  test.each(['this', 'an earlier'])('is refused, and keeps the data that %s release wrote', async (release) => {
    const errors: string[] = [];
    const cluster = new SimCluster({
      onLog: ({ level, node, message }) => void (level === 'error' && errors.push(`${node}: ${message}`)),
    });
    await cluster.run(async (app) => {
      await write(app, 'old');
      if (release === 'this') kill(cluster);
      else await removeHistoryIds(cluster);
      wipe(cluster, ['b', 'c']);
      start(cluster, ['b', 'c']);
      await write(app, 'new', ['b', 'c']);
      start(cluster, ['a']);
      await app.until(() => errors.length > 0);
      expect(await write(app, 'newer', ['b', 'c'])).toEqual(['new', 'newer']);
      expect(errors[0]).toMatch(/^a: the cluster was founded twice, .* than [bc], [bc]\. .*run quorate recover/);
      const severities = cluster.names.map((name) => complaintOf(app, name)?.severity);
      expect(severities).toEqual(['not-ready', 'warning', 'warning']);
      await recover(app, 'a');
      expect(await write(app, 'recovered', ['a'])).toEqual(['old', 'recovered']);
    });
  });

  test('is refused by members that were restored from the same file again', async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => {
      await write(app, 'backup');
      const backup = await backUp(app);
      await restore(app, backup);
      await write(app, 'first');
      kill(cluster);
      await restore(app, backup, ['b', 'c']);
      expect(await write(app, 'second', ['b', 'c'])).toEqual(['backup', 'second']);
      start(cluster, ['a']);
      await app.until(() => complaintOf(app, 'a')?.severity === 'not-ready');
      wipe(cluster, ['a']);
      await restore(app, backup, ['a']);
      await app.until(() => cluster.running.get('a')?.health().isReady === true);
      kill(cluster, ['b']);
      expect(await write(app, 'third', ['a', 'c'])).toEqual(['backup', 'second', 'third']);
      expect(complaintOf(app, 'c')).toBeUndefined();
    });
  });

  test('keeps its own clients from the members with the other history', async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => {
      await write(app, 'old');
      kill(cluster);
      wipe(cluster, ['b', 'c']);
      start(cluster, ['b', 'c']);
      await write(app, 'new', ['b', 'c']);
      let served: unknown;
      cluster.onStarted('a', () => {
        const connecting = cluster.running.get('a')!.client();
        connecting
          .then((client) => client.get('new'))
          .then(
            (found) => {
              served = found;
            },
            () => {},
          );
      });
      start(cluster, ['a']);
      await app.sleep(6000);
      expect({ served, complaint: complaintOf(app, 'a')?.severity }).toEqual({
        served: undefined,
        complaint: 'not-ready',
      });
    });
  });

  test('does not take itself for removed because the new cluster has never had it', async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => {
      await write(app, 'old');
      cluster.start('d', { join: [addressOf('a')] });
      await app.until(() => cluster.running.get('d')?.health().isReady === true);
      wipe(cluster, cluster.names);
      kill(cluster, ['d']);
      start(cluster, cluster.names);
      await write(app, 'new');
      cluster.start('d', { join: [addressOf('a')] });
      await app.sleep(2000);
      expect(complaintOf(app, 'd')?.severity).toBe('not-ready');
      expect(cluster.running.get('d')!.status.removed).toBe(false);
    });
  });

  test('keeps its replica of the ranges apart, although the core has one history', async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => {
      await using client = await app.connect(PATIENT);
      await client.put('core', '');
      const set = client.kv().set(['key'], 1);
      const directoryOnA = () => cluster.running.get('a')!.ranges.replicas()[0];
      // The core does not know yet that the ranges have been founded.
      while ((directoryOnA()?.lastIndex ?? 0) < 2) await app.sleep(1);
      await app.sleep(20);
      kill(cluster);
      for (const name of ['b', 'c']) await removeTree(cluster.world.node(name).disk, '/data/ranges');
      start(cluster, ['b', 'c']);
      await set;
      start(cluster, ['a']);
      await app.until(() => complaintOf(app, 'a') !== undefined);
      expect(complaintOf(app, 'a')!.message).toMatch(/^range directory was founded twice/);
      const { lastIndex } = directoryOnA()!;
      await client.kv().set(['key'], 2);
      await app.sleep(1000);
      expect(directoryOnA()).toMatchObject({ range: 0, lastIndex });
    });
  });
});

test('empty members do not found a cluster while they hear from a member with data', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    await write(app, 'old');
    kill(cluster);
    wipe(cluster, ['b', 'c']);
    start(cluster, cluster.names);
    await app.sleep(3000);
    expect(cluster.leader).toBeUndefined();
  });
});

test('the members of an earlier release share a history, which an empty member adopts', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    await write(app, 'a');
    await removeHistoryIds(cluster);
    start(cluster, ['a', 'b']);
    await write(app, 'b', ['a', 'b']);
    start(cluster, ['c']);
    await app.until(() => cluster.running.get('c')?.health().isReady === true);
    wipe(cluster, ['b']);
    start(cluster, ['b']);
    await app.until(() => cluster.running.get('b')?.health().isReady === true);
    kill(cluster);
    start(cluster, ['b', 'c']);
    expect(await write(app, 'c', ['b', 'c'])).toEqual(['a', 'b', 'c']);
  });
});

test('a founding completes although its first leader loses power before anything is committed', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const hasStoredId = (name: string) => cluster.world.node(name).disk.exists('/data/history.json');
    while (cluster.leader === undefined) await app.sleep(0.1);
    const first = cluster.leader;
    cluster.world.net.partition([first], cluster.others(first));
    while (!(await hasStoredId(first))) await app.sleep(1);
    await app.sleep(50);
    kill(cluster, [first]);
    cluster.world.net.heal();
    await write(app, 'a', cluster.others(first));
    start(cluster, [first]);
    await app.until(() => cluster.running.get(first)?.health().isReady === true);
    kill(cluster, [cluster.others(first)[0]!]);
    expect(await write(app, 'b')).toEqual(['a', 'b']);
  });
});
