/** Conformance cases for the operations of Deno KV, and for counting and range deletion. */
import { encodeKey } from '../encoding/keys.ts';
import { KvU64 } from '../encoding/u64.ts';
import { KV_LIMITS } from '../store.ts';
import {
  collect,
  eventually,
  expectCode,
  expectEqual,
  fill,
  type KvConformanceCase,
  kvCase,
  valuesOf,
} from './case.ts';

export const basicCases: readonly KvConformanceCase[] = [
  kvCase('a key is set, overwritten and deleted, with increasing versionstamps', async ({ kv, other, key }) => {
    const absent = { key: key('a'), value: null, versionstamp: null };
    expectEqual(await kv.get(key('a')), absent, 'a new key');
    const first = await kv.set(key('a'), { n: 1 });
    expectEqual(
      await other.get(key('a')),
      { key: key('a'), value: { n: 1 }, versionstamp: first.versionstamp },
      'the entry',
    );
    await other.delete(key('a'));
    expectEqual(await kv.get(key('a')), absent, 'a deleted key');
    const second = await other.set(key('b'), 2);
    expectEqual(/^[0-9a-f]{20}$/.test(second.versionstamp), true, 'the form of a versionstamp');
    expectEqual(second.versionstamp > first.versionstamp, true, 'a later versionstamp is greater');
  }),

  kvCase('values keep their encoding', async ({ kv, key }) => {
    const values = [new Uint8Array([0, 255]), new Uint8Array(), new KvU64(7n), undefined, null, 'é☃', 1n];
    await Promise.all(values.map((value, at) => kv.set(key(at), value)));
    const entries = await kv.getMany(values.map((_, at) => key(at)));
    expectEqual(
      entries.map(({ value }) => value),
      values,
      'the values',
    );
  }),

  kvCase('keys sort by type and then by value', async ({ kv, key, all }) => {
    const parts = [
      new Uint8Array([0]),
      new Uint8Array([255]),
      '',
      'a',
      'a\0',
      'é',
      -300n,
      0n,
      2n ** 70n,
      -1.5,
      0,
      9,
      false,
      true,
    ];
    await Promise.all(parts.toReversed().map((part) => kv.set(key(part), 0)));
    expectEqual(
      await collect(kv.keys(all)),
      parts.map((part) => key(part)),
      'the keys',
    );
  }),

  kvCase('list follows selectors, limits and cursors in both directions', async (context) => {
    const { kv, key, all } = context;
    await fill(context, 6);
    await kv.set(key(), 'the prefix itself');
    expectEqual(await valuesOf(kv.list(all, { batchSize: 2 })), [0, 1, 2, 3, 4, 5], 'a prefix');
    expectEqual(await valuesOf(kv.list({ ...all, start: key(4) })), [4, 5], 'with a start');
    expectEqual(await valuesOf(kv.list({ ...all, end: key(2) }, { reverse: true })), [1, 0], 'with an end');
    expectEqual(await valuesOf(kv.list({ start: key(2), end: key(2) })), [], 'an empty range');
    for (const reverse of [false, true]) {
      const selector = { start: key(1), end: key(5) };
      const first = kv.list(selector, { limit: 3, batchSize: 2, reverse });
      expectEqual(await valuesOf(first), reverse ? [4, 3, 2] : [1, 2, 3], 'the first page');
      const second = kv.list(selector, { cursor: first.cursor, reverse });
      expectEqual([await valuesOf(second), second.cursor], [reverse ? [1] : [4], ''], 'the last page');
    }
  }),

  kvCase('an atomic operation applies all its mutations or none', async ({ kv, other, key, all }) => {
    await kv.set(key('a'), 1);
    const [present, absent] = await kv.getMany([key('a'), key('b')]);
    const attempt = () => kv.atomic().check(present, absent).set(key('b'), 2).delete(key('a')).commit();
    const results = await Promise.all([attempt(), attempt(), attempt()]);
    expectEqual(results.filter(({ ok }) => ok).length, 1, 'the number of successes');
    expectEqual(await other.atomic().check(absent).set(key('c'), 3).commit(), { ok: false }, 'a stale check');
    expectEqual(await valuesOf(kv.list(all)), [2], 'the values');
    expectEqual(
      (
        await kv
          .atomic()
          .check(await kv.get(key('b')))
          .commit()
      ).ok,
      true,
      'a check alone',
    );
    expectEqual((await kv.atomic().commit()).ok, true, 'an empty operation');
  }),

  kvCase('mutations take effect in order', async ({ kv, key, all }) => {
    await kv
      .atomic()
      .set(key(1), 'x')
      .delete(key(1))
      .delete(key(2))
      .set(key(2), new KvU64(1n))
      .sum(key(2), 2n)
      .commit();
    expectEqual(await valuesOf(kv.list(all)), [new KvU64(3n)], 'the values');
  }),

  kvCase('sum, min and max are atomic, and sums wrap', async ({ kv, other, key, all }) => {
    const update = (n: bigint) => (n % 2n ? kv : other).atomic().sum(key(0), n).min(key(1), n).max(key(2), n).commit();
    await Promise.all([3n, 8n, 1n, 4n].map(update));
    await kv
      .atomic()
      .sum(key(0), 2n ** 64n - 1n)
      .commit();
    expectEqual((await valuesOf(kv.list(all))).map(String), ['15', '1', '8'], 'the results');
  }),

  kvCase('a sum on another type fails alone and changes nothing', async ({ kv, key, all }) => {
    await kv.set(key(1), 'text');
    const failing = () => kv.atomic().set(key(0), 'lost').sum(key(1), 1n).commit();
    await Promise.all([expectCode(failing, 'type-mismatch', 'the sum'), kv.set(key(2), 'kept')]);
    expectEqual(await valuesOf(kv.list(all)), ['text', 'kept'], 'the values');
  }),

  kvCase('a key can end with the versionstamp of its commit', async ({ kv, key, all }) => {
    const results = await Promise.all([1, 2].map((n) => kv.set(key(kv.commitVersionstamp()), n)));
    const expected = results.map(({ versionstamp }) => versionstamp).sort();
    expectEqual(
      await collect(kv.keys(all)),
      expected.map((part) => key(part)),
      'the keys',
    );
  }),

  kvCase('a key expires, unless it is overwritten', async ({ env, kv, key, all }) => {
    await kv.atomic().set(key(0), 0, { expireIn: 100 }).set(key(1), 1, { expireIn: 3_600_000 }).commit();
    const scan = { start: encodeKey(key(1)), end: encodeKey(key(2)), limit: 1, reverse: false, keysOnly: false };
    expectEqual(
      typeof (await kv.store.read([scan]))[0]![0]!.expireAtMs,
      'number',
      'the expiry time, which backups need',
    );
    await kv.set(key(0), 'permanent');
    await kv.set(key(2), 2, { expireIn: 100 });
    await eventually(env, 'the expiry', async () => (await kv.get(key(2))).versionstamp === null);
    expectEqual(await valuesOf(kv.list(all)), ['permanent', 1], 'the remaining values');
  }),

  kvCase('a watch reports the current state, changes and expiry', async ({ kv, other, key }) => {
    const reader = kv.watch([key('a'), key('b')]).getReader();
    const next = async () => (await reader.read()).value?.map(({ value }) => value);
    expectEqual(await next(), [null, null], 'the first state');
    const pending = next();
    await other.atomic().set(key('a'), 1).set(key('b'), 2).commit();
    expectEqual(await pending, [1, 2], 'an atomic change');
    await other.set(key('a'), 3, { expireIn: 100 });
    const state = await next();
    expectEqual(state?.[0] === 3 ? await next() : state, [null, 2], 'the state after the expiry');
    const last = next();
    kv.close();
    expectEqual(await last, undefined, 'the end of the stream');
  }),

  kvCase('large ranges are counted, listed and deleted', async (context) => {
    const { kv, key, all } = context;
    await fill(context, 1100);
    expectEqual(await kv.count(all), 1100, 'the count');
    expectEqual((await collect(kv.keys(all, { batchSize: 1000 }))).length, 1100, 'the number of keys');
    await expectCode(() => kv.transaction((tx) => tx.deleteRange(all)), 'too-large', 'an atomic deletion');
    expectEqual(await kv.deleteRange({ ...all, start: key(2) }), 1098, 'the number of deleted keys');
    expectEqual(await valuesOf(kv.list(all)), [0, 1], 'the remaining values');
  }),

  kvCase('input at the limits is stored, and input beyond them changes nothing', async ({ env, kv, key, all }) => {
    // Random bytes, so that a store cannot compress them. They are not zero, which would be escaped.
    const noise = (length: number) =>
      env.random
        .stream('kv-conformance')
        .fill(new Uint8Array(length))
        .map((byte) => byte || 1);
    const room = KV_LIMITS.keyBytes - String(key()[0]).length - 4;
    const [longest, largest] = [key(noise(room)), noise(KV_LIMITS.valueBytes)];
    await kv.set(longest, largest);
    await kv.transaction(async (tx) => tx.set(longest, (await tx.get(longest)).value));
    expectEqual((await kv.get<Uint8Array>(longest)).value?.join(), largest.join(), 'the largest entry');
    await expectCode(() => kv.set(key(noise(room + 1)), 0), 'too-large', 'a long key');
    await expectCode(() => kv.set(key(0), new Uint8Array(KV_LIMITS.valueBytes + 1)), 'too-large', 'a large value');
    const atomic = kv.atomic();
    for (let at = 0; at < 15; at += 1) atomic.set(key(at), largest);
    await atomic.commit();
    await expectCode(() => atomic.set(key(15), largest).commit(), 'too-large', 'a large commit');
    expectEqual((await valuesOf(kv.list(all))).length, 16, 'the number of entries');
  }),
];
