import type { LogLine } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { type App, SimCluster } from '../cluster.fixture.ts';

async function written(app: App, count: number): Promise<void> {
  const client = await app.connect({ timeoutMs: 20_000 });
  for (let i = 0; i < count; i++) await client.put(`key ${i}`, String(i));
  await client.close();
}

async function found(app: App): Promise<number> {
  const client = await app.connect({ timeoutMs: 20_000 });
  return (await client.range({ prefix: 'key' })).count;
}

const scenario = (name: string, run: (app: App, cluster: SimCluster) => Promise<void>, nodes = 3): void => {
  test(name, async () => {
    const cluster = new SimCluster({ nodes, onProcessError: 'exit' });
    await cluster.run(async (app) => {
      await app.until(() => cluster.leader !== undefined);
      await written(app, 1);
      await app.until(() =>
        cluster.names.every((each) => (cluster.running.get(each)?.status.raft.commitIndex ?? 0) > 0),
      );
      await run(app, cluster);
    });
  });
};

/** `b` is down during the writes. Then another member loses `what`, and only it and `b` are running. */
async function meetWithoutTheThird(
  app: App,
  cluster: SimCluster,
  lose: (name: string) => Promise<void>,
): Promise<void> {
  const [away, forgetful, whole] = ['b', 'c', 'a'] as const;
  cluster.world.node(away).kill();
  await written(app, 10);
  for (const name of [forgetful, whole]) cluster.world.node(name).kill();
  await lose(forgetful);
  cluster.world.node(forgetful).start();
  cluster.world.node(away).start();
  await app.sleep(5000);
  expect(cluster.leader).toBeUndefined();
  cluster.world.node(whole).start();
  await app.until(() => cluster.leader !== undefined);
  expect(await found(app)).toBe(10);
  await app.until(() => cluster.running.get(forgetful)!.status.raft.damaged === false);
  // It votes again, also after a restart.
  cluster.world.node(forgetful).restart();
  cluster.world.node(whole).kill();
  await written(app, 12);
  expect(await found(app)).toBe(12);
}

describe('a member that lost acknowledged data does not vote until it has caught up', () => {
  scenario('when its directory is empty', (app, cluster) =>
    meetWithoutTheThird(app, cluster, async (name) => cluster.world.node(name).wipeDisk()),
  );

  scenario('when its log is gone', (app, cluster) =>
    meetWithoutTheThird(app, cluster, async (name) => {
      const { disk } = cluster.world.node(name);
      for (const segment of await disk.list('/data/log')) await disk.remove(`/data/log/${segment}`);
      await disk.remove('/data/log');
    }),
  );

  scenario('when it restarts before catching up', async (app, cluster) => {
    await written(app, 20);
    const leader = cluster.leader!;
    const [forgetful, third] = cluster.others(leader).map((name) => cluster.world.node(name));
    forgetful!.kill();
    forgetful!.wipeDisk();
    third!.kill();
    // It hears from a leader that no other member can confirm.
    forgetful!.start();
    await app.sleep(200);
    cluster.world.node(leader).kill();
    forgetful!.restart();
    third!.start();
    await app.sleep(5000);
    expect(cluster.leader).toBeUndefined();
    cluster.world.node(leader).start();
    expect(await found(app)).toBe(20);
  });
});

scenario(
  'the leader detects a rolled-back data directory, and the node logs advice and catches up',
  async (app, cluster) => {
    const name = cluster.others(cluster.leader)[0]!;
    const machine = cluster.world.node(name);
    const copy = machine.disk.copy();
    await written(app, 20);
    await app.sleep(200);
    let fatal: Error | undefined;
    machine.kill();
    machine.putBackDisk(copy);
    const before = cluster.running.get(name);
    machine.start();
    await app.until(() => cluster.running.get(name) !== before);
    void cluster.running.get(name)!.fatal.then((reason) => {
      fatal = reason;
    });
    await app.until(() => fatal !== undefined);
    expect(fatal?.message).toMatch(
      /has lost acknowledged data; is this an older copy of its directory\? start the node again/,
    );
    machine.restart();
    await app.sleep(1000);
    expect(cluster.running.get(name)!.status.raft).toMatchObject({ damaged: false, leader: expect.any(Number) });
  },
);

