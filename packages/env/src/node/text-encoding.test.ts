import { expect, test } from 'vitest';
import { decodeText, TextEncodingError } from './text-encoding.ts';

const TEXT = 'a\r\ndonnées 🙂\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

test.each<[string, Buffer]>([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['two concatenated files with byte order marks', Buffer.from(`\ufeff${TEXT.replace('d', '\ufeffd')}`)],
  ['UTF-16', utf16(`\ufeff${TEXT}`)],
  ['UTF-16 without a byte order mark', utf16(TEXT)],
  ['big-endian UTF-16', utf16(`\ufeff${TEXT}`).swap16()],
  ['big-endian UTF-16 without a byte order mark', utf16(TEXT).swap16()],
])('decodes %s', (_, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT);
});

test.each<[string, Buffer, RegExp]>([
  ['Latin-1', Buffer.from('a\r\ndonnées', 'latin1'), /^line 2 is not valid UTF-8/],
  ['truncated UTF-16', utf16(TEXT).subarray(0, -1), /truncated/],
  ['UTF-16 with half a surrogate pair', utf16('a\ud83d'), /truncated/],
  ['UTF-16 appended to UTF-8', Buffer.concat([Buffer.from('ab\n'), utf16('cd')]), /mixes UTF-8 and UTF-16/],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), /UTF-32/],
  ['a gzip file', Buffer.from([0x1f, 0x8b, 8, 0]), /binary/],
])('rejects %s', (_, bytes, message) => {
  expect(() => decodeText(bytes)).toThrow(TextEncodingError);
  expect(() => decodeText(bytes)).toThrow(message);
});

test('falls back to Latin-1 on request, and decodes an empty file', () => {
  expect(decodeText(Buffer.from('données', 'latin1'), { latin1Fallback: true })).toBe('données');
  expect(decodeText(new Uint8Array())).toBe('');
});
