import { describe, expect, test } from 'vitest';
import type { Client } from '../../client/index.ts';
import type { RangesConfig } from '../../ranges/settings.ts';
import { type App, SimCluster } from '../cluster.fixture.ts';

const clusterWith = (ranges: RangesConfig = {}, nodes = 3): SimCluster =>
  new SimCluster({ nodes, trace: 'off', config: { ranges, storage: { zeroAheadBytes: 0 } } });

const nodeOf = ({ cluster }: App, name: string) => cluster.running.get(name);
const problemsOf = (app: App, name: string): string[] =>
  nodeOf(app, name)!
    .health()
    .stores.flatMap(({ store, problems }) => problems.map(({ severity, code }) => `${store} ${severity} ${code}`));
const untilReady = (app: App, ...names: string[]): Promise<void> =>
  app.until(() => names.every((name) => nodeOf(app, name)?.health().isReady === true));
const idOf = (app: App, name: string): number => nodeOf(app, name)!.status.memberId;

/** Connects, writes one key, and waits until every replica has it. */
async function begin(app: App): Promise<Client> {
  const client = await app.connect();
  await client.kv().set(['k'], 1);
  await app.sleep(1500);
  await untilReady(app, ...app.cluster.names);
  return client;
}

function restart({ cluster }: App, name: string, disk: 'kept' | 'replaced'): void {
  const machine = cluster.world.node(name);
  machine.kill();
  cluster.running.delete(name);
  if (disk === 'replaced') machine.wipeDisk();
  machine.start();
}

/** The members that lead neither the directory nor the core come first. */
async function followersFirst(app: App, client: Client): Promise<string[]> {
  const leaders = [(await client.ranges.status()).directoryLeader, app.cluster.leader];
  return app.cluster.names.toSorted((a, b) => Number(leaders.includes(a)) - Number(leaders.includes(b)));
}

describe('readiness', () => {
  test('waits for the ranges, so that all disks can be replaced in turn', () =>
    clusterWith().run(async (app) => {
      await using client = await begin(app);
      for (const name of app.cluster.names) {
        restart(app, name, 'replaced');
        await untilReady(app, name);
        expect(nodeOf(app, name)!.ranges.replicas()).toMatchObject([
          { isCatchingUp: false },
          { isCatchingUp: false, keys: 1 },
        ]);
      }
      expect((await client.kv().get(['k'])).value).toBe(1);
    }));

  test('returns to an intact node whose ranges have lost their majority, which raises an alarm', () =>
    clusterWith().run(async (app) => {
      await using _ = await begin(app);
      for (const name of app.cluster.names) {
        app.cluster.world.node(name).kill();
        app.cluster.running.delete(name);
      }
      for (const name of app.cluster.names) app.cluster.world.node(name).start();
      await app.until(() => app.cluster.running.size === 3);
      for (const name of ['b', 'c']) {
        await app.cluster.world.node(name).call(({ disk }) => disk.rename('/data/ranges', '/data/lost'));
        await app.sleep(1);
        restart(app, name, 'kept');
      }
      await untilReady(app, 'a');
      expect(problemsOf(app, 'a')).toEqual(['kv alarm no-leader']);
      expect(problemsOf(app, 'b')).toContain('kv not-ready catching-up');
    }));

  test('is not lost to the first use of the store, or to a split', () =>
    clusterWith().run(async (app) => {
      await using client = await app.connect();
      await untilReady(app, 'a', 'b', 'c');
      let isDone = false;
      const unready = new Set<string>();
      void client.ranges.split(['m']).then(() => (isDone = true));
      await app.until(() => {
        for (const [name, node] of app.cluster.running) if (!node.health().isReady) unready.add(name);
        return isDone;
      });
      expect([...unready]).toEqual([]);
    }));

  test('reports a full store as an alarm, with its usage and quota', () =>
    clusterWith({ quotaBytes: 1000 }, 1).run(async (app) => {
      await using client = await begin(app);
      await client.kv().set(['large'], 'x'.repeat(2000));
      await app.sleep(200);
      const { isReady, stores } = await client.cluster.health();
      expect(isReady).toBe(true);
      expect(stores[1]).toMatchObject({ quotaBytes: 1000, problems: [{ code: 'no-space', severity: 'alarm' }] });
      expect(stores[1]!.usedBytes).toBeGreaterThan(2000);
    }));
});

describe('the advice on stopping a node', () => {
  test('changes as soon as another node has lost power', () =>
    clusterWith().run(async (app) => {
      await using client = await begin(app);
      expect(await client.cluster.stopAdvice()).toMatchObject({ isSafe: true, cost: 'nothing' });
      app.cluster.world.node('c').crash();
      expect(await nodeOf(app, 'a')!.stopAdvice()).toMatchObject({
        cost: 'availability',
        reason: expect.stringContaining('c is unreachable'),
      });
    }));

  test('names a range that has no other replica', () =>
    clusterWith({ replicas: 1 }).run(async (app) => {
      await using client = await begin(app);
      const [only] = (await client.ranges.status()).ranges[0]!.replicas;
      expect(await nodeOf(app, only!)!.stopAdvice()).toMatchObject({ isSafe: false, cost: 'data' });
    }));
});

describe('a membership change', () => {
  test('is refused just after another node has lost power, and the store stays available', () =>
    clusterWith().run(async (app) => {
      await using client = await begin(app);
      const [crashed, other] = await followersFirst(app, client);
      app.cluster.world.node(crashed!).crash();
      const reason = expect.stringContaining(`${crashed} is unreachable`);
      const node = nodeOf(app, other!)!;
      await Promise.all([
        expect(node.core.removeMember(idOf(app, other!))).rejects.toMatchObject({ message: reason }),
        expect(node.ranges.administration(undefined).drain(idOf(app, other!))).rejects.toMatchObject({
          message: reason,
        }),
      ]);
      await app.sleep(3000);
      expect((await client.kv().set(['k'], 2)).ok).toBe(true);
    }));

  test('that is forced waits for a majority, and stays cancelled', () =>
    clusterWith().run(async (app) => {
      await using client = await begin(app);
      const [crashed, other] = await followersFirst(app, client);
      app.cluster.world.node(crashed!).crash();
      const ranges = nodeOf(app, other!)!.ranges.administration(undefined);
      const drain = ranges.drain(idOf(app, other!), { force: true }).catch((error: unknown) => error);
      await app.sleep(4000);
      expect((await client.kv().set(['k'], 2)).ok).toBe(true);
      await ranges.undrain(idOf(app, other!));
      expect(await drain).toMatchObject({ code: 'aborted' });
      await app.sleep(1000);
      expect((await ranges.status()).nodes.filter(({ isDraining }) => isDraining)).toEqual([]);
    }));

  test('does not remove a failed member that has the only replica of a range, unless it is forced', () =>
    clusterWith({ replicas: 1 }).run(async (app) => {
      await using client = await begin(app);
      const [only] = (await client.ranges.status()).ranges[0]!.replicas;
      const id = idOf(app, only!);
      app.cluster.world.node(only!).kill();
      await app.sleep(2000);
      await expect(client.cluster.removeMember(id)).rejects.toMatchObject({ code: 'unhealthy-cluster' });
      await client.cluster.removeMember(id, { force: true });
      expect(await client.cluster.members()).toHaveLength(2);
    }));
});
