import { decodeText } from '@quorate/env/node';
import { expect, test } from 'vitest';
import { parseJsonFile } from './json-file.ts';

test('tolerates Latin-1 only in comments', () => {
  const valueOf = (text: string) => parseJsonFile(decodeText(Buffer.from(text, 'latin1'))).value;
  expect(valueOf('// données\n{"a": /* é */ 1}')).toEqual({ a: 1 });
  expect(() => valueOf('{\n"dataDir": "//données"}')).toThrow('not valid UTF-8');
});

test('allows comments, trailing commas and CRLF, and keeps comment markers inside strings', () => {
  const text = '// first\n{ /* two\nlines */ "url": "http://a/*b*/", // why\r\n "list": [1, 2,], }\n// last';
  const { value, places } = parseJsonFile(text);
  expect(value).toEqual({ url: 'http://a/*b*/', list: [1, 2] });
  expect(places.get('url')).toEqual({ key: 'line 3, column 10', value: 'line 3, column 17' });
  expect(places.get('list')).toEqual({ key: 'line 4, column 2', value: 'line 4, column 10' });
});

test.each([
  ['', 'line 1, column 1: value expected at the end of the text'],
  ['{\n  "a": 1\n  "b": 2\n}', 'line 3, column 3: comma expected at "\\"b\\""'],
  ['{ "a": info }', 'line 1, column 8: invalid symbol at "info"'],
  ['{ "a": "C:\\data" }', 'line 1, column 8: invalid escape character'],
  ['{ "a": 1 ', 'line 1, column 10: close brace expected'],
  ['{} {}', 'line 1, column 4: end of file expected'],
])('reports the syntax error in %j with its position', (text, message) => {
  expect(() => parseJsonFile(text)).toThrow(message);
});

test('a repeated key is refused with both positions, also in a nested object', () => {
  expect(() => parseJsonFile('{"port": 1,\n "port": 2}')).toThrow(
    'line 2, column 2: "port" is already set at line 1, column 2',
  );
  expect(() => parseJsonFile('{"a": [{"b": 1, "b": 1}]}')).toThrow('"b" is already set');
  expect(parseJsonFile('{"a": [{"a": 1}, {"a": 2}]}').value).toEqual({ a: [{ a: 1 }, { a: 2 }] });
});
