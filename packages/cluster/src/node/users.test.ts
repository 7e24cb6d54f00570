import { describe, expect, test } from 'vitest';
import type { Client } from '../client/index.ts';
import type { Core } from '../core/core.ts';
import { leaseIdOf } from '../protocol/lease-id.ts';
import type { UserChange } from '../protocol/users.ts';
import { type App, addressOf, SimCluster } from './cluster.fixture.ts';
import { openPasswords } from './passwords.fixture.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const ROOT = { user: 'root', password: 'r' };
const ANN = { user: 'ann', password: 'a' };

const CHANGES: readonly UserChange[] = [
  { action: 'add-user', ...ROOT },
  { action: 'grant-role', user: 'root', role: 'root' },
  { action: 'add-user', ...ANN },
  { action: 'add-role', role: 'some' },
  {
    action: 'permit',
    role: 'some',
    permission: { access: 'read-write', key: bytes('a'), rangeEnd: bytes('b') },
  },
  { action: 'grant-role', user: 'ann', role: 'some' },
  { action: 'enable' },
];

/** Three members with authentication enabled. `before` connected before it was enabled. */
const scenario = (name: string, run: (app: App, cluster: SimCluster, before: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster({ config: { passwords: openPasswords } });
    await cluster.untilLeader();
    await cluster.run(async (app) => {
      const before = await app.connect(ANN);
      await before.put('a1', 'old');
      for (const change of CHANGES) await before.cluster.changeUsers(change);
      await run(app, cluster, before);
    });
  });
};

const code = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'ok',
    (error: { code: string }) => error.code,
  );

