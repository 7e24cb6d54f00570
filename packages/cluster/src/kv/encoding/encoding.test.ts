import v8 from 'node:v8';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodeKey, encodeKey, type KvKey } from './keys.ts';
import { decodeValue, encodeValue } from './values.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const fromV8 = (data: Uint8Array): unknown => decodeValue({ encoding: 1, data });

describe('keys', () => {
  test.each<[KvKey, string]>([
    [['a\0é'], '026100ffc3a900'],
    [[new Uint8Array([0, 1]), true, false], '0100ff01002726'],
    [[0n, 256n, -1n], '1416010013fe'],
    [[2n ** 64n, -(2n ** 64n)], '1d090100000000000000000bf6feffffffffffffffff'],
    [[1, -0, Number.NaN], '21bff0000000000000217fffffffffffffff21fff8000000000000'],
  ])('have the tuple encoding of FoundationDB (case %#)', (key, expected) => {
    expect(hex(encodeKey(key))).toBe(expected);
    expect(decodeKey(encodeKey(key))).toEqual(key);
  });

  test('keep the order of numbers and of bigints', async () => {
    const pairs = fc.oneof(
      fc.tuple(fc.double({ noNaN: true }), fc.double({ noNaN: true })),
      fc.tuple(fc.bigInt(), fc.bigInt()),
    );
    await fc.assert(
      fc.property(pairs, ([a, b]) => {
        expect(decodeKey(encodeKey([a, b]))).toEqual([a, b]);
        if (a !== b) expect(hex(encodeKey([a])) < hex(encodeKey([b]))).toBe(a < b);
      }),
    );
  });

  test.each(['0261', '21bf', '1d09', '05', '02ff00'])('%s is not a tuple', (bytes) => {
    expect(() => decodeKey(Buffer.from(bytes, 'hex'))).toThrow(expect.objectContaining({ code: 'invalid-argument' }));
  });
});

describe('values', () => {
  function expectInteroperable(value: unknown): void {
    const serializer = new v8.Serializer();
    serializer.writeHeader();
    serializer.writeValue(value);
    const expected = structuredClone(value);
    const { data } = encodeValue(value);
    expect(fromV8(serializer.releaseBuffer())).toEqual(expected);
    expect(fromV8(v8.serialize(value))).toEqual(expected);
    expect(v8.deserialize(data)).toEqual(expected);
    expect(fromV8(data)).toEqual(expected);
  }

  test('are exchanged with V8 in both directions', async () => {
    const anything = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      withSparseArray: true,
      withBoxedValues: true,
      stringUnit: 'binary',
      maxDepth: 2,
    });
    await fc.assert(fc.property(anything, (value) => expectInteroperable([value])));
  });

  test('keep shared references, cycles and less common types', () => {
    const shared = { bytes: new Uint8Array([1]) };
    const cycle: unknown[] = [shared.bytes, shared, shared];
    cycle.push(cycle);
    expectInteroperable(cycle);
    const texts = ['x'.repeat(300), 'é'.repeat(300), 'Ã©'.repeat(300), '\ud800', '\ufeff'];
    const error = new RangeError('bad', { cause: 1 });
    expectInteroperable([
      texts,
      /a/dgu,
      error,
      new ArrayBuffer(2),
      new DataView(new ArrayBuffer(1)),
      Object(1n),
      -0,
      -(2 ** 31),
    ]);
  });

  test('written by Deno in version 16 are read', () => {
    expect(fromV8(Buffer.from('ff106f22016149027b01', 'hex'))).toEqual({ a: 1 });
  });

  test('do not include the pool behind a Buffer', () => {
    expect(encodeValue([Buffer.from('a')]).data.length).toBeLessThan(20);
  });

  test('cannot replace a prototype', () => {
    const decoded = fromV8(encodeValue(JSON.parse('{"__proto__": {"admin": true}}')).data) as object;
    expect([Object.getPrototypeOf(decoded), Object.keys(decoded)]).toEqual([Object.prototype, ['__proto__']]);
  });

  test('that are malformed, too deep or too large are refused', () => {
    const refusal = (code: string) => expect.objectContaining({ code });
    expect(() => fromV8(Buffer.from('ff0f41ffffff7f', 'hex'))).toThrow(refusal('type-mismatch'));
    expect(() => fromV8(Buffer.from(`ff0f${'4101'.repeat(5000)}`, 'hex'))).toThrow(refusal('type-mismatch'));
    expect(() => encodeValue(Array.from({ length: 2000 }).reduce((inner) => [inner], []))).toThrow(
      refusal('too-large'),
    );
    expect(() => encodeValue('☃'.repeat(40_000))).toThrow(refusal('too-large'));
    expect(() => encodeValue(new WeakMap())).toThrow(refusal('invalid-argument'));
  });
});
