import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  bytesOf,
  fromBase64,
  type Key,
  parseTypedKey,
  prefixEnd,
  readable,
  textOf,
  toBase64Url,
  toHex,
} from './key.ts';

/** A small alphabet makes adjacent keys and partial UTF-8 characters likely. */
const key: fc.Arbitrary<Key> = fc
  .array(fc.constantFrom(0, 0x20, 0x2f, 0x41, 0x5c, 0x78, 0xa0, 0xc2, 0xc3, 0xa4, 0xfe, 0xff), { maxLength: 6 })
  .map((bytes) => String.fromCharCode(...bytes));

test('keys round-trip through base64url', async () => {
  await fc.assert(fc.property(key, (one) => fromBase64(toBase64Url(one)) === one));
});

test('different keys are displayed differently', async () => {
  await fc.assert(
    fc.property(key, key, (one, other) => (one === other) === (readable(one) === readable(other))),
    {
      numRuns: 5000,
    },
  );
});

test('prefixEnd bounds exactly the keys with the prefix', async () => {
  await fc.assert(
    fc.property(key, key, (prefix, other) => {
      const end = prefixEnd(prefix);
      const isWithin = other >= prefix && (end === '\0' || other < end);
      expect(isWithin).toBe(other.startsWith(prefix));
    }),
    { numRuns: 5000 },
  );
});

test('only invisible characters are escaped', () => {
  expect(readable(bytesOf('<img src=x onerror=alert(1)>'))).toBe('<img src=x onerror=alert(1)>');
  expect(readable(bytesOf('grün/日本'))).toBe('grün/日本');
  expect(readable(bytesOf('a\nb\u202egpj'))).toBe('a\\x0ab\\u{202e}gpj');
  expect(readable('\u00ff\u0000a')).toBe('\\xff\\x00a');
});

test('long values round-trip, and binary values are shown in hex', () => {
  const long = 'ä'.repeat(100_000);
  expect(textOf(bytesOf(long))).toBe(long);
  expect(textOf('\u00ff')).toBeUndefined();
  expect(toHex(`${'A'.repeat(16)}\u00ff`)).toBe(`${Array(16).fill('41').join(' ')}\nff`);
});

test('leading, trailing and unusual whitespace is escaped', () => {
  const shown = ['a b', 'a ', ' a', 'a\u00a0b', 'a\u2009b', '\u3164'].map((text) => readable(bytesOf(text)));
  expect(shown).toEqual(['a b', 'a\\x20', '\\x20a', 'a\\u{a0}b', 'a\\u{2009}b', '\\u{3164}']);
  expect(readable('a\u00a0b')).toBe('a\\xa0b');
});

test('a key can be typed as it is shown', async () => {
  await fc.assert(fc.property(key, (one) => parseTypedKey(readable(one)) === one));
  expect(parseTypedKey('C:\\temp\\ä\\u{110000}')).toBe(bytesOf('C:\\temp\\ä\\u{110000}'));
});
