import { expect, test } from 'vitest';
import { address, addresses, seconds, wholeNumber } from './arguments.ts';

test.each(['abc', '', ' ', '-1', '1.5', 'NaN', 'Infinity', '9007199254740992'])(
  'rejects "%s" as a whole number',
  (text) => {
    expect(() => wholeNumber(0)(text)).toThrow('expected a whole number of at least 0.');
  },
);
test('enforces the bounds of a whole number', () => {
  expect(wholeNumber(1, 9)('9')).toBe(9);
  expect(() => wholeNumber(1, 9)('10')).toThrow('expected a whole number from 1 to 9.');
  expect(() => wholeNumber(1, 9)('0')).toThrow('expected a whole number from 1 to 9.');
});
test.each(['abc', '', '0', '-1', 'Infinity', '86401'])('rejects "%s" as a number of seconds', (text) => {
  expect(() => seconds(text)).toThrow('expected a number of seconds above 0, at most 86400.');
});
test('accepts fractional seconds', () => expect(seconds('0.25')).toBe(0.25));
test.each(['', ',', 'foo', 'foo:bar', 'a:99999', 'http://a:1', 'a:1,b'])(
  'rejects "%s" as a list of addresses',
  (text) => {
    expect(() => addresses(text)).toThrow('expected host:port, one or more, separated by commas.');
  },
);
test('accepts host names and IP addresses with a port', () => {
  for (const text of ['a:1', '127.0.0.1:7410,[::1]:65535']) expect(addresses(text)).toBe(text);
  expect(addresses('a:1,b:1,')).toBe('a:1,b:1');
});
test('rejects a list where one address is expected', () => {
  expect(address('a:1')).toBe('a:1');
  expect(() => address('a:1,b:1')).toThrow('expected host:port.');
});
