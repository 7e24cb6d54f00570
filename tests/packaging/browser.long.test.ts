import { fileURLToPath } from 'node:url';
import { runSeed, type SeedOptions } from '@quorate/scenarios/core';
import { describe, expect, test } from 'vitest';
import { bundle } from '../../tools/build/browser-bundle.js';
import { openRepo } from '../../tools/check/repo.js';
import { examplesOf, moduleOf } from '../../tools/docs/readme-examples.js';
import { globalsOf, runInBrowserRealm, WEB_GLOBALS } from '../../tools/test/browser-realm.js';
import { scenario } from './cluster-in-browser.fixture.ts';

const repo = openRepo(fileURLToPath(new URL('../..', import.meta.url)));

/** The entry points that must run without Node.js. */
const SUBPATHS = repo.paths.flatMap((path) => {
  const found = /^packages\/(patterns|env|in-process|sim|cluster|scenarios)\/src\/(?:(.+)\/)?index\.ts$/.exec(path);
  if (found === null || path === 'packages/env/src/node/index.ts') return [];
  return [found[2] === undefined ? `@quorate/${found[1]}` : `@quorate/${found[1]}/${found[2]}`];
});

/** Globals that these packages use only if they exist. The test realms do not define them. */
const OPTIONAL: Record<string, readonly string[]> = {
  SuppressedError: ['@quorate/cluster', '@quorate/scenarios'],
  process: ['@quorate/sim/world', '@quorate/scenarios', '@quorate/patterns/resilience', '@quorate/in-process'],
  // Every browser has these.
  AbortSignal: ['@quorate/cluster/kv/testing'],
  ReadableStream: ['@quorate/cluster', '@quorate/scenarios'],
  clearTimeout: ['@quorate/in-process'],
  crypto: ['@quorate/in-process'],
  performance: ['@quorate/in-process'],
  setTimeout: ['@quorate/in-process'],
  globalThis: [
    // The simulator replaces the global clocks and random number generators with stubs while it runs.
    '@quorate/sim/world',
    '@quorate/scenarios',
    // `callListener` reports a listener's error with `process.emitWarning` or `reportError`.
    '@quorate/patterns/base',
    '@quorate/in-process',
    '@quorate/cluster/client',
    '@quorate/cluster/node',
  ],
};

/** Browser globals that the examples pass to patterns. */
const FOR_EXAMPLES = ['clearTimeout', 'crypto', 'performance', 'setTimeout'];

const isOptional = (subpath: string, name: string): boolean =>
  OPTIONAL[name]?.some((prefix) => subpath === prefix || subpath.startsWith(`${prefix}/`)) ?? false;

describe('in a realm without Node.js APIs', () => {
  test.each(SUBPATHS)('%s has all its exports, and uses only browser globals', async (subpath) => {
    const { code, exports } = await bundle(`export * from '${subpath}';`);
    const used = globalsOf(code).filter((name) => !isOptional(subpath, name));
    expect(used.filter((name) => !WEB_GLOBALS.includes(name))).toEqual([]);
    const module = await runInBrowserRealm(code, used);
    expect(Object.keys(module).sort()).toEqual([...exports].sort());
    expect(exports.filter((name) => module[name] === undefined)).toEqual([]);
  });

  const examples = examplesOf(repo).filter(({ path }) =>
    /^packages\/(patterns|env|in-process|sim|cluster|scenarios)\//.test(path),
  );
  test.each(examples.map((example) => [`${example.path}:${example.line}`, example] as const))(
    'the example of %s runs',
    async (_place, example) => {
      const bundled = await bundle(moduleOf(example));
      await runInBrowserRealm(bundled.code, [...WEB_GLOBALS, ...FOR_EXAMPLES]);
    },
  );

  test('a three-node cluster survives the loss of its leader, with the same trace as on Node.js', async () => {
    const { code } = await bundle("export { scenario } from './packaging/cluster-in-browser.fixture.ts';");
    const realm = await runInBrowserRealm(code, WEB_GLOBALS);
    const outcome = await realm['scenario'](7n);
    expect(outcome).toEqual({ read: 'hello', killed: expect.stringMatching(/^[abc]$/), digest: expect.any(String) });
    expect(outcome).toEqual(await scenario(7n));
  });
});

test('a run under faults has the same digest in a browser as on Node.js', async () => {
  const { code } = await bundle("export { runSeed } from '@quorate/scenarios/core';");
  const realm = await runInBrowserRealm(code, WEB_GLOBALS);
  const options: SeedOptions = { seed: '7', nodes: 3, families: ['kill', 'partition'], seconds: 1 };
  const { digest, violations } = await realm['runSeed'](options);
  expect([digest, violations.length]).toEqual([(await runSeed(options)).digest, 0]);
});

describe('the check fails', () => {
  test('on a direct or indirect import of a Node.js module', async () => {
    await expect(bundle("export { readFileSync } from 'node:fs';")).rejects.toThrow("Could not resolve 'node:fs'");
    await expect(bundle("export { createNodeEnv } from '@quorate/env/node';")).rejects.toThrow(
      "Could not resolve 'node:",
    );
  });
  test.each([
    ['export const a = process.pid;', 'process'],
    ['export const a = () => Buffer.alloc(1);', 'Buffer'],
    ['export class A { b() { setImmediate(() => {}); } }', 'setImmediate'],
    ['export const a = globalThis.process?.env;', 'process'],
    ['export const a = { [Symbol.dispose]() {} };', 'Symbol.dispose'],
    ['export const a = (f: Function) => f.apply(null, globalThis as never);', 'globalThis'],
  ])('on %s', async (code, name) => {
    expect(globalsOf((await bundle(code)).code)).toEqual([name]);
  });
  test('at run time, because the realm has no Node.js globals', async () => {
    const { code } = await bundle(
      'export const kinds = [typeof process, typeof Buffer, typeof setImmediate, typeof console];',
    );
    const { kinds } = await runInBrowserRealm(code, []);
    expect([...kinds]).toEqual(['undefined', 'undefined', 'undefined', 'undefined']);
    await expect(runInBrowserRealm('process.exit(3);', WEB_GLOBALS)).rejects.toThrow('process is not defined');
  });
});
