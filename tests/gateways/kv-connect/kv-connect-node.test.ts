/** KV Connect and `quorate kv` against a real node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openKv } from '@deno/kv';
import { type StartNodeSettings, startNode } from 'quorate';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { quorate } from '../../chaos/quorate-command.ts';
import { freePorts } from '../../free-ports.ts';
import { Authority } from '../../servers/certificates.fixture.ts';
import { deno, runDeno } from './deno.fixture.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-kv-connect-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function start(more: Partial<StartNodeSettings> = {}) {
  const [port, kvPort] = (await freePorts(2)) as [number, number];
  const endpoint = `127.0.0.1:${port}`;
  const dataDir = mkdtempSync(join(directory, 'node-'));
  const node = await startNode({
    name: 'a',
    dataDir,
    initialCluster: { a: endpoint },
    port,
    kvPort,
    logLevel: 'error',
    ...more,
  });
  const client = await node.client();
  onTestFinished(async () => {
    await client.close();
    await node.stop();
  });
  const cli = (...args: string[]) => quorate([...args, '--endpoints', endpoint], { input: 'secret\n' });
  return { address: node.addresses.kv!, kv: client.kv(), cli };
}

test('the command line writes, lists, backs up and restores keys', async () => {
  const [source, target] = await Promise.all([start(), start()]);
  const file = join(directory, 'backup');
  await source.kv.set(['users', 1], { name: 'Ann' });
  expect(await source.cli('kv', 'set', 'accounts/ann', '100')).toMatchObject({ status: 0, err: '' });
  expect((await source.cli('kv', 'backup', file)).out).toContain('saved 2 keys');
  expect(await source.cli('snapshot', 'save', `${file}.snapshot`)).toMatchObject({
    status: 0,
    err: expect.stringContaining('quorate backup saves every store'),
  });
  expect((await target.cli('kv', 'restore', file)).out).toContain('restored 2 keys');
  expect((await target.cli('kv', 'list')).out).toBe('accounts/ann\t100\n["users",1]\t{"name":"Ann"}\n');
  expect((await target.cli('kv', 'delete', 'users', '--under')).out).toBe('1 deleted\n');
  expect(await target.cli('kv', 'get', '["users",1]')).toMatchObject({ status: 1, out: '' });
});

test('KV Connect accepts any token until authentication is enabled, and then applies permissions', async () => {
  const { address, cli } = await start();
  const open = async (accessToken: string) => {
    const kv = await openKv(`http://${address}`, { accessToken });
    onTestFinished(() => kv.close());
    return kv;
  };
  const anonymous = await open('any');
  await anonymous.set(['carts', 1], 'apple');
  const commands = [
    'user add root',
    'user grant root root',
    'user add ann',
    'role add carts',
    'role permit carts read-write kv/carts',
    'user grant ann carts',
    'auth enable',
  ];
  for (const command of commands) expect(await cli(...command.split(' '))).toMatchObject({ status: 0 });

  await expect(anonymous.get(['carts', 1])).rejects.toThrow('401');
  await expect(open('ann:wrong')).rejects.toThrow();
  const ann = await open('ann:secret');
  await ann.set(['carts', 2], (await ann.get(['carts', 1])).value);
  await expect(ann.get(['accounts', 1])).rejects.toThrow('403');
  await expect(ann.set(['accounts', 1], 0)).rejects.toThrow('403');
});

describe.skipIf(deno === undefined)('Deno', () => {
  test('uses the cluster over TLS, and is refused without the required certificate', async () => {
    const authority = new Authority(mkdtempSync(join(directory, 'tls-')));
    const { certFile, keyFile } = authority.issue('a', 'IP:127.0.0.1');
    const tls = { tlsCa: authority.caFile, tlsCert: certFile, tlsKey: keyFile };
    const [open, strict] = await Promise.all([start({ ...tls, tlsAnyClient: true }), start(tls)]);
    const run = (address: string) =>
      runDeno(`https://${address}`, `await kv.set(['from'], 'deno');`, { DENO_CERT: authority.caFile });
    await run(open.address);
    expect((await open.kv.get(['from'])).value).toBe('deno');
    await expect(run(strict.address)).rejects.toThrow('certificate');
  });
});
