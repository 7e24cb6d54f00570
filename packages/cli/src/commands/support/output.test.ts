import { expect, test } from 'vitest';
import { printable, withoutControls } from './output.ts';

test('escape sequences are escaped, and lines and tabs are kept', () => {
  expect(printable('a\u001b[2J\tb\u009b\r\n')).toBe('a\\u001b[2J\tb\\u009b\\u000d\n');
});

test('a field cannot start a new line', () => {
  expect(withoutControls('a\nb')).toBe('a\\u000ab');
});

test('JSON keeps its meaning', () => {
  const value = { name: '\u009b31m\u202e\\\u007f' };
  const text = printable(JSON.stringify(value, null, 2));
  expect(text).toMatch(/^[\n -~]+$/);
  expect(JSON.parse(text)).toEqual(value);
});
