import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createNodeEnv } from '@quorate/env/node';
import { FaultyDisk } from '@quorate/env/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ROOT } from '../../protocol/users.ts';
import { type CoreNode, restoreDataDirectory, startCoreNode } from '../index.ts';
import { openPasswords } from '../passwords.fixture.ts';

const env = createNodeEnv({ log: { level: 'silent' } });
const root = mkdtempSync(join(tmpdir(), 'quorate-restore-'));
afterAll(() => {
  env[Symbol.dispose]();
  rmSync(root, { recursive: true });
});

const KEYS = 20;
const REVISION = KEYS + 1;
/** A single-node cluster. The system chooses the port, so the configured address is only a name. */
const founding = (directory: string) => ({
  name: 'a',
  dataDirectory: join(root, directory),
  initialCluster: { a: '127.0.0.1:1' },
});
const start = (directory: string, secret?: string): Promise<CoreNode> => {
  const passwords = secret === undefined ? undefined : { ...openPasswords, secret: () => secret };
  return startCoreNode(env, { ...founding(directory), listen: { host: '127.0.0.1', port: 0 }, passwords });
};

const chunks: Uint8Array[] = [];
beforeAll(async () => {
  await using node = await start('old');
  await using client = await node.client({ timeoutMs: 20_000 });
  for (let i = 0; i < KEYS; i++) await client.put(`k${i}`, `${i}`);
  for await (const chunk of client.cluster.snapshot()) chunks.push(chunk);
});

async function* again(given: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* given;
}

/** Reports what a node finds when it opens the directory. */
async function outcome(directory: string): Promise<'refused' | 'whole' | 'empty' | 'other'> {
  try {
    await using node = await start(directory);
    const { revision } = node.status;
    return revision >= REVISION ? 'whole' : revision === 1 ? 'empty' : 'other';
  } catch (error) {
    return (error as { code?: string }).code === 'foreign' ? 'refused' : 'other';
  }
}

test('an interrupted restore leaves a directory that is untouched, rejected or complete', async () => {
  const outcomes: string[] = [];
  for (let after = 0; outcomes.at(-1) !== 'whole' || after < 5; after++) {
    const disk = new FaultyDisk(env.disk);
    disk.dieAfter(after);
    const directory = `after-${after}`;
    const config = { ...founding(directory), origin: 'digest' };
    const done = restoreDataDirectory({ ...env, disk }, config, again(chunks));
    await Promise.race([done, disk.died]);
    rmSync(join(root, directory, 'lock'), { force: true });
    outcomes.push(await outcome(directory));
    if (after > 200) break;
  }
  // The directory is first empty, then rejected by a node, and only at the end complete.
  expect(outcomes.join(' ')).toMatch(/^(empty )+(refused )+whole$/);
});

test('restores the whole state, with a different cluster id for each snapshot', async () => {
  const ids = new Set<number>();
  for (const origin of ['one', 'two']) {
    const { clusterId } = await restoreDataDirectory(env, { ...founding(origin), origin }, again(chunks));
    ids.add(clusterId);
    expect(await outcome(origin)).toBe('whole');
  }
  await using old = await start('old');
  expect(ids.add(old.status.clusterId).size).toBe(3);
});

test('an invalid snapshot leaves no directory behind', async () => {
  const config = { ...founding('nonsense'), origin: 'digest' };
  await expect(restoreDataDirectory(env, config, again([new Uint8Array(100)]))).rejects.toMatchObject({
    code: 'corrupt',
  });
  expect(await env.disk.exists(config.dataDirectory)).toBe(false);
});

test('a backup does not allow forging tokens for the original or the restored cluster', async () => {
  const copy: Uint8Array[] = [];
  {
    await using node = await start('with-users', 'first secret');
    const { core } = node;
    await core.users!.change({ action: 'add-user', user: ROOT, password: 'r' });
    await core.users!.change({ action: 'grant-role', user: ROOT, role: ROOT });
    await core.users!.change({ action: 'enable' });
    for await (const chunk of core.snapshot()) copy.push(chunk);
  }
  expect(Buffer.concat(copy).includes('secret')).toBe(false);
  await restoreDataDirectory(env, { ...founding('of-copy'), origin: 'copy' }, again(copy));
  await using node = await start('of-copy', 'second secret');
  const users = node.core.users!;
  const caller = await users.authenticate(ROOT, 'r', '');
  const tokenWith = (secret: string): string => {
    const text = `${ROOT}.${caller.generation}.${Date.now() + 60_000}`;
    return `${text}.${openPasswords.sign(secret, text)}`;
  };
  const isTaken = (token: string): boolean => {
    try {
      return users.callerOf(token).name === ROOT;
    } catch {
      return false;
    }
  };
  await expect.poll(() => isTaken(tokenWith('second secret'))).toBe(true);
  expect(['first secret', await openPasswords.hash('r')].map((known) => isTaken(tokenWith(known)))).toEqual([
    false,
    false,
  ]);
  expect(users.enabled).toBe(true);
});
