/** KV Connect's clients against the gateway, on a memory store whose commits can be made to fail. */
import { connect } from 'node:http2';
import { openKv } from '@deno/kv';
import type { CoreUsers } from '@quorate/cluster/core';
import { Kv, KvError, type KvStore, KvU64, MemoryKvStore } from '@quorate/cluster/kv';
import { createNodeEnv } from '@quorate/env/node';
import { startKvConnectGateway } from '@quorate/gateways/kv-connect';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { deno, runDeno } from './deno.fixture.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());

const users = { enabled: false, authRevision: 1 } as CoreUsers;

async function start() {
  const memory = new MemoryKvStore(env);
  /** The errors of the next commits. One with an unknown outcome is thrown after the commit has been applied. */
  const failures: KvError[] = [];
  const store: KvStore = {
    read: (scans) => memory.read(scans),
    snapshot: () => memory.snapshot(),
    waitForChange: (known, options) => memory.waitForChange(known, options),
    async commit(write) {
      const failure = failures.shift();
      if (failure?.outcome === 'not-applied') throw failure;
      const result = await memory.commit(write);
      if (failure !== undefined) throw failure;
      return result;
    },
  };
  const gateway = await startKvConnectGateway(env, { host: '127.0.0.1', port: 0, users, storeFor: () => store });
  onTestFinished(() => gateway.close());
  return { gateway, failures, url: `http://127.0.0.1:${gateway.address.port}`, native: new Kv(memory, env) };
}

const transientThenUnknown = (): KvError[] => [
  new KvError('unavailable', 'no leader', { retryable: true }),
  new KvError('timed-out', 'no response', { retryable: true, outcome: 'unknown' }),
];

const RICH = `{ text: 'é☃', big: -(2n ** 70n), date: new Date(5), map: new Map([[1, new Set([2])]]), bytes: new Uint16Array([1, 2]), pattern: /a/g }`;
const rich: unknown = new Function(`return ${RICH}`)();
const KEY = ['a\0b', -1.5, -(2n ** 70n), true, new Uint8Array([0])];

describe.skipIf(deno === undefined)('Deno', () => {
  test('exchanges keys and values with the native API', async () => {
    const { url, native } = await start();
    await native.set(KEY, rich);
    const printed = await runDeno(
      url,
      `const entry = await kv.get(['a\\0b', -1.5, -(2n ** 70n), true, new Uint8Array([0])]);
      const first = await kv.atomic().check(entry).set(['copy'], entry.value).delete(entry.key).sum(['n'], 2n).commit();
      const second = await kv.atomic().check(entry).set(['lost'], 1).commit();
      await kv.set(['own'], ${RICH}, { expireIn: 600_000 });
      const page = kv.list({ prefix: [] }, { limit: 2, reverse: true });
      const keys = await Array.fromAsync(page, ({ key }) => key);
      const rest = await Array.fromAsync(kv.list({ prefix: [] }, { cursor: page.cursor, reverse: true }), ({ key }) => key);
      console.log(first.ok, second.ok, keys.join(), rest.join());`,
    );
    expect(printed).toBe('true false own,n copy');
    const entries = await native.getMany([['copy'], ['own'], ['n']]);
    expect(entries.map(({ value }) => value)).toEqual([rich, rich, new KvU64(2n)]);
  });

  test('watches keys', async () => {
    const { url } = await start();
    const script = `const seen = [];
      for await (const [a, b] of kv.watch([['a'], ['b']])) {
        if (seen.push(a.value + '/' + b.value) === 3) break;
        await (seen.length === 1 ? kv.atomic().set(['a'], 1).set(['b'], 2).commit() : kv.delete(['a']));
      }
      console.log(seen.join(' '));`;
    expect(await runDeno(url, script)).toBe('null/null 1/2 null/2');
  });

  test('repeats a write that was not applied, but not one whose outcome is unknown', async () => {
    const { url, native, failures } = await start();
    failures.push(...transientThenUnknown());
    const script = `console.log(await kv.atomic().sum(['n'], 1n).commit().then(() => 'resolved', () => 'rejected'));`;
    expect(await runDeno(url, script)).toBe('rejected');
    expect((await native.get(['n'])).value).toEqual(new KvU64(1n));
  });
});

