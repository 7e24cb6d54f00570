import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

test('an application that embeds a node runs as a single bundled file, away from node_modules', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-bundle-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const [port] = await freePorts(1);
  await build({
    stdin: { contents: application(port!), resolveDir: fileURLToPath(new URL('.', import.meta.url)) },
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: BANNER },
    outfile: join(directory, 'app.mjs'),
  });
  const { stdout } = await promisify(execFile)(process.execPath, ['app.mjs'], { cwd: directory });
  expect(stdout).toContain('read hello\n');
});