describe('a cluster with users', () => {
  scenario('serves authenticated native clients according to their roles, and rejects anonymous ones', async (app) => {
    const nobody = await app.connect();
    expect(await code(nobody.put('a1', 'x'))).toBe('user-empty');
    expect(await code(nobody.get('a1'))).toBe('user-empty');
    expect(await code(nobody.get('a1', { serializable: true }))).toBe('user-empty');
    expect(await code(nobody.lease(10))).toBe('user-empty');
    expect(await code(nobody.cluster.changeUsers({ action: 'disable' }))).toBe('user-empty');
    expect((await nobody.cluster.members()).length).toBe(3);
    const ann = await app.connect(ANN);
    expect(await code(ann.put('a1', 'x'))).toBe('ok');
    expect(await code(ann.get('a1'))).toBe('ok');
    expect(await code(ann.put('b1', 'x'))).toBe('permission-denied');
    expect(await code(ann.get('b1'))).toBe('permission-denied');
    expect(await code(ann.get('b1', { serializable: true }))).toBe('permission-denied');
    expect(await code(ann.cluster.hash())).toBe('permission-denied');
    expect(await code(ann.cluster.changeUsers({ action: 'disable' }))).toBe('permission-denied');
    expect(await code(ann.cluster.moveLeader(0))).toBe('permission-denied');
    const root = await app.connect(ROOT);
    expect(await code(root.put('b1', 'x'))).toBe('ok');
    expect((await root.cluster.showUsers({ user: 'ann' })).users).toEqual([{ name: 'ann', roles: ['some'] }]);
  });

  scenario('reports a permission error before a missing lease, for any lease id', async (app) => {
    const ann = await app.connect(ANN);
    for (const lease of [7, leaseIdOf(2n ** 60n)]) {
      expect(await code(ann.put('b1', 'x', { lease }))).toBe('permission-denied');
      expect(await code(ann.put('a1', 'x', { lease }))).toBe('lease-not-found');
    }
    const long = leaseIdOf(2n ** 60n);
    expect(await ann.lease(60, { id: long })).toMatchObject({ id: long });
    expect(await code(ann.put('a1', 'x', { lease: long }))).toBe('ok');
  });

  scenario('rejects a client with a wrong password', async (app) => {
    expect(await code(app.connect({ ...ANN, password: 'x', timeoutMs: 2000 }))).toBe('wrong-password');
  });

  scenario(
    'authenticates an already connected client as soon as authentication is enabled',
    async (_app, _cluster, before) => {
      expect(await code(before.put('a1', 'x'))).toBe('ok');
      expect(await code(before.put('b1', 'x'))).toBe('permission-denied');
    },
  );

  test('keeps serving an administrator that connected before authentication was enabled', async () => {
    const cluster = new SimCluster({ config: { passwords: openPasswords } });
    await cluster.untilLeader();
    await cluster.run(async (app) => {
      const root = await app.connect(ROOT);
      for (const change of CHANGES) await root.cluster.changeUsers(change);
      // Use only requests that are never retried, so that nothing else triggers the login.
      expect(await code(root.cluster.changeUsers({ action: 'add-role', role: 'another' }))).toBe('ok');
      expect(await code(root.cluster.changeUsers({ action: 'disable' }))).toBe('ok');
    });
  });

  scenario('serves watch-only clients, whenever they authenticated', async (app, _cluster, before) => {
    expect(await code(before.watch({ prefix: 'a' }).started)).toBe('ok');
    const root = await app.connect(ROOT);
    const ann = await app.connect(ANN);
    await root.cluster.changeUsers({ action: 'change-password', ...ANN });
    expect(await code(ann.watch({ prefix: 'a' }).started)).toBe('ok');
  });

  scenario('ends a watch when read permission is revoked', async (app) => {
    const root = await app.connect(ROOT);
    const ann = await app.connect(ANN);
    const watch = ann.watch({ prefix: 'a' });
    await watch.started;
    expect(await code(ann.watch({ prefix: 'b' }).started)).toBe('permission-denied');
    await root.put('a2', 'seen');
    expect((await watch.next()).value?.events).toHaveLength(1);
    const next = code(watch.next());
    await root.cluster.changeUsers({ action: 'revoke-role', user: 'ann', role: 'some' });
    await root.put('a3', 'not seen');
    expect(await next).toBe('permission-denied');
  });

  scenario('still expires leases and lets nodes rejoin', async (app, cluster) => {
    const root = await app.connect(ROOT);
    const { id } = await root.lease(2);
    await root.put('leased', 'x', { lease: id });
    await root.close();
    const other = await app.connect(ROOT);
    await app.sleep(10_000);
    expect(await other.get('leased')).toBeUndefined();
    const [follower] = cluster.others(cluster.leader);
    await cluster.world.node(follower!).restart();
    expect(await code(other.put('b1', 'x'))).toBe('ok');
  });

  scenario('requires authentication after a restart, even without a majority', async (app, cluster) => {
    const users = () => cluster.running.get('a')?.core.users;
    const start = (name: string): void => cluster.start(name, { initialCluster: cluster.founders });
    const restart = async (): Promise<void> => {
      await app.sleep(1000);
      for (const name of cluster.names) cluster.world.node(name).kill();
      cluster.running.clear();
      start('a');
      await app.until(() => users() !== undefined);
    };
    await restart();
    expect(users()).toMatchObject({ enabled: false, isBehind: true });
    const put = { kind: 'put', key: bytes('a1'), value: bytes('x') } as const;
    const written = cluster.world.node('a').call(() => code(users()!.as('ann').write(put)));
    for (const name of ['b', 'c']) start(name);
    expect(await written).toBe('ok');
    expect(users()).toMatchObject({ enabled: true, isBehind: false });
    await (await app.connect(ROOT)).cluster.changeUsers({ action: 'disable' });
    await restart();
    expect(users()).toMatchObject({ enabled: false, isBehind: false });
  });

  scenario('accepts a token on every member until the password changes', async (app, cluster) => {
    const cores = cluster.names.map((node): Core => cluster.running.get(node)!.core);
    const on = <T>(node: number, work: (core: Core) => Promise<T>): Promise<T> =>
      cluster.world.node(cluster.names[node]!).call(() => work(cores[node]!));
    const token = await on(0, async ({ users }) => users!.tokenFor(await users!.authenticate('ann', 'a', 'here')));
    const get = (core: Core, key: string): Promise<unknown> =>
      core.users!.as(core.users!.callerOf(token)).range({ kind: 'range', key: bytes(key) });
    for (const node of [0, 1, 2]) {
      expect(await code(on(node, (core) => get(core, 'a1')))).toBe('ok');
      expect(await code(on(node, (core) => get(core, 'b1')))).toBe('permission-denied');
    }
    expect(() => cores[1]!.users!.callerOf(`${token}x`)).toThrow('invalid auth token');
    const root = await app.connect(ROOT);
    await root.cluster.changeUsers({ action: 'change-password', user: 'ann', password: 'other' });
    for (const node of [0, 1, 2]) expect(await code(on(node, (core) => get(core, 'a1')))).toBe('invalid-token');
  });
});