describe('@deno/kv', () => {
  async function open(url: string) {
    const kv = await openKv(url, { accessToken: 'any' });
    onTestFinished(() => kv.close());
    return kv;
  }

  test('exchanges keys and values with the native API', async () => {
    const { url, native } = await start();
    const kv = await open(url);
    await native.set(KEY, rich);
    const entry = await kv.get(KEY);
    expect(entry.value).toEqual(rich);
    const attempt = () => kv.atomic().check(entry).set(['copy'], entry.value).delete(KEY).max(['n'], 2n).commit();
    expect([(await attempt()).ok, (await attempt()).ok]).toEqual([true, false]);
    const values: unknown[] = [];
    for await (const { value } of kv.list({ prefix: [] }, { batchSize: 1 })) values.push(value);
    expect(values).toEqual([rich, expect.objectContaining({ value: 2n })]);
    expect((await native.get(['copy'])).value).toEqual(rich);
  });

  test('watches keys', async () => {
    const { url, native } = await start();
    await native.set(['a'], 0);
    const reader = (await open(url)).watch([['a']]).getReader();
    expect((await reader.read()).value).toMatchObject([{ value: 0 }]);
    await native.set(['a'], 1);
    expect((await reader.read()).value).toMatchObject([{ value: 1 }]);
  });

  test('repeats a write that was not applied, but not one whose outcome is unknown', async () => {
    const { url, native, failures } = await start();
    failures.push(...transientThenUnknown());
    await expect((await open(url)).atomic().sum(['n'], 1n).commit()).rejects.toThrow();
    expect((await native.get(['n'])).value).toEqual(new KvU64(1n));
  });
});

describe('the KV Connect port', () => {
  /** An AtomicWrite that deletes the key with these bytes. */
  const deletion = (...key: number[]) => Uint8Array.of(0x12, key.length + 4, 0x0a, key.length, ...key, 0x18, 2);

  test.each([
    ['an unknown path', '/v3/kv/range', '', 404],
    ['an old protocol version', '/', '{"supportedVersions":[1]}', 400],
    ['malformed protobuf', '/kv/snapshot_read', Uint8Array.of(0x0a, 9), 400],
    ['a key that is not a tuple', '/kv/atomic_write', deletion(0x02, 0x61), 400],
    ['a queue message', '/kv/atomic_write', Uint8Array.of(0x1a, 0), 400],
    ['an oversized body', '/kv/atomic_write', new Uint8Array(2 << 20), 400],
    ['a watch without keys', '/kv/watch', '', 400],
  ])('refuses %s', async (_, path, body, status) => {
    const { url } = await start();
    expect((await fetch(url + path, { method: 'POST', body })).status).toBe(status);
  });

  test('refuses web pages of other origins', async () => {
    const { url } = await start();
    expect((await fetch(url, { method: 'POST', headers: { origin: 'https://other.example' } })).status).toBe(403);
  });

  test('does not apply a write whose stream is reset before its end', async () => {
    const { url, native } = await start();
    await native.set(['a'], 1);
    const session = connect(url);
    onTestFinished(() => session.destroy());
    const post = (path: string) => session.request({ ':method': 'POST', ':path': path }).on('error', () => {});
    const roundTrip = () => new Promise((resolve) => post('/kv/snapshot_read').on('close', resolve).resume().end());
    const write = post('/kv/atomic_write');
    write.write(deletion(0x02, 0x61, 0));
    await roundTrip();
    write.destroy(new Error('reset'));
    await roundTrip();
    expect((await native.get(['a'])).value).toBe(1);
  });

  test('lets an HTTP/2 client send large commits without waiting for window updates', async () => {
    const session = connect((await start()).url);
    onTestFinished(() => session.destroy());
    await expect.poll(() => session.state.remoteWindowSize, { timeout: 10_000 }).toBeGreaterThan(4_000_000);
    expect(session.remoteSettings.initialWindowSize).toBeGreaterThan(600_000);
  });

  test('ends its watches when it closes', async () => {
    const { url, gateway } = await start();
    const watch = await fetch(`${url}/kv/watch`, { method: 'POST', body: Uint8Array.of(0x0a, 3, 0x0a, 1, 0x27) });
    await gateway.close();
    // One frame: success, and one key that is absent.
    expect(Buffer.from(await watch.arrayBuffer()).toString('hex')).toBe('06000000080112020801');
  });
});
