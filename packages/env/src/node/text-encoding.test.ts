import { expect, test } from 'vitest';
import { checkDecoded, decodeText, TextEncodingError } from './text-encoding.ts';

const TEXT = 'a\r\ndonnées 🙂\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

test.each<[string, Buffer]>([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['two concatenated files with byte order marks', Buffer.from(`\ufeff${TEXT.replace('d', '\ufeffd')}`)],
  ['UTF-16', utf16(`\ufeff${TEXT}`)],
  ['big-endian UTF-16', utf16(`\ufeff${TEXT}`).swap16()],
])('decodes %s', (_, bytes) => {
  expect(checkDecoded(decodeText(bytes))).toBe(TEXT);
});

test.each<[string, Buffer, RegExp]>([
  ['Latin-1', Buffer.from('données', 'latin1'), /not valid UTF-8/],
  ['UTF-16 without a byte order mark', utf16(TEXT), /without a byte order mark/],
  ['a gzip file', Buffer.from([0x1f, 0x8b, 8, 0]), /binary/],
])('names the cause for %s', (_, bytes, message) => {
  expect(() => checkDecoded(decodeText(bytes))).toThrow(TextEncodingError);
  expect(() => checkDecoded(decodeText(bytes))).toThrow(message);
});
