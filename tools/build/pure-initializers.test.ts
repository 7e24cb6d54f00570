import { runInNewContext } from 'node:vm';
import { transformSync } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { withPureInitializers } from './pure-initializers.js';

const BUILD = 'function build(n) { return { marker: n, list: [n, n + 1] }; }\n';

describe.each([
  ['a call', 'const a = build(1);', 'a.marker', 1],
  ['a nested call', 'const a = build(build(2).marker);', 'a.marker', 2],
  ['a power', 'const a = 2 ** 30;', 'a', 2 ** 30],
  ['an object with a spread', 'const a = { ...build(3) };', 'a.marker', 3],
  ['a destructuring', 'const { marker: a, list: [, b], c = 1 } = build(4);', 'a + b + c', 10],
  ['a class with a static field', 'var A = class { static a = build(5); };', 'A.name + A.a.marker', 'A5'],
  ['a class with an alias', 'var _a; var A = class { a() { return _a === A; } }; _a = A;', 'new A().a()', true],
])('%s', (_name, declaration, expression, value) => {
  const code = withPureInitializers(BUILD + declaration);

  test('keeps its value', () => {
    expect(runInNewContext(`${code}; ${expression}`)).toBe(value);
  });

  test('is dropped by a bundler when it is unused', () => {
    expect(transformSync(code, { format: 'esm', treeShaking: true }).code).toBe('');
  });
});
