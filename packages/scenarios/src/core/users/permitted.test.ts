import { expect, test } from 'vitest';
import { isPermitted, type Rule } from './permitted.ts';

const rule = (from: string, to?: string, access: Rule['access'] = 'read-write'): Rule => ({ access, from, to });

test('a range is permitted if the rules cover it without a gap', () => {
  const touching = [rule('a', 'c'), rule('e', 'g'), rule('c', 'e')];
  expect(isPermitted(touching, 'read', 'a', 'g')).toBe(true);
  expect(isPermitted(touching, 'read', 'b', 'h')).toBe(false);
  expect(isPermitted(touching.slice(0, 2), 'read', 'a', 'g')).toBe(false);
  expect(isPermitted(touching, 'read', 'f', undefined)).toBe(true);
  expect(isPermitted(touching, 'read', 'g', undefined)).toBe(false);
});

test('a single-key rule permits no other key', () => {
  expect(isPermitted([rule('a')], 'read', 'a', undefined)).toBe(true);
  expect(isPermitted([rule('a')], 'read', 'a', 'a\0')).toBe(true);
  expect(isPermitted([rule('a')], 'read', 'a', 'b')).toBe(false);
  expect(isPermitted([rule('a')], 'read', 'a\0', undefined)).toBe(false);
});

test('an unbounded range requires an unbounded rule', () => {
  expect(isPermitted([rule('a', 'c'), rule('b', '\0')], 'read', 'a', '\0')).toBe(true);
  expect(isPermitted([rule('a', 'zzz')], 'read', 'a', '\0')).toBe(false);
});

test('write permission does not imply read permission', () => {
  const rules = [rule('a', 'c', 'write'), rule('b', 'd', 'read')];
  expect(isPermitted(rules, 'write', 'a', 'c')).toBe(true);
  expect(isPermitted(rules, 'read', 'a', 'c')).toBe(false);
  expect(isPermitted(rules, 'read', 'b', 'd')).toBe(true);
});
