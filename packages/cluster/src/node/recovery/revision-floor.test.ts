import { expect, test } from 'vitest';
import { type Client, toText } from '../../client/index.ts';
import { get } from '../../client/operations.ts';
import { revisionBefore } from '../../protocol/revision-gaps.ts';
import { SimCluster } from '../cluster.fixture.ts';
import { backUp, kill, PATIENT, recover, restore, start } from './restoring.fixture.ts';

async function issue(client: Client) {
  const holder = await client.lock('report');
  await holder.release();
  const { versionstamp } = await client.kv().set(['key'], 1);
  return { token: holder.token, versionstamp, invoice: await client.sequence('invoices').next() };
}

test('tokens and versionstamps rise after each restore of one backup and after a recovery, and sequences do not jump', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const issued: Awaited<ReturnType<typeof issue>>[] = [];
    const work = async (): Promise<void> => {
      await using client = await app.connect(PATIENT);
      issued.push(await issue(client));
    };
    await work();
    const backup = await backUp(app);
    // A new oracle starts ahead of the clock.
    kill(cluster);
    start(cluster, cluster.names);
    await work();
    for (const step of [() => restore(app, backup), () => restore(app, backup), () => recover(app, 'a')]) {
      await app.sleep(200);
      await step();
      await work();
    }
    for (const [i, later] of issued.slice(1).entries()) {
      const { token, versionstamp } = issued[i]!;
      const rises = { token: later.token > token, versionstamp: later.versionstamp > versionstamp };
      expect({ i, ...rises }).toEqual({ i, token: true, versionstamp: true });
      expect(Number.isSafeInteger(later.token)).toBe(true);
    }
    expect(issued.map(({ invoice }) => invoice)).toEqual([1, 2, 2, 2, 3]);
  });
});

test('versionstamps rise after a restore of a backup without the transactional store', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  await cluster.run(async (app) => {
    const backup = await backUp(app);
    const write = async (): Promise<string> => {
      await using client = await app.connect(PATIENT);
      return (await client.kv().set(['key'], 1)).versionstamp;
    };
    await write();
    kill(cluster);
    start(cluster, cluster.names);
    const before = await write();
    await restore(app, backup);
    expect([await write(), before].toSorted()[0]).toBe(before);
  });
});

test('history keeps its revisions, and only reads and watches from inside the gap are compacted', async () => {
  // The second start loads the gap from a snapshot.
  const cluster = new SimCluster({ nodes: 1, config: { raft: { snapshotEntries: 3 } } });
  await cluster.run(async (app) => {
    await using old = await app.connect(PATIENT);
    for (const value of ['first', 'second']) await old.put('key', value);
    await restore(app, await backUp(app));
    await using client = await app.connect(PATIENT);
    const { revision } = await client.put('key', 'third');
    kill(cluster);
    start(cluster, cluster.names);
    const floor = revision - 1;
    const valueAt = async (at: number) => toText((await client.get('key', { revision: at }))!.value);
    expect(await Promise.all([2, 3, floor].map(valueAt))).toEqual(['first', 'second', 'second']);
    const watched = async (fromRevision: number) => {
      await using watcher = client.watch('key', { fromRevision });
      return (await watcher.next()).value!.events.map(({ kv }) => kv.modRevision);
    };
    expect(await Promise.all([2, 4, floor].map(watched))).toEqual([[2, 3, revision], [revision], [revision]]);
    const calls = [
      () => valueAt(4),
      () => valueAt(floor - 1),
      () => client.txn({ then: [get('key', { revision: 4 })] }),
      () => watched(5),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'compacted', compactRevision: floor });
    const { revisionGaps = [] } = await client.cluster.status();
    expect([1, 2].map((count) => revisionBefore(revision, count, revisionGaps))).toEqual([floor, 2]);
    await client.compact(5);
    const status = await client.cluster.status();
    expect({ compacted: status.compactRevision, gaps: status.revisionGaps }).toEqual({ compacted: floor });
  });
});