test('an unknown user costs as much work to reject as a wrong password', async () => {
  let looks = 0;
  const matches = (password: string, hash: string): Promise<boolean> => {
    looks += 1;
    return openPasswords.matches(password, hash);
  };
  const cluster = new SimCluster({ nodes: 1, config: { passwords: { ...openPasswords, matches } } });
  await cluster.untilLeader();
  await cluster.run(async (app) => {
    const before = await app.connect();
    await before.cluster.changeUsers({ action: 'add-user', user: 'without a password' });
    for (const change of CHANGES) await before.cluster.changeUsers(change);
    const { users } = cluster.running.get('a')!.core;
    const refusal = async (name: string): Promise<[string, number]> => {
      looks = 0;
      const outcome = await cluster.world.node('a').call(() => code(users!.authenticate(name, 'guess', 'here')));
      return [outcome, looks];
    };
    for (const name of ['ann', 'nobody', 'without a password'])
      expect(await refusal(name)).toEqual(['wrong-password', 1]);
  });
});

test('a member with a new disk does not know the authentication state until it has caught up', async () => {
  const cluster = new SimCluster({ config: { passwords: openPasswords } });
  await cluster.untilLeader();
  await cluster.run(async (app) => {
    const users = () => cluster.running.get('a')?.core.users;
    const start = (name: string): void => cluster.start(name, { initialCluster: cluster.founders });
    const restartAlone = async (between?: () => void): Promise<void> => {
      await app.sleep(1000);
      for (const name of cluster.running.keys()) cluster.world.node(name).kill();
      cluster.running.clear();
      between?.();
      start('a');
      await app.until(() => users() !== undefined);
    };
    await restartAlone(() => cluster.world.node('a').wipeDisk());
    expect(users()?.isUnknown).toBe(true);
    await restartAlone();
    expect(users()?.isUnknown).toBe(true);
    for (const name of ['b', 'c']) start(name);
    await app.sleep(5000);
    await restartAlone();
    expect(users()).toMatchObject({ enabled: false, isBehind: false, isUnknown: false });
  });
});

test('a node without credentials uses the member entry that root added, and votes once it has caught up', async () => {
  const said: string[] = [];
  const cluster = new SimCluster({
    config: { passwords: openPasswords },
    onLog: ({ node, message }) => void (node === 'd' && said.push(message)),
  });
  await cluster.untilLeader();
  await cluster.run(async (app) => {
    const root = await app.connect(ROOT);
    for (const change of CHANGES) await root.cluster.changeUsers(change);
    const place = { name: '', peerAddress: addressOf('d'), clientUrls: [] };
    const { id } = await root.cluster.addMember(place, { learner: false });
    cluster.start('d', { join: cluster.names.map(addressOf) });
    await app.until(() => said.some((message) => message.startsWith('this node has caught up')));
    await app.sleep(2000);
    expect(await root.cluster.members()).toContainEqual(expect.objectContaining({ id, name: 'd', isLearner: false }));
  });
});
