import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { StoreDisk } from '@quorate/cluster/store';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type SharingNodeSettings, startWithoutCore } from '../node/start-without-core.ts';

async function firstOfDirectory() {
  const root = mkdtempSync(join(tmpdir(), 'quorate-places-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dataDir = join(root, 'data');
  const start = (more?: Partial<SharingNodeSettings>) =>
    startWithoutCore({ core: false, dataDir, port: 0, seeds: [], ...more });
  const old = await start();
  onTestFinished(() => old.stop());
  await old.store('s').set('old', 1);
  return { dataDir, start, old };
}

test('a restart after an overlapping deployment has the latest writes, even if the clock was set back', async () => {
  const { start, old } = await firstOfDirectory();
  const next = await start({ seeds: [old.address] });
  await next.ready({ members: 2 });
  await old.stop();
  using _ = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 3_600_000);
  await next.store('s').delete('old');
  await next.store('s').set('new', 1);
  await next.stop();
  await using again = await start();
  expect(await again.store('s').keys()).toEqual(['new']);
});

test('the slot of a failed start does not count as the newest, even after a crash', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  await expect(start({ port: Number(old.address.split(':')[1]) })).rejects.toMatchObject({ code: 'address-in-use' });
  cpSync(dataDir, `${dataDir}-crashed`, { recursive: true, filter: (path) => !basename(path).includes('lock') });
  await using again = await start({ dataDir: `${dataDir}-crashed` });
  expect(await again.store('s').keys()).toEqual(['old']);
});

test('takes over a slot whose holder exits before the two connect', async () => {
  const { start, old } = await firstOfDirectory();
  const { open } = StoreDisk;
  using _ = vi.spyOn(StoreDisk, 'open').mockImplementationOnce(async (...given) => {
    const disk = await open(...given);
    await old.stop();
    return disk;
  });
  await using next = await start();
  expect(await next.store('s').keys()).toEqual(['old']);
});

test('waits for the holder of a newer slot that does not respond', async () => {
  const { start, old } = await firstOfDirectory();
  await using deaf = await start({ dataDir: undefined, cluster: 'other' });
  setTimeout(() => void old.stop(), 2500);
  await using next = await start({ seeds: [deaf.address] });
  expect(await next.store('s').keys()).toEqual(['old']);
});

test('rejects reads while the holder of a newer slot has neither responded nor exited', async () => {
  const { start, old } = await firstOfDirectory();
  await using deaf = await start({ dataDir: undefined, cluster: 'other' });
  await using next = await start({ seeds: [deaf.address], logLevel: 'error' });
  await expect(next.store('s').get('old', { timeoutMs: 100 })).rejects.toMatchObject({ code: 'unavailable' });
  await old.stop();
  expect(await next.store('s').get('old', { timeoutMs: 60_000 })).toBe(1);
});

test('writes by two processes that never connected are present at every later start', async () => {
  const { start, old } = await firstOfDirectory();
  const script = await start();
  await script.store('n', { type: 'counter' }).add('runs');
  await old.store('n', { type: 'counter' }).add('runs');
  await old.stop();
  await script.stop();
  for (const _ of [1, 2]) {
    await using again = await start();
    expect([await again.store('s').keys(), await again.store('n', { type: 'counter' }).get('runs')]).toEqual([
      ['old'],
      2,
    ]);
  }
});

test('a deleted key stays deleted when an older slot that still has it is taken', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  const next = await start({ seeds: [old.address] });
  await next.ready({ members: 2 });
  await old.stop();
  // Enough deletions that their tombstones are compacted.
  const keys = Array.from({ length: 1100 }, (_, i) => `k${i}`);
  await next.store('s').setMany(keys.map((key) => [key, 1]));
  await next.store('s').deleteMany(['old', ...keys]);
  await next.stop();
  rmSync(join(dataDir, '2', 'used'));
  for (const _ of [1, 2]) {
    await using again = await start();
    expect(await again.store('s').keys()).toEqual([]);
  }
});

test('a process that stopped waiting merges the other slot once its holder exits', async () => {
  const { start, old } = await firstOfDirectory();
  await using next = await start();
  await old.stop();
  await expect.poll(() => next.store('s').keys(), { timeout: 20_000 }).toEqual(['old']);
});

test('waits for a slot that is only being inspected', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  await (await start({ seeds: [old.address] })).stop();
  await old.stop();
  let second: ReturnType<typeof start> | undefined;
  using _ = vi.spyOn(StoreDisk.prototype, 'adopt').mockImplementationOnce(async () => {
    second = start();
    await new Promise((resolve) => setTimeout(resolve, 500));
  });
  for (const node of [await start(), await second!]) await node.stop();
  expect(readdirSync(dataDir).sort()).toEqual(['1', '2']);
});

