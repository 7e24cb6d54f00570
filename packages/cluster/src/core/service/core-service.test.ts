import { describe, expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import { leaseIdOf } from '../../protocol/lease-id.ts';
import type { PutRequest, WatchMessage } from '../../protocol/requests.ts';
import { PROTOCOL_VERSION } from '../../wire/index.ts';
import type { Core } from '../core.ts';
import type { CoreService } from './core-service.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const put = (key: string, value = ''): PutRequest => ({ kind: 'put', key: bytes(key), value: bytes(value) });

/** Tests the core through the in-process API of one node. */
class OnNode {
  readonly name: string;
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
  }

  get core(): Core {
    return this.#cluster.running.get(this.name)!.core;
  }

  run<T>(fn: (core: Core) => Promise<T>): Promise<T> {
    return this.#cluster.world.node(this.name).call(() => fn(this.core));
  }
}

const scenario = (
  name: string,
  run: (app: App, nodes: { leader: OnNode; followers: OnNode[]; cluster: SimCluster }) => Promise<void>,
): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.untilLeader();
    await cluster.run(async (app) => {
      await app.until(() => cluster.names.every((node) => cluster.running.get(node)?.status.raft.leader !== undefined));
      const leader = new OnNode(cluster, cluster.leader!);
      const followers = cluster.others(leader.name).map((node) => new OnNode(cluster, node));
      await run(app, { leader, followers, cluster });
    });
  });
};

describe('a write on a follower', () => {
  scenario('is forwarded to the leader and answered', async (_app, { followers, leader }) => {
    const { revision } = await followers[0]!.run((core) => core.write(put('a', '1')));
    const found = await leader.run((core) => core.range({ kind: 'range', key: bytes('a') }));
    expect(found.kvs[0]).toMatchObject({ modRevision: revision });
    await expect(followers[1]!.run((core) => core.write({ ...put('a'), lease: 77 }))).rejects.toMatchObject({
      code: 'lease-not-found',
      outcome: 'not-applied',
    });
  });

  scenario('is visible there once acknowledged, even to serializable reads', async (app, { followers }) => {
    for (let i = 0; i < 20; i++) {
      await app.sleep(i);
      const found = await followers[i % 2]!.run(async (core) => {
        await core.write(put('a', String(i)));
        return core.range({ kind: 'range', key: bytes('a') }, { serializable: true });
      });
      expect(found.kvs.map(({ value }) => value)).toEqual([bytes(String(i))]);
    }
  });

  scenario(
    'has an unknown outcome if the connection to the leader breaks after sending',
    async (app, { followers, cluster, leader }) => {
      const [follower] = followers;
      const write = follower!.run((core) => core.write(put('a', '1')));
      const outcome = write.catch((error: unknown) => error);
      await app.sleep(0.2);
      cluster.world.net.partition([follower!.name], [leader.name]);
      cluster.world.net.resetConnections(follower!.name, leader.name);
      expect(await outcome).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    },
  );

  scenario('waits for a leader, and fails as not applied on timeout', async (app, { followers, leader, cluster }) => {
    cluster.world.node(leader.name).kill();
    cluster.world.node(followers[1]!.name).kill();
    await app.sleep(2000);
    const refused = followers[0]!.run((core) => core.write(put('a'), { timeoutMs: 500 }));
    await expect(refused).rejects.toMatchObject({ code: 'no-leader', outcome: 'not-applied', retryable: true });
    const waiting = followers[0]!.run((core) => core.write(put('b'), { timeoutMs: 20_000 }));
    await app.sleep(300);
    cluster.world.node(followers[1]!.name).start();
    expect(await waiting).toMatchObject({ kind: 'put' });
  });
});

scenario('a membership change made through a follower is visible there', async (_app, { followers }) => {
  const [follower] = followers;
  const address = { peerAddress: 'd:7410', clientUrls: [] };
  const names = await follower!.run(async (core) => {
    const { id } = await core.addMember({ name: 'd', ...address }, { learner: true });
    const added = core.members.map(({ name }) => name);
    await core.updateMember({ id, name: 'e', ...address });
    const updated = core.members.map(({ name }) => name);
    await core.removeMember(id);
    return [added, updated, core.members.map(({ name }) => name)];
  });
  expect(names.map((each) => each.sort().join(''))).toEqual(['abcd', 'abce', 'abc']);
});

describe('a read', () => {
  scenario('on a follower sees everything that was acknowledged before it', async (_app, { leader, followers }) => {
    for (let i = 0; i < 20; i++) {
      const { revision } = await leader.run((core) => core.write(put('a', String(i))));
      const { kvs } = await followers[i % 2]!.run((core) => core.range({ kind: 'range', key: bytes('a') }));
      expect(kvs[0]!.modRevision).toBe(revision);
    }
  });

  scenario('on a partitioned node fails unless it is serializable', async (_app, { followers, cluster }) => {
    const [follower] = followers;
    await follower!.run((core) => core.write(put('a', '1')));
    await follower!.run((core) => core.range({ kind: 'range', key: bytes('a') }));
    cluster.world.net.partition([follower!.name], cluster.others(follower!.name));
    const request = { kind: 'range', key: bytes('a') } as const;
    await expect(follower!.run((core) => core.range(request, { timeoutMs: 800 }))).rejects.toMatchObject({
      outcome: 'not-applied',
    });
    expect((await follower!.run((core) => core.range(request, { serializable: true }))).count).toBe(1);
  });
});

scenario(
  'a partitioned leader does not acknowledge a write, and reports an unknown outcome',
  async (_app, { leader, cluster }) => {
    cluster.world.net.partition([leader.name], cluster.others(leader.name));
    const lost = await leader.run((core) => core.write(put('a', 'lost'))).catch((error: unknown) => error);
    expect(lost).toMatchObject({ code: 'leader-changed', outcome: 'unknown' });
  },
);

