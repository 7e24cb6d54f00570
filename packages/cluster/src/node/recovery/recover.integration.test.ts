import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createNodeEnv } from '@quorate/env/node';
import { FaultyDisk } from '@quorate/env/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type CoreNode, recoverDataDirectory, startCoreNode } from '../index.ts';

const env = createNodeEnv({ log: { level: 'silent' } });
const root = mkdtempSync(join(tmpdir(), 'quorate-recover-'));
afterAll(() => {
  env[Symbol.dispose]();
  rmSync(root, { recursive: true });
});

const KEYS = 20;
const REVISION = KEYS + 1;
const founding = (directory: string) => ({
  name: 'a',
  dataDirectory: join(root, directory),
  initialCluster: { a: '127.0.0.1:1' },
});
const start = (directory: string): Promise<CoreNode> =>
  startCoreNode(env, { ...founding(directory), listen: { host: '127.0.0.1', port: 0 } });

let oldClusterId = 0;
beforeAll(async () => {
  await using node = await start('old');
  await using client = await node.client({ timeoutMs: 20_000 });
  for (let i = 0; i < KEYS; i++) await client.put(`k${i}`, `${i}`);
  oldClusterId = node.status.clusterId;
});

/** Reports what a node finds when it opens the directory. */
async function outcome(directory: string): Promise<'refused' | 'old' | 'new' | 'other'> {
  try {
    await using node = await start(directory);
    await using client = await node.client({ timeoutMs: 20_000 });
    const { clusterId } = node.status;
    const { kvs } = await client.range({ prefix: 'k' });
    if (Math.max(...kvs.map(({ modRevision }) => modRevision)) !== REVISION) return 'other';
    return clusterId === oldClusterId ? 'old' : 'new';
  } catch (error) {
    return /quorate recover was interrupted/.test((error as Error).message) ? 'refused' : 'other';
  }
}

/** Fails the disk in the middle of a recovery. */
async function interrupted(directory: string, after: number): Promise<void> {
  rmSync(join(root, directory), { recursive: true, force: true });
  cpSync(join(root, 'old'), join(root, directory), { recursive: true });
  const disk = new FaultyDisk(env.disk);
  disk.dieAfter(after);
  await Promise.race([recoverDataDirectory({ ...env, disk }, founding(directory)), disk.died]);
  rmSync(join(root, directory, 'lock'), { force: true });
}

const isWhole = (directory: string): boolean => existsSync(join(root, directory, 'quorate.json'));

/**
 * Fails the disk as soon as the directory swap has begun, and returns the step count. `before` inspects earlier steps.
 */
async function interruptedExchange(directory: string, before: () => Promise<void> = async () => {}): Promise<number> {
  let after = 0;
  for (; ; after += 10) {
    await interrupted(directory, after);
    if (!isWhole(directory)) break;
    if (after % 40 === 0) await before();
  }
  after -= 10;
  do await interrupted(directory, ++after);
  while (isWhole(directory));
  return after;
}

test('an interrupted recovery leaves the old state, the new state or a rejected directory, and can be rerun', async () => {
  let after = await interruptedExchange('midway', async () => expect(await outcome('midway')).toBe('old'));
  for (; !isWhole('midway'); await interrupted('midway', ++after)) {
    expect(await outcome('midway')).toBe('refused');
    expect(await recoverDataDirectory(env, founding('midway'))).toMatchObject({ revision: REVISION, oldClusterId });
    if (after % 4 === 0) expect(await outcome('midway')).toBe('new');
  }
  expect(await outcome('midway')).toBe('new');
});

test('finishing an older release’s recovery, which wrote no members file, keeps no old members', async () => {
  await interruptedExchange('upgraded');
  const plan = join(root, 'upgraded/recovery/plan.json');
  const { content: _, ...earlier } = JSON.parse(readFileSync(plan, 'utf8'));
  writeFileSync(plan, JSON.stringify(earlier));
  rmSync(join(root, 'upgraded/recovery/new/members.json'), { force: true });
  const { kept } = await recoverDataDirectory(env, founding('upgraded'));
  expect(existsSync(join(kept, 'members.json'))).toBe(true);
  expect(existsSync(join(root, 'upgraded/members.json'))).toBe(false);
  expect(await outcome('upgraded')).toBe('new');
});

test('keeps the old content, and a second recovery creates a third cluster', async () => {
  cpSync(join(root, 'old'), join(root, 'twice'), { recursive: true });
  const first = await recoverDataDirectory(env, founding('twice'));
  const second = await recoverDataDirectory(env, founding('twice'));
  expect(new Set([oldClusterId, first.clusterId, second.clusterId]).size).toBe(3);
  expect(second.oldClusterId).toBe(first.clusterId);
  cpSync(first.kept, join(root, 'kept'), { recursive: true });
  expect(await outcome('kept')).toBe('old');
  expect(await outcome('twice')).toBe('new');
});

test('keeps the keys of the ranges, and their old files', async () => {
  {
    await using node = await start('ranges');
    await using client = await node.client({ timeoutMs: 20_000 });
    await client.kv().set(['old'], 1);
  }
  const { hadRanges, ranges, kept } = await recoverDataDirectory(env, founding('ranges'));
  expect([hadRanges, existsSync(join(kept, 'ranges'))]).toEqual([true, true]);
  expect(ranges).toMatchObject({ keys: 1, spans: [{ start: '', state: 'kept' }], inconsistentKeys: [] });
  await using node = await start('ranges');
  await using client = await node.client({ timeoutMs: 20_000 });
  await client.kv().set(['new'], 2);
  expect((await client.kv().getMany([['old'], ['new']])).map(({ value }) => value)).toEqual([1, 2]);
});

async function freePort(): Promise<number> {
  const listener = await env.net.listen({ host: '127.0.0.1', port: 0 }, () => undefined);
  await listener.close();
  return listener.address.port;
}

test('a recovered node starts with its previous settings', async () => {
  cpSync(join(root, 'old'), join(root, 'as-before'), { recursive: true });
  const { clusterId } = await recoverDataDirectory(env, founding('as-before'));
  const initialCluster = { a: '127.0.0.1:1', b: '127.0.0.1:2', c: '127.0.0.1:3' };
  // With several initial members, the port cannot be chosen by the system.
  const listen = { host: '127.0.0.1', port: await freePort() };
  await using node = await startCoreNode(env, { ...founding('as-before'), initialCluster, listen });
  expect(node.status.clusterId).toBe(clusterId);
});

test('recovers a directory without a log from its snapshot, and reports that', async () => {
  cpSync(join(root, 'old'), join(root, 'no-log'), { recursive: true });
  await recoverDataDirectory(env, founding('no-log'));
  rmSync(join(root, 'no-log/log'), { recursive: true });
  const report = await recoverDataDirectory(env, founding('no-log'));
  expect(report).toMatchObject({ revision: REVISION, damage: expect.stringMatching(/log is gone/) });
});

test('rejects an unrecoverable directory and leaves it unchanged', async () => {
  const recover = (directory: string, more: Record<string, string> = {}) => {
    const config = founding(directory);
    return recoverDataDirectory(env, { ...config, initialCluster: { ...config.initialCluster, ...more } });
  };
  await expect(recover('nowhere')).rejects.toThrow(/does not exist/);
  await env.disk.makeDirectory(join(root, 'empty'));
  await expect(recover('empty')).rejects.toThrow(/nothing to recover/);
  await expect(recover('old', { b: '127.0.0.1:2' })).rejects.toThrow(/list only a/);
  await using _running = await start('old');
  await expect(recover('old')).rejects.toMatchObject({ code: 'in-use' });
});
