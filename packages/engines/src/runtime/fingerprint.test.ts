import { SHA256 } from '@quorate/patterns/integrity';
import { expect, test } from 'vitest';
import { fingerprintOf } from './fingerprint.ts';

test.each([0, 1023, 1024, 70_000])('that of %i bytes is the one that is stored, whoever computes it', (length) => {
  const bytes = Uint8Array.from({ length: length + 3 }, (_, i) => i).subarray(3);
  expect(fingerprintOf([bytes])).toBe(SHA256.of(bytes).toHex());
});

test.each(['', 'a\u0000b', 'caf\u00e9', '\u{1f600}', 'half \ud83d', '\ude00 half'])(
  'so is that of the text %j',
  (text) => {
    expect(fingerprintOf([text])).toBe(SHA256.of(new TextEncoder().encode(text)).toHex());
  },
);
