import { makeSharedKey } from '@quorate/env/node';
import { expect, test, vi } from 'vitest';
import { startWithoutCore } from './start-without-core.ts';

const one = makeSharedKey();
const other = makeSharedKey();
const start = (key: string | undefined, ...seeds: readonly string[]) =>
  startWithoutCore({ core: false, port: 0, seeds, key, cluster: 'keys' });

test('processes with the same key share data', async () => {
  await using a = await start(one);
  await using b = await start(one, a.address);
  await vi.waitFor(() => expect([a.members.length, b.members.length]).toEqual([2, 2]));
  await vi.waitFor(() => a.store('names').set('ann', 'Ann', { copies: 2, timeoutMs: 100 }));
  expect(await b.store('names').get('ann')).toBe('Ann');
});

const OTHER_KEY = /encrypts with a key that this process does not have/;
const NO_KEY = /the sender encrypts its packets, but this process has no key/;
const PLAIN = /it sends plaintext/;

test.each([
  [one, other, OTHER_KEY, OTHER_KEY],
  [one, undefined, PLAIN, NO_KEY],
  [undefined, one, NO_KEY, PLAIN],
])('processes with mismatched keys do not connect, and both log why', async (known, asking, toKnown, toAsking) => {
  const output: string[] = [];
  const spy = vi.spyOn(process.stderr, 'write').mockImplementation((text) => output.push(String(text)) > 0);
  const saidOf = (address: string): string => output.filter((line) => line.includes(`at=${address}`)).join('');
  try {
    await using a = await start(known);
    await using b = await start(asking, a.address);
    await vi.waitFor(() => expect(saidOf(b.address)).toMatch(toKnown));
    await vi.waitFor(() => expect(saidOf(a.address)).toMatch(toAsking));
    expect([a.members.length, b.members.length]).toEqual([1, 1]);
    // One warning each. Filter by address, because processes of other tests may still probe these ports.
    expect([a, b].map(({ address }) => saidOf(address).split('\n').length - 1)).toEqual([1, 1]);
  } finally {
    spy.mockRestore();
  }
});

test('a non-loopback host requires a valid key', async () => {
  const beyond = { core: false, host: '0.0.0.0', port: 0, seeds: [], cluster: 'keys' } as const;
  await expect(startWithoutCore(beyond)).rejects.toThrow(
    /host 0\.0\.0\.0 is reachable from other machines, .*same key/,
  );
  await (await startWithoutCore({ ...beyond, key: one })).stop();
  await expect(startWithoutCore({ ...beyond, key: 'secret' })).rejects.toThrow(/^key 1: expected a key/);
});

test.each([
  [{ port: Number.NaN }, 'port: expected a whole number from 0 to 65535, got NaN'],
  [{ port: 'tcp://10.0.0.1:7600' }, "got 'tcp://10.0.0.1:7600'"],
  [{ port: '' }, "got ''"],
  [{ port: 70_000 }, 'got 70000'],
  [{ advertise: '' }, "advertise: expected a host, or host:port, got ''"],
  [{ advertise: 'pod:undefined' }, "got 'pod:undefined'"],
])('rejects %o', async (given, message) => {
  await expect(startWithoutCore({ core: false, port: 0, seeds: [], ...given } as never)).rejects.toThrow(message);
});

test('accepts a port given as a string', async () => {
  await using node = await startWithoutCore({ core: false, port: '0' as never, seeds: [] });
  expect(node.address).toMatch(/:[1-9]\d*$/);
});

test('never advertises a wildcard address', async () => {
  await using node = await startWithoutCore({ core: false, port: 0, seeds: [], advertise: '0.0.0.0' });
  expect(node.address).toMatch(/^127\.0\.0\.1:[1-9]/);
});

test('a stopped process rejects session calls instead of waiting to catch up', async () => {
  await using ahead = await startWithoutCore({ core: false, port: 0, seeds: [] });
  const stopped = await startWithoutCore({ core: false, port: 0, seeds: [] });
  const [store, session] = [stopped.store('s'), ahead.session()];
  await stopped.stop();
  await ahead.store('s').set('k', 1, { session });
  await expect(store.set('k', 2, { session })).rejects.toMatchObject({ code: 'stopped' });
  await expect(store.get('k', { session })).rejects.toMatchObject({ code: 'stopped' });
});

test.each([{}, { host: '0.0.0.0', port: 0, seeds: [], insecure: true }])(
  'a process with %j needs a cluster name, because it could meet another application',
  async (given) => {
    await expect(startWithoutCore({ core: false, ...given })).rejects.toThrow(/^cluster is missing/);
  },
);
