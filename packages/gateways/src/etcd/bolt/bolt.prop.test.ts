import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { bucketOf } from '../snapshot/bucket-of.ts';
import { fileOf, MemorySource } from './bolt.fixture.ts';
import { BoltFileReader } from './file-reader.ts';
import { PAGE_BYTES } from './format.ts';

/** Generates distinct keys with values, some of which span several pages. */
const content = fc
  .uniqueArray(fc.uint8Array({ minLength: 1, maxLength: 60 }), { maxLength: 300, selector: (key) => key.join() })
  .chain((keys) =>
    fc.record({
      keys: fc.constant(keys.map((key) => Buffer.from(key)).sort(Buffer.compare)),
      sizes: fc.iterator(fc.oneof({ weight: 20, arbitrary: fc.nat(300) }, { weight: 1, arbitrary: fc.nat(20_000) }), {
        minLength: Infinity,
      }),
    }),
  )
  .map(({ keys, sizes }) => keys.map((key, i) => [key, Buffer.alloc(sizes.next().value as number, i)] as const));

const many = (count: number, keyBytes: number) =>
  Array.from({ length: count }, (_, i) => {
    const key = Buffer.alloc(keyBytes);
    key.writeUInt32BE(i);
    return [key, Buffer.from(String(i))] as const;
  });

describe('a bbolt file', () => {
  test('returns every written item in key order', async () => {
    await fc.assert(
      fc.property(content, content, (a, b) => {
        const reader = new BoltFileReader(new MemorySource(fileOf([bucketOf('b', b), bucketOf('a', a)])));
        expect(reader.names).toEqual(['a', 'b']);
        for (const [name, entries] of [
          ['a', a],
          ['b', b],
        ] as const) {
          const found = Array.from(reader.items(name), ({ key, value }) => [key, value]);
          expect(found.length).toBe(entries.length);
          for (const [i, [key, value]] of found.entries()) {
            expect(key!.equals(entries[i]![0]) && value!.equals(entries[i]![1])).toBe(true);
          }
          expect(reader.last(name)?.key).toEqual(entries.at(-1)?.[0]);
        }
      }),
      { numRuns: 60 },
    );
  });

  test('has at least two children per branch, for any number and length of keys', () => {
    for (const [count, keyBytes] of [
      [20_000, 17],
      [1500, 900],
      [400, 3000],
    ] as const) {
      const file = fileOf([bucketOf('key', many(count, keyBytes))]);
      const found = Array.from(new BoltFileReader(new MemorySource(file)).items('key'));
      expect(found.map(({ value }) => Number(value))).toEqual(Array.from({ length: count }, (_, i) => i));
      for (let at = 0; at < file.length; at += PAGE_BYTES * (1 + file.readUInt32LE(at + 12))) {
        if (file.readUInt16LE(at + 8) === 1) expect(file.readUInt16LE(at + 10)).toBeGreaterThanOrEqual(2);
      }
    }
  });

  test('can be read from a given key without reading earlier pages', () => {
    const file = fileOf([bucketOf('key', many(20_000, 17))]);
    const source = new MemorySource(file);
    const reader = new BoltFileReader(source);
    const from = Buffer.alloc(17);
    from.writeUInt32BE(19_900);
    const found = Array.from(reader.items('key', from), ({ value }) => Number(value));
    expect(found.slice(-100)).toEqual(Array.from({ length: 100 }, (_, i) => 19_900 + i));
    expect(source.readBytes).toBeLessThan(file.length / 10);
  });

  test('is rejected with the location of the damage if it is truncated or corrupt', () => {
    const file = fileOf([bucketOf('key', many(1000, 17))]);
    const read = (bytes: Buffer) => () => Array.from(new BoltFileReader(new MemorySource(bytes)).items('key'));
    expect(read(file.subarray(0, file.length - 1))).toThrow(/^truncated: expected \d+ bytes, found \d+$/);
    const lost = Buffer.from(file);
    lost.fill(0, 6 * PAGE_BYTES, 7 * PAGE_BYTES);
    expect(read(lost)).toThrow(/^damaged at page 6: its header has the page number 0$/);
    const mixed = Buffer.from(file);
    mixed[file.indexOf('500') - 17] = 0xff;
    expect(read(mixed)).toThrow(/^damaged at page \d+: the key of element \d+ is out of order$/);
    const headless = Buffer.from(file);
    headless[24]! ^= 1;
    expect(read(headless)()).toHaveLength(1000);
    headless[PAGE_BYTES + 24]! ^= 1;
    expect(read(headless)).toThrow(/neither meta page has a valid checksum/);
  });
});
