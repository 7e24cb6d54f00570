import { expect, test } from 'vitest';
import { withoutInternalMembers } from './declarations.js';

const strip = (code: string): string => withoutInternalMembers(code).replace(/\s+/g, ' ');

test.each([
  ['declare class A { a(): void; /** @internal */ b(): void; c: 1; }', 'declare class A { a(): void; c: 1; }'],
  ['interface A { /** Größe.\n * @internal */ a: 1; /** Kept. */ b: 2; }', 'interface A { /** Kept. */ b: 2; }'],
  ['type A = { /** @internal */ a: { /** @internal */ b: 1; }; c: 2; };', 'type A = { c: 2; };'],
  ['interface A { a: { /** @internal */ b: 1; }; c: 2; }', 'interface A { a: { }; c: 2; }'],
])('removes the internal member of %s', (code, expected) => {
  expect(strip(code)).toBe(expected);
});

test.each([
  '/** @internal */ export declare class A { a: 1; }',
  'interface A { /** Unlike `@internal` members, this one stays. */ a: 1; }',
])('keeps %s', (code) => {
  expect(strip(code)).toBe(code);
});
