import { expect, test } from 'vitest';
import type { AuditEntry } from '../core/audit.ts';
import { SimCluster } from './cluster.fixture.ts';
import { openPasswords } from './passwords.fixture.ts';

test('audit events include the user, target, node and outcome, but no values or passwords', async () => {
  const entries: AuditEntry[] = [];
  const audit = (entry: AuditEntry): void => void entries.push(entry);
  const cluster = new SimCluster({ nodes: 1, config: { passwords: openPasswords, audit } });
  await cluster.untilLeader();
  const since = (): unknown[] =>
    entries.splice(0).map(({ protocol, address, ...rest }) => {
      expect([protocol, typeof address]).toEqual(['native', 'string']);
      return Object.fromEntries(Object.entries(rest).filter(([, value]) => value !== undefined));
    });
  await cluster.run(async (app) => {
    const before = await app.connect();
    await before.put('shop/a', 'a value');
    await before.get('shop/a');
    await before.delete({ prefix: 'shop/' });
    expect(since()).toEqual([
      { command: 'put', keys: ['shop/a'], revision: 2 },
      { command: 'delete-range', keys: [{ from: 'shop/', to: 'shop0' }], revision: 3 },
    ]);
    for (const user of ['root', 'ann']) {
      await before.cluster.changeUsers({ action: 'add-user', user, password: 'a secret' });
    }
    await before.cluster.changeUsers({ action: 'grant-role', user: 'root', role: 'root' });
    await before.cluster.changeUsers({ action: 'enable' });
    expect(since()).toEqual([
      { command: 'add-user', about: 'user root' },
      { command: 'add-user', about: 'user ann' },
      { command: 'grant-role', about: 'user root, role root' },
      { command: 'enable' },
    ]);
    const ann = await app.connect({ user: 'ann', password: 'a secret' });
    await expect(ann.get('shop/a')).rejects.toThrow();
    await expect(ann.put('shop/a', 'another value')).rejects.toThrow();
    await expect(app.connect({ user: 'ann', password: 'a guess', timeoutMs: 1000 })).rejects.toThrow();
    const denied = 'etcdserver: permission denied';
    const heard = since();
    expect(heard.slice(0, 3)).toEqual([
      { user: 'ann', command: 'login' },
      { user: 'ann', command: 'range', keys: ['shop/a'], error: denied },
      { user: 'ann', command: 'put', keys: ['shop/a'], error: denied },
    ]);
    expect(heard[3]).toMatchObject({ user: 'ann', command: 'login', error: expect.stringMatching(/invalid user ID/) });
    expect(JSON.stringify(heard)).not.toMatch(/value|secret|guess/);
    const watch = await ann
      .watch({ prefix: 'shop/' })
      .next()
      .catch(() => undefined);
    expect(watch).toBe(undefined);
    const refusal = { user: 'ann', command: 'watch', keys: [{ from: 'shop/', to: 'shop0' }], error: denied };
    expect(since()).toEqual([refusal]);
    await expect(ann.cluster.backup().next()).rejects.toThrow();
    await expect(ann.cluster.snapshot().next()).rejects.toThrow();
    await expect(ann.cluster.snapshot({ serializable: true }).next()).rejects.toThrow();
    expect(since()).toEqual(
      ['backup', 'snapshot', 'snapshot'].map((command) => ({ user: 'ann', command, error: denied })),
    );
    const nobody = await app.connect();
    await expect(nobody.get('shop/a')).rejects.toThrow();
    expect(since()).toContainEqual({ command: 'open-session', error: 'etcdserver: user name is empty' });
  });
});

test('audit events of the transactional store name its keys and operations, and leave out what changed nothing', async () => {
  const entries: AuditEntry[] = [];
  const audit = (entry: AuditEntry): void => void entries.push(entry);
  const cluster = new SimCluster({ nodes: 1, config: { passwords: openPasswords, audit } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    const kv = client.kv();
    await kv.atomic().set(['orders', 42], 'a value').delete(['carts', 'ann']).sum(['count', 1n], 1n).commit();
    await kv
      .atomic()
      .check({ key: ['orders', 42], versionstamp: null })
      .delete(['orders', 42])
      .commit();
    await client.ranges.split(['m']);
    await client.cluster.changeUsers({ action: 'add-user', user: 'root', password: 'a secret' });
    await client.cluster.changeUsers({ action: 'grant-role', user: 'root', role: 'root' });
    await client.cluster.changeUsers({ action: 'enable' });
    await expect(kv.get(['secrets', 'plan'])).rejects.toThrow();
    await expect(kv.list({ prefix: ['secrets'] }).next()).rejects.toThrow();
  });
  expect(entries.filter(({ command }) => command.startsWith('kv-'))).toMatchObject([
    {
      command: 'kv-commit',
      keys: ['["orders",42]', 'carts/ann', '["count",{"$bigint":"1"}]'],
      operations: ['set', 'delete', 'sum'],
    },
    { command: 'kv-read', keys: ['secrets/plan'], error: expect.any(String) },
    { command: 'kv-read', keys: [{ from: 'secrets', to: 'secrets…' }], error: expect.any(String) },
  ]);
  expect(entries.filter(({ command }) => command === 'ranges-split')).toMatchObject([{ keys: ['m'] }]);
});
