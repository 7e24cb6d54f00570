import { describe, expect, test } from 'vitest';
import type { Client } from '../client/index.ts';
import { encodeKey, KvU64 } from '../kv/index.ts';
import { collect } from '../kv/testing/case.ts';
import { kvConformance } from '../kv/testing/index.ts';
import { type App, addressOf, SimCluster } from '../node/cluster.fixture.ts';
import { openPasswords } from '../node/passwords.fixture.ts';
import type { RangesConfig } from './settings.ts';

const clusterWith = (ranges: RangesConfig = {}, nodes = 3): SimCluster =>
  new SimCluster({ nodes, trace: 'off', config: { ranges, storage: { zeroAheadBytes: 0 } } });

async function fill(client: Client, count: number, value: unknown = 1): Promise<void> {
  const atomic = client.kv().atomic();
  for (let i = 0; i < count; i++) atomic.set(['k', i], value);
  await atomic.commit();
}

async function until(app: App, condition: () => Promise<boolean>): Promise<void> {
  for (let waited = 0; !(await condition()); waited += 100) {
    if (waited > 60_000) throw new Error(`not within a minute: ${condition}`);
    await app.sleep(100);
  }
}

const rangeCount = async (client: Client): Promise<number> => (await client.ranges.status()).ranges.length;

describe('the cluster’s store', () => {
  // One node, because the cases also wait for expiry. The simulation in `scenarios` covers replication.
  const cluster = clusterWith({ rangeBytesMax: 20_000 }, 1);

  test.each(kvConformance)('$name', async ({ run }) => {
    const done = cluster.run(async (app) => {
      await using one = await app.connect();
      await using other = await app.connect();
      await run({ env: app.env, store: one.kv().store, otherStore: other.kv().store });
    }, 600_000);
    await expect(done).resolves.toBeUndefined();
  });
});

test.each([[], ['c'], ['c', 'e', 'm']].map((splits) => ({ splits })))(
  'failed checks take precedence over a type mismatch, with boundaries at $splits',
  ({ splits }) =>
    clusterWith({}, 1).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      for (const key of ['a', 'd', 'z']) await kv.set([key], 'text');
      for (const key of splits) await client.ranges.split([key]);
      const commit = (checked: string[]) =>
        kv.store.commit({
          checks: checked.map((key) => ({ key: encodeKey([key]), versionstamp: undefined })),
          mutations: ['b', 'z'].map((key) => ({ kind: 'sum', key: encodeKey([key]), operand: 1n })),
        });
      expect(await commit(['a'])).toEqual({ kind: 'check-failed', failedChecks: [0] });
      expect(await commit(['z', 'b', 'd', 'a'])).toEqual({ kind: 'check-failed', failedChecks: [0, 2, 3] });
      await expect(commit(['b'])).rejects.toMatchObject({ code: 'type-mismatch' });
      expect(await kv.atomic().sum(['b'], 1n).commit()).toMatchObject({ ok: true });
      expect((await kv.get(['b'])).value).toEqual(new KvU64(1n));
    }),
);

describe('a cluster that does not use the store', () => {
  test('writes nothing for it, even when asked for its status', () =>
    clusterWith().run(async (app) => {
      await using client = await app.connect();
      await client.put('key', 'value');
      expect(await client.ranges.status()).toEqual({ ranges: [], nodes: [] });
      await app.sleep(1000);
      for (const name of app.cluster.names) {
        expect(await app.cluster.world.node(name).call((env) => env.disk.exists('/data/ranges'))).toBe(false);
      }
    }));
});

describe('the first use', () => {
  test('names a member that is down, and succeeds once that member is removed', () =>
    clusterWith().run(async (app) => {
      await using client = await app.connect();
      await client.put('key', 'value');
      const { id } = (await client.cluster.members()).find(({ name }) => name === 'c')!;
      app.cluster.world.node('c').kill();
      await app.sleep(2000);
      await expect(client.kv().set(['k'], 1)).rejects.toThrow('member c is unreachable');
      await client.cluster.removeMember(id);
      await client.kv().set(['k'], 2);
      expect((await client.kv().get(['k'])).value).toBe(2);
    }));
});

