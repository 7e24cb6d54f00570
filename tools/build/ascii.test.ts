import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { inAscii } from './ascii.js';

// biome-ignore lint/suspicious/noTemplateCurlyInString: the strings are source code
test.each(['"a…"', '`é${"😀"}`', '/^[😀é]$/u.test("😀")'])('%s keeps its value in ASCII', (code) => {
  expect(inAscii(code)).toMatch(/^[ -~]+$/);
  expect(runInNewContext(inAscii(code))).toBe(runInNewContext(code));
});

test('a tag receives the text of its template unchanged', () => {
  expect(runInNewContext(inAscii('"…" + String.raw`…`'))).toBe('……');
});
