import { describe, expect, test } from 'vitest';
import { decodeJsonFile, LenientJsonError, parseLenientJson } from './lenient-json.ts';

test('decodes UTF-16, and tolerates Latin-1 only in comments', () => {
  const valueOf = (text: string, encoding: BufferEncoding) =>
    parseLenientJson(decodeJsonFile(Buffer.from(text, encoding))).value;
  expect(valueOf('\ufeff{"ä": 1}', 'utf16le')).toEqual({ ä: 1 });
  expect(valueOf('// données\n{"a": /* é */ 1}', 'latin1')).toEqual({ a: 1 });
  expect(() => valueOf('{\n"dataDir": "//données"}', 'latin1')).toThrow('line 2 is not valid UTF-8');
});

test('parses valid JSON like JSON.parse', () => {
  for (const text of [
    '{"a": [1, -2.5e3, "x\\n\\u00e4\\"", true, null, {}], "b": {"c": []}, "a": 2}',
    '{"__proto__": {"a": 1}}',
    ' "text" ',
    '[[], [[]]]',
    '0',
  ]) {
    expect(parseLenientJson(text).value).toEqual(JSON.parse(text));
  }
});

test('allows comments and trailing commas, and keeps comment markers inside strings', () => {
  const text = '// first\n{ /* two\nlines */ "url": "http://a/*b*/", // why\r\n "list": [1, 2,], }\n// last';
  const { value, places } = parseLenientJson(text);
  expect(value).toEqual({ url: 'http://a/*b*/', list: [1, 2] });
  expect(places.get('url')).toEqual({ key: 'line 3, column 10', value: 'line 3, column 17' });
  expect(places.get('list')).toEqual({ key: 'line 4, column 2', value: 'line 4, column 10' });
});

describe('reports a syntax error with its position', () => {
  test.each<[string, string, RegExp]>([
    ['', 'line 1, column 1', /expected a value, found the end/],
    ['{\n  "a": 1\n  "b": 2\n}', 'line 3, column 3', /expected a comma or }, found "\\"b\\": 2"/],
    ["{ 'a': 1 }", 'line 1, column 3', /a name in double quotes/],
    ['{ a: 1 }', 'line 1, column 3', /a name in double quotes/],
    ['{ "a" = 1 }', 'line 1, column 7', /a colon after "a"/],
    ['{ "a": info }', 'line 1, column 8', /\(strings need double quotes\), found "info }"/],
    ['{ "a": \'b\' }', 'line 1, column 8', /expected a value, found/],
    ['{ "a": "C:\\data" }', 'line 1, column 8', /write a backslash as \\\\\)/],
    ['{ "a": "b\n" }', 'line 1, column 8', /a closing double quote on the same line/],
    ['{ "a": 1,, }', 'line 1, column 10', /a name in double quotes/],
    ['{ "a": 1 ', 'line 1, column 10', /a comma or }, found the end/],
    ['{} {}', 'line 1, column 4', /the end of the text/],
    ['{} /* a', 'line 1, column 4', /to close the comment/],
    ['['.repeat(200), 'line 1, column 102', /at most 100/],
  ])('%j', (text, place, message) => {
    let error: unknown;
    try {
      parseLenientJson(text);
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(LenientJsonError);
    expect(error).toMatchObject({ place, message: expect.stringMatching(message) });
  });
});