test('another application in the same directory does not keep this one from its own slot', async () => {
  const { start, old } = await firstOfDirectory();
  const other = await start({ cluster: 'other' });
  await old.stop();
  await other.stop();
  await using again = await start();
  expect(await again.store('s').keys()).toEqual(['old']);
});

test('merges the slot of a later process that exited without connecting, with no restart', async () => {
  const { start, old } = await firstOfDirectory();
  const script = await start();
  await script.store('s').set('new', 1);
  await script.stop();
  await expect.poll(() => old.store('s').get('new'), { timeout: 25_000 }).toBe(1);
});

test('merges a slot again if the slot that received its data is lost', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  const scripts = [await start(), await start()];
  for (const [at, script] of scripts.entries()) await script.store('s').set(`k${at}`, 1);
  for (const node of [...scripts, old]) await node.stop();
  await (await start()).stop();
  rmSync(join(dataDir, '1'), { recursive: true });
  await using again = await start();
  expect((await again.store('s').keys()).sort()).toEqual(['k0', 'k1']);
});

test('two processes that start together both get the data of a free slot', async () => {
  const { start, old } = await firstOfDirectory();
  for (const node of [old, await start(), await start()]) await node.stop();
  const both = await Promise.all([start(), start()]);
  const values = await Promise.all(both.map((node) => node.store('s').get('old')));
  for (const node of both) await node.stop();
  expect(values).toEqual([1, 1]);
});

test('leaves an unrelated numbered directory alone', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  await old.stop();
  mkdirSync(join(dataDir, '7', 'photos'), { recursive: true });
  await (await start()).stop();
  expect(readdirSync(join(dataDir, '7'))).toEqual(['photos']);
});

test('warns about a possibly stale slot lock at every start, and merges the slot once it is removed', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  const lock = join(dataDir, '1', 'lock');
  const holder = { ...JSON.parse(readFileSync(lock, 'utf8')), host: 'far away', socket: undefined };
  await old.stop();
  writeFileSync(lock, JSON.stringify(holder));
  await (await start()).stop();
  using output = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await using again = await start();
  expect(output.mock.calls.join()).toContain(`remove ${lock}`);
  rmSync(lock);
  await expect.poll(() => again.store('s').keys(), { timeout: 20_000 }).toEqual(['old']);
});

test('warns about a possibly stale entry lock, and merges the slot once it is removed', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  const visitor = {
    ...JSON.parse(readFileSync(join(dataDir, '1', 'lock'), 'utf8')),
    host: 'far away',
    socket: undefined,
  };
  for (const node of [old, await start()]) await node.stop();
  const lock = join(dataDir, '1', 'door-lock');
  writeFileSync(lock, JSON.stringify(visitor));
  using output = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await using again = await start();
  expect(output.mock.calls.join()).toContain(`remove ${lock}`);
  rmSync(lock);
  await expect.poll(() => again.store('s').keys(), { timeout: 20_000 }).toEqual(['old']);
});

test('two applications that start together in an empty directory do not wait for each other', async () => {
  const { dataDir, start, old } = await firstOfDirectory();
  using output = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const starts = ['a', 'b'].map((cluster) => start({ cluster, dataDir: `${dataDir}-empty`, seeds: [old.address] }));
  const started = (await Promise.allSettled(starts)).filter((each) => each.status === 'fulfilled');
  for (const { value } of started) await value.stop();
  expect(started).not.toEqual([]);
  expect(output.mock.calls.join()).not.toContain('may miss keys');
});

test('the holder of the newest slot waits for a process that is still reading an older one', async () => {
  const { start, old } = await firstOfDirectory();
  for (const node of [old, await start()]) await node.stop();
  await using seed = await start({ dataDir: undefined });
  const { open } = StoreDisk;
  using _ = vi.spyOn(StoreDisk, 'open').mockImplementation(async (...given) => {
    const disk = await open(...given);
    if (basename(disk.path) === '1') await new Promise((resolve) => setTimeout(resolve, 1500));
    return disk;
  });
  const read = async () => {
    const node = await start({ seeds: [seed.address] });
    onTestFinished(() => node.stop());
    return node.store('s').get('old');
  };
  expect(await Promise.all([read(), read()])).toEqual([1, 1]);
});

test('a process that is its own only seed also waits', async () => {
  const { start, old } = await firstOfDirectory();
  const free = await start({ dataDir: undefined });
  await free.stop();
  setTimeout(() => void old.stop(), 500);
  await using seed = await start({ port: Number(free.address.split(':')[1]), seeds: [free.address] });
  expect(await seed.store('s').keys()).toEqual(['old']);
});
