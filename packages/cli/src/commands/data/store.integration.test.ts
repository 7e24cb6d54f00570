import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeSharedKey } from '@quorate/env/node';
import type { Command } from 'commander';
import { type SharingNode, startWithoutCore } from 'quorate/internal/node/start-without-core';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { dataMemberCommands } from './members.ts';
import { storeCommand } from './store.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-data-commands-'));
const keyFile = join(directory, 'data.key');
let node: SharingNode;
beforeAll(async () => {
  writeFileSync(keyFile, makeSharedKey());
  node = await startWithoutCore({ core: false, port: 0, seeds: [], keyFile, logLevel: 'error' });
});
afterAll(async () => {
  await node.stop();
  rmSync(directory, { recursive: true });
});
afterEach(() => void vi.restoreAllMocks());

/** Runs a command against the test's process and returns its output. */
async function said(command: Command, words: readonly string[], key: string | undefined = keyFile): Promise<string> {
  let text = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    text += chunk;
    return true;
  });
  const reach = ['--endpoints', node.address, ...(key === undefined ? [] : ['--data-key-file', key])];
  await command.parseAsync([...words, ...reach], { from: 'user' });
  return text;
}
const members = (): Command => dataMemberCommands().find((command) => command.name() === 'members')!;

test('lists stores, keys and values for a client that has the data key', async () => {
  for (const key of ['ann', 'ben', 'bob']) await node.store('carts', { type: 'set' }).add(key, 'tea');
  expect(await said(storeCommand(), ['list'])).toBe('STORE  TYPE  KEYS  REMOVED\ncarts  set   3     0\n');
  expect(await said(storeCommand(), ['keys', 'carts', 'b'])).toBe('ben\nbob\n');
  expect(JSON.parse(await said(storeCommand(), ['get', 'carts', 'ann', '--json']))).toMatchObject({ value: ['tea'] });
  expect(await said(members(), [])).toContain(`${node.address}  alive`);
});

test('shows expiring stores by their user keys, and gathers partitioned stores from all processes', async () => {
  await using other = await startWithoutCore({ core: false, port: 0, seeds: [node.address], keyFile });
  await node.ready({ members: 2 });
  await node.store('logins', { type: 'expiring' }).set('ann', { name: 'Ann' }, { ttlMs: 600_000 });
  const keys = Array.from({ length: 20 }, (_, i) => `key ${10 + i}`);
  const [parts] = [node, other].map((each) => each.store('parts', { replicas: 1 }));
  await parts!.setMany(
    keys.map((key) => [key, 1]),
    { timeoutMs: 60_000 },
  );
  await expect.poll(() => other.figures().partitions, { timeout: 60_000 }).toBe(64);
  expect(await said(storeCommand(), ['list'])).toMatch(
    /^logins +expiring +1 +0\nparts +register, all replicas +\d+ +0$/m,
  );
  for (const words of [['list'], ['list', '--json'], ['hot', '--json']])
    expect(await said(storeCommand(), words)).not.toContain('quorate/');
  expect(await said(storeCommand(), ['list', '--all'])).toContain('quorate/types');
  await node.store('logins', { type: 'expiring' }).set('one', 1);
  expect(await said(storeCommand(), ['get', 'logins', 'one'])).toBe('1\n(expiring, 1 byte)\n');
  await node.store('logins', { type: 'expiring' }).delete('one');
  expect(await said(storeCommand(), ['keys', 'logins'])).toBe('ann\n');
  expect(await said(storeCommand(), ['get', 'logins', 'ann'])).toContain('"name": "Ann"');
  expect(await said(storeCommand(), ['keys', 'parts'])).toBe(`${keys.join('\n')}\n`);
  for (const key of keys.slice(0, 5)) expect(await said(storeCommand(), ['get', 'parts', key])).toMatch(/^1\n/);
  await expect(said(storeCommand(), ['get', 'parts', 'none'])).rejects.toThrow('store "parts" has no key "none"');
  await expect(said(storeCommand(), ['keys', 'none'])).rejects.toThrow('there is no store "none"');
});

test('rejects a client with the wrong data key and says why', async () => {
  const other = join(directory, 'other.key');
  writeFileSync(other, makeSharedKey());
  await expect(said(members(), [], other)).rejects.toThrow(/the peer does not have the key that this process uses/);
});

test('accept-loss gives up the data of a process that is gone, and --dry-run only names it', async () => {
  const accept = (...flags: string[]) => said(storeCommand(), ['accept-loss', ...flags]);
  expect(await accept()).toBe('no data is unavailable, as far as this process can tell\n');
  const settings = { core: false, port: 0, seeds: [node.address], keyFile, logLevel: 'error' } as const;
  // With a disk, it hands nothing over to the diskless process that remains.
  const other = await startWithoutCore({ ...settings, dataDir: join(directory, 'other') });
  const [here] = [node, other].map((each) => each.store('parts', { replicas: 1 }));
  await other.ready({ members: 2, timeoutMs: 100_000 });
  await other.stop();
  await expect(here!.keys()).rejects.toThrow('quorate store accept-loss');
  expect(await accept('--dry-run')).toBe(`would give up the data of ${other.address} in 64 partitions\n`);
  expect(JSON.parse(await accept('--json'))).toMatchObject({ addresses: [other.address], partitions: 64 });
  await vi.waitFor(() => here!.keys(), { timeout: 60_000, interval: 200 });
});
