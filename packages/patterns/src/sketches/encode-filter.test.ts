import { expect, test } from 'vitest';
import { ByteWriter } from '../base/index.ts';
import { encodeFilter } from './encode-filter.ts';

test('encodes the size like ByteWriter, up to the maximum', () => {
  for (const size of [1, 127, 128, 16_383, 16_384, 2 ** 31, 2 ** 32]) {
    const writer = new ByteWriter();
    writer.u8(3);
    writer.u8(7);
    writer.uint(size);
    writer.raw(Uint8Array.of(1, 2));
    expect(encodeFilter(3, 7, size, Uint8Array.of(1, 2))).toEqual(writer.copy());
  }
});