describe('ranges', () => {
  test('split by size, and merge again once their keys are deleted and collected', () =>
    clusterWith({ rangeBytesMax: 10_000, retentionMs: 400, mergeAfterMs: 500 }, 1).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      await fill(client, 200, 'x'.repeat(100));
      await until(
        app,
        async () =>
          (await client.ranges.status()).ranges.every(
            ({ sizeBytes, activity }) => sizeBytes <= 10_000 && activity === 'idle',
          ) && (await rangeCount(client)) >= 4,
      );
      const keys = await collect(kv.list({ prefix: ['k'] }, { reverse: true }));
      expect(keys.map(({ key }) => key[1])).toEqual(Array.from({ length: 200 }, (_, i) => 199 - i));
      await kv.deleteRange({ prefix: ['k'] });
      await until(app, async () => (await rangeCount(client)) === 1);
      await until(app, async () => (await client.ranges.status()).ranges[0]!.sizeBytes === 0);
    }));

  test.each([
    { beyond: 0, where: 'at the end of the keys' },
    { beyond: 200, where: 'in front of other keys' },
  ])('split ahead of an ascending load $where, so that it is written about once', ({ beyond }) => {
    const [rangeBytesMax, commits, keysPerCommit, valueBytes] = [400_000, 200, 10, 1000];
    return clusterWith({ rangeBytesMax }, 1).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      const value = new Uint8Array(valueBytes);
      for (let i = 0; i < beyond; i++) await kv.set(['z', (i * 77) % beyond], 'x'.repeat(500));
      const { ranges } = app.cluster.running.get('a')!;
      let largestBytes = 0;
      let next = 0;
      const load = async (): Promise<void> => {
        while (next < commits * keysPerCommit) {
          const atomic = kv.atomic();
          for (let i = 0; i < keysPerCommit; i++) atomic.set(['k', next++], value);
          await atomic.commit();
          largestBytes = Math.max(largestBytes, ...ranges.replicas().map(({ sizeBytes }) => sizeBytes));
        }
      };
      await Promise.all([load(), load(), load()]);
      await app.sleep(5000);
      const sizes = (await client.ranges.status()).ranges.map(({ sizeBytes }) => sizeBytes);
      expect(await kv.count({ prefix: [] })).toBe(next + beyond);
      expect(Math.max(...sizes)).toBeLessThanOrEqual(rangeBytesMax);
      // A range also holds the keys that it has handed over, until it has deleted them.
      expect(largestBytes).toBeLessThan(1.25 * rangeBytesMax);
      // A split at the median would leave ranges that are half full.
      expect(sizes.filter((sizeBytes) => sizeBytes > 0.9 * rangeBytesMax).length).toBeGreaterThanOrEqual(4);
    });
  });

  test('go on accepting an ascending load while too few nodes are up for a split', () =>
    clusterWith({ rangeBytesMax: 50_000 }).run(async (app) => {
      await using client = await app.connect();
      await client.kv().set(['k'], 1);
      app.cluster.world.node('c').kill();
      await app.sleep(3000);
      for (let i = 0; i < 100; i++) await client.kv().set(['k', i], new Uint8Array(1000));
      expect(await client.kv().count({ prefix: ['k'] })).toBe(100);
      expect(await rangeCount(client)).toBe(1);
    }));

  test('split by load', () =>
    clusterWith({ rangeOperationsMax: 100 }, 1).run(async (app) => {
      await using client = await app.connect();
      await until(app, async () => {
        await client.kv().getMany(Array.from({ length: 100 }, (_, i) => ['k', i]));
        return (await rangeCount(client)) > 1;
      });
      expect(await client.kv().count({ prefix: [] })).toBe(0);
    }));

  test('spread to a new member, and leave it before it is removed', () =>
    clusterWith({ replicas: 1 }, 1).run(async (app) => {
      await using client = await app.connect();
      await fill(client, 30);
      for (const at of [10, 20]) await client.ranges.split(['k', at]);
      app.cluster.start('b', { join: [addressOf('a')], joinAs: 'learner' });
      const onB = async () => (await client.ranges.status()).nodes.find(({ name }) => name === 'b');
      await until(app, async () => (await onB())?.replicas === 2);
      const { id } = (await onB())!;
      await until(app, () =>
        client.cluster.removeMember(id).then(
          () => true,
          ({ retryable }) => !retryable,
        ),
      );
      app.cluster.world.node('b').kill();
      expect(await client.kv().count({ prefix: ['k'] })).toBe(30);
    }));

  test('keep their data, and an operator’s boundaries, when all nodes lose power', () =>
    clusterWith({ mergeAfterMs: 100, raft: { snapshotEntries: 5 } }).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      await client.ranges.split(['m']);
      for (let i = 0; i < 10; i++) await kv.atomic().sum(['a'], 1n).sum(['z'], 2n).commit();
      for (const name of app.cluster.names) app.cluster.world.node(name).crash();
      for (const name of app.cluster.names) app.cluster.world.node(name).start();
      expect((await kv.getMany([['a'], ['z']])).map(({ value }) => value)).toEqual([new KvU64(10n), new KvU64(20n)]);
      await app.sleep(1000);
      expect((await client.ranges.status()).ranges).toMatchObject([{ keys: 1 }, { keys: 1, isPinned: true }]);
    }));
});

