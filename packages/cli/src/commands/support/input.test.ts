import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseKey, parseValue } from '../kv/notation.ts';
import { jsonOf } from './input.ts';

test.each(['0', '-0.0', '19.50', '0.1', '1e21', '1.5E-7', '100e-2', '-9007199254740991', '0.30000000000000004'])(
  'the number %s is accepted',
  async (text) => expect([await jsonOf(text), parseValue(text)]).toEqual([Number(text), Number(text)]),
);

test.each(['9007199254740993', '[9007199254740993.0]', '{"a":0.12345678901234567891}', '1e999', '1e-999'])(
  '%s is refused, because it would be rounded',
  async (text) => {
    await expect(jsonOf(text)).rejects.toThrow('would be rounded');
    expect(() => parseValue(text)).toThrow('would be rounded');
  },
);

test.each([
  ['{"a":1,\n"b"}', 'line 2, column 4'],
  ['{"a":1,"a":2}', '"a" is already set'],
  ['[1,]', 'line 1, column 4'],
  ['"Zo\ufffd"', 'not valid UTF-8'],
])('the JSON %j is refused', (text, message) => expect(jsonOf(text)).rejects.toThrow(message));

test('a file is read as UTF-8 or UTF-16, and refused in another encoding', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorate-input-'));
  const read = (text: string, encoding: BufferEncoding): Promise<unknown> => {
    writeFileSync(join(directory.path, 'value'), text, encoding);
    return jsonOf(`@${join(directory.path, 'value')}`);
  };
  expect([await read('\ufeff"Zoë"', 'utf16le'), await read('\ufeff"\ufffd"', 'utf8')]).toEqual(['Zoë', '\ufffd']);
  await expect(read('"Zoë"', 'latin1')).rejects.toThrow('not valid UTF-8');
  await expect(read('"Zoe"', 'utf16le')).rejects.toThrow('UTF-16 without a byte order mark');
  await expect(jsonOf(`@${directory.path}`)).rejects.toThrow('it is a directory');
});

test.each([
  '',
  '// note\n{"a":1}',
  '# note\n[1]',
  '{"$bytes":"not base64!"}',
  '{"$date":"2027-02-30"}',
  '{"$bigint":""}',
  '{"$number":"many"}',
])('kv refuses the value %j', (text) => expect(() => parseValue(text)).toThrow());

test('kv stores other text as it is, and does not round a key', () => {
  const texts = ['007', 'https://example.com/[a]', '#1', '@ann'];
  expect(texts.map(parseValue)).toEqual(texts);
  expect(() => parseKey('["users",9007199254740993]')).toThrow('would be rounded');
});