scenario(
  'a single node whose log is gone refuses to start',
  async (app, cluster) => {
    const machine = cluster.world.node('a');
    machine.kill();
    for (const segment of await machine.disk.list('/data/log')) await machine.disk.remove(`/data/log/${segment}`);
    machine.start();
    await app.until(() => cluster.world.failures.length > 0);
    expect(String(cluster.world.failures[0]?.error)).toMatch(
      /data\/log is gone.* put the directory back, restore a backup .*quorate recover/,
    );
  },
  1,
);

scenario(
  'a member that lost its data does not count towards the remaining majority in a removal',
  async (app, cluster) => {
    const leader = cluster.leader!;
    const [forgetful, leaving] = cluster.others(leader);
    const client = await app.connect({ timeoutMs: 20_000 });
    for (let i = 0; i < 20; i++) await client.put(`key ${i}`, 'x'.repeat(100_000));
    const { id } = (await client.cluster.members()).find(({ name }) => name === leaving)!;
    cluster.world.node(forgetful!).kill();
    cluster.world.node(forgetful!).wipeDisk();
    await app.sleep(500);
    await expect(client.cluster.removeMember(id)).rejects.toMatchObject({ code: 'unhealthy-cluster', retryable: true });
    cluster.world.node(forgetful!).start();
    const remove = (): Promise<boolean> =>
      client.cluster.removeMember(id).then(
        () => true,
        () => false,
      );
    while (!(await remove())) await app.sleep(1);
    // Both remaining members can vote, so a restarted leader is re-elected.
    cluster.world.node(leader).restart();
    await client.put('after', '1');
    await client.close();
  },
);

describe('a founder whose disk was replaced', () => {
  /** The log lines of each node since `forget`. */
  function listened(): { readonly cluster: SimCluster; said: LogLine[] } {
    const all = { said: [] as LogLine[] };
    const cluster = new SimCluster({ onLog: (line) => void all.said.push(line) });
    return Object.assign(all, { cluster });
  }
  const NO_DATA =
    /^this node has no data, but its cluster has: .* The node will neither vote nor lead until it has caught up$/;
  const CAUGHT_UP = /^this node has caught up/;
  const times = (said: readonly LogLine[], node: string, message: RegExp): number =>
    said.filter((line) => line.node === node && message.test(line.message)).length;

  test('logs the data loss once, and logs when it has caught up', async () => {
    const all = listened();
    const { cluster } = all;
    await cluster.run(async (app) => {
      await written(app, 10);
      const name = cluster.others(cluster.leader)[0]!;
      cluster.world.node(name).kill();
      cluster.world.node(name).wipeDisk();
      all.said = [];
      cluster.world.node(name).start();
      await app.until(() => times(all.said, name, CAUGHT_UP) > 0);
      await app.sleep(5000);
      expect(times(all.said, name, NO_DATA)).toBe(1);
      expect(times(all.said, name, CAUGHT_UP)).toBe(1);
      for (const other of cluster.others(name)) expect(times(all.said, other, NO_DATA)).toBe(0);
    });
  });

  test('appears in its own and the others’ warnings while there is no leader', async () => {
    const all = listened();
    const { cluster } = all;
    await cluster.run(async (app) => {
      await written(app, 10);
      await app.sleep(1000);
      for (const name of cluster.names) cluster.world.node(name).kill();
      cluster.world.node('b').wipeDisk();
      all.said = [];
      cluster.world.node('b').start();
      cluster.world.node('c').start();
      await app.sleep(20_000);
      for (const node of ['b', 'c']) {
        const waits = all.said.filter(
          (line) => line.node === node && line.message.startsWith('waiting for a majority'),
        );
        expect(waits.at(-1)?.fields).toEqual({ node, notReached: 'a at a:7410', withoutVote: 'b has no data yet' });
      }
      expect(times(all.said, 'b', NO_DATA)).toBe(1);
      expect(times(all.said, 'c', NO_DATA)).toBe(0);
      cluster.world.node('a').start();
      await app.until(() => times(all.said, 'b', CAUGHT_UP) > 0);
      expect(times(all.said, 'b', NO_DATA)).toBe(1);
    });
  });

  test('is not confused with founders that start together', async () => {
    const { cluster, said } = listened();
    await cluster.run(async (app) => {
      await written(app, 10);
      await app.sleep(5000);
    });
    expect(said.filter(({ level }) => level !== 'info' && level !== 'debug')).toEqual([]);
  });
});
