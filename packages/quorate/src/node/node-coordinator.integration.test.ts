import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineActor, startActors } from '@quorate/actors';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startNode } from './start.ts';

test('an embedded node has one coordinator, whose locks stop() releases', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const settings = { name: 'a', dataDir, port: 0, initialCluster: { a: '127.0.0.1:1' }, logLevel: 'error' } as const;
  {
    await using node = await startNode(settings);
    await expect(node.shared({ prefx: 'x' } as never)).rejects.toMatchObject({ code: 'invalid-argument' });
    const [shared, again] = await Promise.all([node.shared(), node.shared()]);
    await expect(node.shared({ context: () => ({}) })).rejects.toThrow('without this context');
    for (const options of [{ prefix: 'reports' }, { user: 'ann', password: 'x' }, { stats: false }])
      await expect(node.shared(options)).rejects.toThrow(`without this ${Object.keys(options)[0]}`);
    expect(await node.shared({ prefix: 'quorate', signal: new AbortController().signal })).toBe(shared);
    expect(again).toBe(shared);
    const started = new Promise((resolve) => {
      void shared.lock('report', { ttlMs: 600_000 }).run(({ signal }) => {
        resolve(undefined);
        return new Promise((stopped) => signal.addEventListener('abort', stopped));
      });
    });
    await started;
    expect(await shared.locks()).toMatchObject([{ name: 'report' }]);
  }
  await using node = await startNode(settings);
  expect(await (await node.shared()).locks()).toEqual([]);
});

test('a denial names the user and the key, and an election resumes after the grant', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const initialCluster = { a: '127.0.0.1:1' };
  await using node = await startNode({ name: 'a', dataDir, port: 0, initialCluster, logLevel: 'error' });
  await using root = await node.client({ user: 'root', password: 'hush' });
  for (const user of ['root', 'app']) await root.cluster.changeUsers({ action: 'add-user', user, password: 'hush' });
  await root.cluster.changeUsers({ action: 'add-role', role: 'app' });
  for (const user of ['root', 'app']) await root.cluster.changeUsers({ action: 'grant-role', user, role: user });
  await root.cluster.changeUsers({ action: 'enable' });
  const login = { user: 'app', password: 'hush' };
  await using client = await node.client(login);
  const denied = 'permission denied for user app: the request';
  await expect(client.get('hours')).rejects.toThrow(`${denied} reads the key hours`);
  await expect(client.put('hours', '9')).rejects.toThrow(`${denied} uses the key hours`);
  await expect(Array.fromAsync(client.watch({ prefix: 'a/' }))).rejects.toThrow(`${denied} reads the keys from a/`);
  await expect(client.kv().set(['shop', 1], 1)).rejects.toThrow(`${denied} writes the key kv/shop`);

  const warnings: string[] = [];
  const shared = await node.shared({ ...login, onWarning: ({ message }) => warnings.push(message) });
  await expect(shared.settings('prices', {})).rejects.toMatchObject({ reason: 'permission-denied' });
  const elected = shared.election('leader').run(() => 'led');
  await vi.waitFor(() => expect(warnings.join()).toMatch(/election leader is waiting.*user app.*quorate\//), 20_000);
  const permission = { access: 'read-write', key: Buffer.from('quorate/'), rangeEnd: Buffer.from('quorate0') } as const;
  await root.cluster.changeUsers({ action: 'permit', role: 'app', permission });
  expect(await elected).toBe('led');
});

test('features that start without a majority wait for it, unless they have a signal or a timeout', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  // These ports are below the ephemeral range and unused by other tests.
  const ports = { a: 7850, b: 7851 };
  const initialCluster = { a: `127.0.0.1:${ports.a}`, b: `127.0.0.1:${ports.b}` };
  const start = (name: 'a' | 'b') =>
    startNode({ name, dataDir: join(directory, name), port: ports[name], initialCluster, logLevel: 'error' });
  await using node = await start('a');
  const other = await start('b');
  const warnings: string[] = [];
  const shared = await node.shared({ onWarning: ({ message }) => warnings.push(message) });
  await other.stop();
  const types = { note: defineActor('note', { state: () => ({}), calls: { read: () => 'read' } }) };
  const starting = Promise.all([
    startActors(shared, types),
    shared.settings('prices', { discount: 0 }),
    shared.instances('billing'),
    shared.prepare(),
  ]);
  const aborted = startActors(shared, types, { group: 'aborted', signal: AbortSignal.timeout(100) });
  await expect(aborted).rejects.toMatchObject({ name: 'TimeoutError' });
  await expect(startActors(shared, types, { group: 'late', timeoutMs: 100 })).rejects.toMatchObject({
    retryable: true,
  });
  for (const what of ['startActors()', 'settings prices'])
    await vi.waitFor(() => expect(warnings.join()).toContain(`${what} is waiting for the cluster`), 20_000);
  await using _restarted = await start('b');
  const [actors] = await starting;
  expect(await actors.note('a').read()).toBe('read');
  await shared.close();
});
