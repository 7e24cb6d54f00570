import { expect, test } from 'vitest';
import { differenceOf, listOf } from './exported-names.js';
import type { Subpath } from './public-api.js';

const list = (api: Record<string, string[]>) =>
  listOf(
    Object.entries(api).map(([specifier, names]) => ({
      specifier,
      exported: names.map((name) => ({ name })),
    })) as unknown as Subpath[],
  );

test('the list does not depend on the order of exports', () => {
  expect(list({ 'quorate/b': ['y', 'x'], quorate: ['z'] })).toBe('quorate\n  z\nquorate/b\n  x\n  y\n');
});

test('a name that moves to another entry point is a difference', () => {
  const before = list({ a: ['x', 'y'], b: [] });
  expect(differenceOf(before, before)).toEqual([]);
  expect(differenceOf(before, list({ a: ['y'], b: ['x'] }))).toEqual(['- a: x', '+ b: x']);
});

test('a removed entry point is a difference', () => {
  expect(differenceOf(list({ a: [], b: [] }), list({ a: [] }))).toEqual(['- b']);
});