scenario('a watch on any member sees writes made on another', async (app, { leader, followers }) => {
  const seen: WatchMessage[] = [];
  using _watch = await followers[0]!.run(async (core) =>
    core.watch({ key: bytes('a') }, (message) => void seen.push(message)),
  );
  await app.until(() => seen.length > 0);
  await leader.run((core) => core.write(put('a', '1')));
  await app.until(() => seen.length > 1);
  expect(seen.map(({ kind }) => kind)).toEqual(['created', 'events']);
});

scenario('all members have the same hash at the same revision', async (_app, { leader, followers }) => {
  for (let i = 0; i < 30; i++) await leader.run((core) => core.write(put(`k${i % 5}`, String(i))));
  const { revision } = await leader.run((core) => core.range({ kind: 'range', key: bytes('k0') }));
  for (const follower of followers) await follower.run((core) => core.range({ kind: 'range', key: bytes('k0') }));
  const hashes = await Promise.all([leader, ...followers].map((node) => node.run((core) => core.hash(revision))));
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
});

scenario('does not start a call whose signal is already aborted', async (_app, { leader }) => {
  const signal = AbortSignal.abort(new Error('no'));
  await expect(leader.run((core) => core.write(put('a'), { signal }))).rejects.toMatchObject({
    code: 'aborted',
    outcome: 'not-applied',
  });
  const { count } = await leader.run((core) => core.range({ kind: 'range', key: bytes('a') }));
  expect(count).toBe(0);
});

test('exceeding the quota raises the alarm and rejects writes until space is freed', async () => {
  const cluster = new SimCluster({ config: { quotaBytes: 20_000 } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    const full = (async () => {
      for (let i = 0; ; i++) await client.put(`k${i}`, new Uint8Array(1000));
    })();
    await expect(full).rejects.toMatchObject({ code: 'no-space', outcome: 'not-applied' });
    const { alarms, memberId } = await client.cluster.status();
    expect(alarms).toMatchObject([{ alarm: 'no-space' }]);
    const { revision } = await client.delete({ prefix: 'k' });
    await client.compact(revision);
    for (const { memberId: id } of alarms)
      await client.cluster.alarm({ action: 'deactivate', alarm: 'no-space', memberId: id });
    expect(memberId).toBeGreaterThan(0);
    await client.put('again', '1');
  });
});

test('a full cluster applies the command drain, and clears its alarm when there is room', async () => {
  const cluster = new SimCluster({ config: { quotaBytes: 20_000 } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    await expect(async () => {
      for (let i = 0; ; i++) await client.put(`k${i}`, new Uint8Array(1000));
    }).rejects.toMatchObject({ code: 'no-space' });
    const claim = { kind: 'put', key: bytes('claim'), value: new Uint8Array(1000) } as const;
    for (let i = 0; i < 100; i++) await client.drain({ kind: 'txn', compare: [], success: [claim], failure: [] });
    expect(await client.drain({ kind: 'lease-grant', id: 7, ttlSeconds: 60 })).toMatchObject({ id: 7 });
    const { alarms, sizeBytes } = await client.cluster.status();
    expect(alarms).not.toEqual([]);
    expect(sizeBytes, 'the size with history').toBeLessThan(35_000);
    await client.delete({ prefix: 'k' });
    await app.sleep(1000);
    await client.put('again', '1');
  });
});

describe('a lease with an id beyond 2^53 − 1', () => {
  const id = leaseIdOf(2n ** 63n - 1n);

  scenario('can be looked up, if it does not exist, through any member', async (_app, nodes) => {
    const [follower] = nodes.followers;
    const kept = await follower!.run((core) => core.keepAlive(id));
    const status = await follower!.run((core) => core.leaseStatus(id));
    expect([kept.ttlSeconds, status.remainingSeconds]).toEqual([0, -1]);
    for (const request of [
      { ...put('a'), lease: id },
      { kind: 'lease-revoke', id },
    ] as const)
      await expect(follower!.run((core) => core.write<'put' | 'lease-revoke'>(request))).rejects.toMatchObject({
        code: 'lease-not-found',
      });
  });

  scenario('needs no waiting, because a new cluster moves to the newest version by itself', async (app, nodes) => {
    await (await app.connect()).put('a', '1');
    await nodes.leader.run((core) => core.write(put('b')));
    expect((nodes.leader.core as CoreService).commonVersion.has(PROTOCOL_VERSION)).toBe(true);
  });

  scenario(
    'can be granted, renewed, used and revoked through any member and through a client',
    async (app, { followers, leader }) => {
      const [one, other] = followers;
      expect(await one!.run((core) => core.grantLease({ id, ttlSeconds: 60 }))).toMatchObject({ id, ttlSeconds: 60 });
      expect((await other!.run((core) => core.keepAlive(id))).ttlSeconds).toBe(60);
      await other!.run((core) => core.write({ ...put('a', '1'), lease: id }));
      expect(await one!.run((core) => core.leaseStatus(id, { keys: true }))).toMatchObject({ id, keys: [bytes('a')] });
      expect(await one!.run((core) => core.leases())).toEqual([id]);
      const client = await app.connect();
      expect(await client.cluster.leases()).toEqual([id]);
      expect(await client.cluster.keepLeaseAlive(id)).toBe(60);
      await client.put('b', '2', { lease: (await client.get('a'))!.lease });
      expect((await client.cluster.leaseStatus(id, { keys: true })).keys).toHaveLength(2);
      await client.close();
      await leader.run((core) => core.write({ kind: 'lease-revoke', id }));
      expect((await one!.run((core) => core.range({ kind: 'range', key: bytes('a') }))).count).toBe(0);
    },
  );
});