describe('a commit across ranges', () => {
  test('is visible without delay, although a busy range puts off releasing its locks', () =>
    clusterWith().run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      await client.ranges.split(['m']);
      await app.sleep(1000);
      for (let round = 1; round <= 5; round++) {
        await Promise.all([0, 1, 2].map((i) => kv.atomic().set(['a', i], round).set(['z', i], round).commit()));
        await app.sleep(10);
        const began = app.env.clock.monotonic();
        expect((await kv.get(['z', 0])).value).toBe(round);
        expect(app.env.clock.monotonic() - began).toBeLessThan(20);
      }
    }));
});

describe('a snapshot', () => {
  test('outlives the retention period while it is open', () =>
    clusterWith({}, 1).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      await kv.set(['k'], 'old');
      await kv.snapshot(async (snapshot) => {
        await snapshot.get(['other']);
        for (let i = 0; i < 15; i++) await Promise.all([kv.set(['k'], i), app.sleep(2000)]);
        expect((await snapshot.get(['k'])).value).toBe('old');
      });
    }));
});

describe('limits', () => {
  test('above its quota, a node refuses values but accepts deletions', () =>
    clusterWith({ quotaBytes: 1000, retentionMs: 400 }, 1).run(async (app) => {
      await using client = await app.connect();
      const kv = client.kv();
      await kv.set(['large'], 'x'.repeat(2000));
      await app.sleep(200);
      await expect(kv.set(['k'], 1)).rejects.toMatchObject({ code: 'no-space', outcome: 'not-applied' });
      await kv.delete(['large']);
      await until(app, () =>
        kv.set(['k'], 1).then(
          ({ ok }) => ok,
          () => false,
        ),
      );
    }));

  test('a node refuses a write beyond the limits from a client that does not check them', () =>
    clusterWith({}, 1).run(async (app) => {
      await using client = await app.connect();
      const mutations = [{ kind: 'delete', key: new Uint8Array(3000) }] as const;
      await expect(client.kv().store.commit({ checks: [], mutations })).rejects.toMatchObject({
        code: 'invalid-argument',
      });
    }));
});

describe('permissions', () => {
  test('apply to the first part of a key', () =>
    new SimCluster({ nodes: 1, config: { passwords: openPasswords } }).run(async (app) => {
      await using anonymous = await app.connect();
      const { cluster } = anonymous;
      const key = new TextEncoder().encode('kv/carts');
      for (const user of ['root', 'ann']) {
        await cluster.changeUsers({ action: 'add-user', user, password: 'secret' });
        await cluster.changeUsers({ action: 'add-role', role: user });
        await cluster.changeUsers({ action: 'grant-role', user, role: user });
      }
      await cluster.changeUsers({ action: 'permit', role: 'ann', permission: { key, access: 'read-write' } });
      await cluster.changeUsers({ action: 'enable' });
      await using ann = await app.connect({ user: 'ann', password: 'secret' });
      await ann.kv().set(['carts', 1], 'tea');
      expect(await ann.kv().count({ prefix: ['carts'] })).toBe(1);
      const denied = { code: 'permission-denied', outcome: 'not-applied' };
      await expect(ann.kv().set(['carts\0x'], 1)).rejects.toMatchObject(denied);
      await expect(ann.kv().get(['accounts'])).rejects.toMatchObject(denied);
      await expect(ann.kv().count({ start: ['carts'], end: ['d'] })).rejects.toMatchObject(denied);
      await expect(ann.ranges.split(['carts', 5])).rejects.toMatchObject(denied);
      await expect(anonymous.kv().get(['carts', 1])).rejects.toMatchObject({ code: 'unauthenticated' });
    }));
});
