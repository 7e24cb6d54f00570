import { execFileSync } from 'node:child_process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { bundle } from '../../tools/build/browser-bundle.js';
import { runInBrowserRealm, WEB_GLOBALS } from '../../tools/test/browser-realm.js';

const here = fileURLToPath(new URL('.', import.meta.url));
const packages = pathToFileURL(fileURLToPath(new URL('../../packages/', import.meta.url))).href;

const HOOK = `import { writeSync } from 'node:fs';
export function load(url, context, next) { writeSync(1, url + '\\n'); return next(url, context); }`;

/** Runs a program in a new process, and returns the workspace files that it loads, in order. */
function loadedBy(code: string): string[] {
  const asUrl = (text: string): string => `data:text/javascript,${encodeURIComponent(text)}`;
  const register = `import { register } from 'node:module'; register(${JSON.stringify(asUrl(HOOK))});`;
  const args = ['--import', asUrl(register), '--input-type=module', '--eval', code];
  const urls = execFileSync(process.execPath, args, { cwd: here, encoding: 'utf8' }).split('\n');
  return urls.filter((url) => url.startsWith(packages)).map((url) => url.slice(packages.length));
}

const of = (name: string, paths: readonly string[]): string[] => paths.filter((path) => path.startsWith(`${name}/`));

describe("import { retry } from 'quorate'", () => {
  test('loads only the cluster’s request builders and errors, and no Node.js bindings', () => {
    const loaded = loadedBy("import { retry } from 'quorate'; await retry(() => 1);");
    expect(of('cluster', loaded).sort()).toEqual([
      'cluster/src/client/arguments.ts',
      'cluster/src/client/keys.ts',
      'cluster/src/client/operations.ts',
      'cluster/src/client/requests/index.ts',
      'cluster/src/protocol/errors.ts',
      'cluster/src/protocol/lease-id.ts',
    ]);
    expect(of('quorate', loaded).sort()).toEqual([
      'quorate/src/client/txn.ts',
      'quorate/src/entry/lazy.ts',
      'quorate/src/index.ts',
    ]);
    for (const name of ['gateways', 'sim', 'env']) expect(of(name, loaded), name).toEqual([]);
    expect(of('in-process', loaded)).toContain('in-process/src/resilience/retry.ts');
  });

  test('loads the client when connect is called', () => {
    const loaded = loadedBy("import { connect } from 'quorate'; await connect('nonsense').catch(() => undefined);");
    expect(loaded).toContain('cluster/src/client/client.ts');
    expect(of('gateways', loaded)).toEqual([]);
  });

  test('adds only its own code to a browser bundle', async () => {
    const whole = await bundle("export { retry } from 'quorate';", { minify: true });
    const alone = await bundle("export { retry } from '@quorate/in-process/resilience';", { minify: true });
    expect(whole.code.length).toBeLessThan(alone.code.length + 100);
    expect(alone.code.length).toBeLessThan(20_000);
  });
});

test('a browser gets the same exports as Node.js, but connect and startNode reject', async () => {
  const { code, exports } = await bundle("export * from 'quorate';");
  const root = await import('quorate');
  expect([...exports].sort()).toEqual(Object.keys(root).sort());
  const { connect, startNode } = await runInBrowserRealm(code, WEB_GLOBALS);
  await expect(connect()).rejects.toThrow(/^connect needs the sockets of Node.js/);
  await expect(startNode()).rejects.toThrow(/^startNode needs the sockets of Node.js/);
});

test('the root entry point exports the client’s own error classes and builders', async () => {
  const [root, client] = await Promise.all([import('quorate'), import('@quorate/cluster/client')]);
  const { CompactedError, CoreError, createRevision, modRevision, toText } = client;
  expect({ ...root }).toMatchObject({ CompactedError, CoreError, createRevision, modRevision, toText });
});
