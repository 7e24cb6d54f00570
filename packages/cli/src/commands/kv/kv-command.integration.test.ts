import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { encodeKey, type Kv, type KvKey, KvU64 } from '@quorate/cluster/kv';
import { memory } from '@quorate/engines/memory';
import { afterAll, describe, expect, test } from 'vitest';
import { backUp, restore } from './backup.ts';
import { formatKey, formatValue, parseKey, parseValue } from './notation.ts';

describe('the notation', () => {
  test.each<[KvKey, string]>([
    [['accounts', 'ann'], 'accounts/ann'],
    [['users', 1], '["users",1]'],
    [['a/b', '', '\n'], '["a/b","","\\n"]'],
    [['[a]'], '["[a]"]'],
    [[1n, -0, new Uint8Array([1])], '[{"$bigint":"1"},{"$number":"-0"},{"$bytes":"AQ=="}]'],
  ])('reads back the keys that it prints (case %#)', (key, text) => {
    expect([formatKey(key), parseKey(text)]).toEqual([text, key]);
  });

  test('reads back values, and describes those that JSON cannot hold', () => {
    const value = [new KvU64(1n), new Map([[new Date(0), new Set([Number.NaN])]]), { a: null }];
    expect(parseValue(formatValue(value))).toEqual(value);
    const cycle: unknown[] = [];
    cycle.push(cycle);
    expect([formatValue(/a/), formatValue(cycle)]).toEqual(['{"$other":"/a/"}', expect.stringContaining('Circular')]);
  });

  test('takes plain text as a string, but refuses broken JSON and empty path segments', () => {
    expect([parseValue('hello'), parseValue('7')]).toEqual(['hello', 7]);
    for (const parse of [() => parseValue('{a:1}'), () => parseKey('a//b'), () => parseKey('[1')])
      expect(parse).toThrow();
  });
});

describe('a backup', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-kv-backup-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  const options = { signal: new AbortController().signal, onProgress() {}, overwrite: false };
  const expiryOf = async (kv: Kv, key: KvKey) =>
    (
      await kv.store.read([
        { start: encodeKey(key), end: Uint8Array.of(0xff), limit: 1, reverse: false, keysOnly: false },
      ])
    )[0]![0]!.expireAtMs;

  test('holds one snapshot with its expiry times, and only its owner can read it', async () => {
    const [source, target, file] = [memory().kv(), memory().kv(), join(directory, 'whole')];
    for (let at = 0; at < 1200; at += 1) await source.set([at], at < 40 ? new Uint8Array(65_536) : at);
    await source.set(['session'], 'x', { expireIn: 600_000 });
    const saved = await backUp(source.store, file, { ...options, onProgress: () => void source.set([1199], 'later') });
    expect([saved.keys, statSync(file).mode & 0o777]).toEqual([1201, 0o600]);
    expect(await restore(target.store, file, options)).toBe(1201);
    expect([await target.count({ prefix: [] }), (await target.get([1199])).value]).toEqual([1201, 1199]);
    expect(await expiryOf(target, ['session'])).toBe(await expiryOf(source, ['session']));
    await expect(restore(target.store, file, options)).rejects.toThrow('--overwrite');
    expect(await restore(target.store, file, { ...options, overwrite: true })).toBe(1201);
  });

  test('that is interrupted leaves no file', async () => {
    const empty = mkdtempSync(join(directory, 'empty'));
    await expect(
      backUp(memory().kv().store, join(empty, 'file'), { ...options, signal: AbortSignal.abort() }),
    ).rejects.toThrow();
    expect(readdirSync(empty)).toEqual([]);
  });

  const sample = fileURLToPath(new URL('testdata/v1.backup', import.meta.url));

  test('in version 1 of the format is restored', async () => {
    const kv = memory().kv();
    await restore(kv.store, sample, options);
    const entries = await kv.getMany([['accounts', 'ann'], ['bytes', 1], ['visits']]);
    expect(entries.map(({ value }) => value)).toEqual([{ balance: 100 }, new Uint8Array([1, 2]), new KvU64(7n)]);
  });

  test('that is damaged or truncated changes nothing', async () => {
    const [kv, file, bytes] = [memory().kv(), join(directory, 'damaged'), readFileSync(sample)];
    for (const content of [bytes.subarray(0, -1), bytes.map((byte, at) => (at === 10 ? ~byte : byte))]) {
      writeFileSync(file, content);
      await expect(restore(kv.store, file, options)).rejects.toMatchObject({ name: 'SnapshotFileError' });
    }
    expect(await kv.count({ prefix: [] })).toBe(0);
  });
});
