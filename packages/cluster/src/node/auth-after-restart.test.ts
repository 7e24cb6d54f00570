import { expect, test } from 'vitest';
import type { Core } from '../core/core.ts';
import type { WatchMessage } from '../protocol/requests.ts';
import { type App, addressOf, SimCluster } from './cluster.fixture.ts';
import { openPasswords } from './passwords.fixture.ts';

const key = new TextEncoder().encode('secret');
const ROOT = { user: 'root', password: 'r' };

const code = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'ok',
    (error: { code: string }) => error.code,
  );

/** Stores a key, writes until it is in a snapshot, runs `prepare`, and restarts member `a` without the others. */
async function restartedAlone(
  prepare: (client: Awaited<ReturnType<App['connect']>>) => Promise<void>,
  check: (app: App, cluster: SimCluster, core: Core) => Promise<void>,
): Promise<void> {
  const cluster = new SimCluster({ config: { passwords: openPasswords, raft: { snapshotEntries: 20 } } });
  await cluster.untilLeader();
  await cluster.run(async (app) => {
    const client = await app.connect(ROOT);
    await client.put(key, 'hidden');
    for (let i = 0; i < 22; i++) await client.put('filler', `${i}`);
    await app.sleep(1000);
    await prepare(client);
    await client.close();
    await app.sleep(1000);
    for (const name of cluster.names) cluster.world.node(name).kill();
    cluster.running.clear();
    cluster.start('a', { initialCluster: cluster.founders });
    await app.until(() => cluster.running.has('a'));
    await check(app, cluster, cluster.running.get('a')!.core);
  });
}

test('a member restarted from a snapshot older than `auth enable` serves no keys until it has caught up', () =>
  restartedAlone(
    async ({ cluster }) => {
      await cluster.changeUsers({ action: 'add-user', ...ROOT });
      await cluster.changeUsers({ action: 'grant-role', user: 'root', role: 'root' });
      await cluster.changeUsers({ action: 'enable' });
    },
    async (app, cluster, core) => {
      const on = (work: () => Promise<unknown>) => cluster.world.node('a').call(() => code(work()));
      const read = (as: Core) => on(() => as.range({ kind: 'range', key }, { serializable: true }));
      expect(core.users?.enabled).toBe(false);
      expect(core.status.revision).toBeGreaterThan(1);

      // The etcd and HTTP gateways serve their clients through `users.as()`.
      const anonymous = core.users!.as(undefined);
      expect(await read(anonymous)).toBe('unavailable');
      expect(await on(() => anonymous.leases({ serializable: true }))).toBe('unavailable');
      expect(await on(() => anonymous.hash(0))).toBe('unavailable');
      expect(await on(async () => anonymous.freeze?.())).toBe('unavailable');
      expect(await on(() => anonymous.snapshot({ serializable: true })[Symbol.asyncIterator]().next())).toBe(
        'unavailable',
      );
      const messages: WatchMessage[] = [];
      await on(async () => anonymous.watch({ key, startRevision: 1 }, (message) => messages.push(message)));

      const native = await app.connect({ endpoints: [addressOf('a')], timeoutMs: 1000 });
      expect(await code(native.get(key, { serializable: true }))).not.toBe('ok');
      let watched = 'waiting';
      void code(native.watch(key, { fromRevision: 1 }).next()).then((result) => {
        watched = result;
      });
      await app.sleep(1000);
      expect(watched).toBe('waiting');
      expect(messages.map(({ kind }) => kind)).toEqual(['canceled']);

      for (const name of ['b', 'c']) cluster.start(name, { initialCluster: cluster.founders });
      await app.until(() => watched !== 'waiting');
      expect(watched).toBe('user-empty');
      expect(await read(anonymous)).toBe('user-empty');
      expect(await read(core.users!.as('root'))).toBe('ok');
    },
  ));

test('without authentication, a restarted member serves serializable reads without a majority', () =>
  restartedAlone(
    async () => {},
    async (_app, cluster, core) => {
      const read = () => core.users!.as(undefined).range({ kind: 'range', key }, { serializable: true });
      expect((await cluster.world.node('a').call(read)).count).toBe(1);
    },
  ));
