import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../free-ports.ts';

const application = (port: number): string => `
  import { startNode, toText } from 'quorate';

  const node = await startNode({ name: 'a', dataDir: 'data', port: ${port}, initialCluster: { a: '127.0.0.1:${port}' } });
  const [client, shared] = [await node.client(), await node.shared()];
  await shared.lock('greeting').run(() => client.put('greeting', 'hello'));
  console.log('read', toText((await client.get('greeting')).value));
  await client.close();
  await node.stop();`;

/** The CommonJS dependencies of an ES module bundle need `require` for the built-in modules. */
const BANNER =
  "import { createRequire as bundleRequire } from 'node:module'; const require = bundleRequire(import.meta.url);";

const HERE = fileURLToPath(new URL('.', import.meta.url));

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-bundle-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Returns the path of a minified CommonJS bundle. */
async function bundled(contents: string): Promise<string> {
  const outfile = join(await temporaryDirectory(), 'app.cjs');
  const options = { bundle: true, minify: true, platform: 'node', logLevel: 'error', outfile } as const;
  await build({ stdin: { contents, resolveDir: HERE }, ...options });
  return outfile;
}

test('an application that embeds a node runs as a single bundled file, away from node_modules', async () => {
  const directory = await temporaryDirectory();
  const [port] = await freePorts(1);
  await build({
    stdin: { contents: application(port!), resolveDir: HERE },
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: BANNER },
    outfile: join(directory, 'app.mjs'),
  });
  const { stdout } = await promisify(execFile)(process.execPath, ['app.mjs'], { cwd: directory });
  expect(stdout).toContain('read hello\n');
});

test('openBackend() in a bundle names bundling when it cannot find the client', async () => {
  const file = await bundled(`import 'pg';
    import { openBackend } from 'quorate/engines';
    openBackend('postgres://127.0.0.1:${(await freePorts(1))[0]}/app').catch((error) => console.log(error.code, error.message));`);
  const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd: dirname(file), env: {} });
  expect(stdout).toMatch(/^unsupported .* is bundled.*postgres\(pool\)/);
});

test('instanceof recognises the errors of another bundled copy, and no others', async () => {
  const file = await bundled(`
    export { CompactedError, CoreError, ResponseError, SagaError } from 'quorate';
    export { KvError } from '@quorate/cluster/kv';
    export { EngineError } from '@quorate/engines';
    export { ActorError } from '@quorate/patterns/actors';
    export { SagaRefusal } from '@quorate/patterns/transactions';
    export { CellMoveError, WrongCellError } from '@quorate/services/cells';`);
  const require = createRequire(file);
  const ours: Record<string, ErrorConstructor> = require(file);
  delete require.cache[file];
  const theirs: typeof ours = require(file);
  expect(theirs['EngineError']).not.toBe(ours['EngineError']);
  const names = Object.keys(ours).sort();
  const kindsOf = (value: unknown): string[] => names.filter((name) => value instanceof ours[name]!);
  expect(names.map((name) => kindsOf(Object.create(theirs[name]!.prototype)))).toEqual(
    names.map((name) => (name === 'CompactedError' ? [name, 'CoreError'] : [name])),
  );

  class Own extends (ours['EngineError']!) {}
  expect([new Own() instanceof Own, new theirs['EngineError']!() instanceof Own]).toEqual([true, false]);
  const lookalike = Object.assign(new Error(), { name: 'EngineError' });
  expect([lookalike, null, undefined, 'text', Object.create(null)].flatMap(kindsOf)).toEqual([]);
});
