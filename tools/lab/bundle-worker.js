import { readFile } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { rulesWithSwitches } from './rules.js';

const BUILT = new URL('../../packages/lab/dist/', import.meta.url);

/**
 * Options shared by all bundles of the site.
 *
 * @type {import('esbuild').BuildOptions}
 */
export const BROWSER = { bundle: true, minify: true, platform: 'browser', target: 'es2022', legalComments: 'none' };

/**
 * Makes esbuild compile async functions to generators, so that they use the worker's `Promise`, which is
 * `QueuedPromise`.
 */
const OWN_PROMISES = { 'async-await': false, 'async-generator': false, 'for-await': false };

/**
 * Bundles the simulation workers. The first page's worker shares no chunks with the others, because code that only they
 * use would add a tenth to its download.
 *
 * @param {string} outdir
 */
export async function bundleWorkers(outdir) {
  const promises = 'promises.js';
  await build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/queued-promise.js', BUILT))],
    outfile: join(outdir, promises),
    format: 'esm',
  });
  const groups = [
    { worker: 'worker/main.js' },
    { 'data-worker': 'data/simulation.js', 'transfer-worker': 'learn/transfer/simulation.js' },
  ];
  for (const group of groups)
    await build({
      ...BROWSER,
      entryPoints: Object.entries(group).map(([out, path]) => ({ out, in: fileURLToPath(new URL(path, BUILT)) })),
      outdir,
      format: 'esm',
      splitting: true,
      chunkNames: 'worker-[hash]',
      supported: OWN_PROMISES,
      banner: { js: `import{QueuedPromise as Promise}from"./${promises}";` },
      plugins: 'worker' in group ? [rulesWithSwitches()] : [],
    });
}

/**
 * Bundles the Raft simulation's worker as one file. Tests and pictures pass a mutant from `@quorate/scenarios/mutants`
 * to get a cluster that violates an invariant.
 *
 * @param {Pick<import('../../packages/scenarios/src/mutants/mutant.ts').Mutant, 'name' | 'file' | 'find' | 'replace'>}
 * [mutant]
 * @returns {Promise<string>}
 */
export async function bundleWorker(mutant) {
  // Inline `QueuedPromise`, because a single file cannot import it.
  const promises = await build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/queued-promise.js', BUILT))],
    format: 'iife',
    globalName: 'QueuedPromises',
    write: false,
  });
  const worker = await build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/main.js', BUILT))],
    format: 'esm',
    supported: OWN_PROMISES,
    banner: { js: `${promises.outputFiles[0]?.text}const Promise=QueuedPromises.QueuedPromise;` },
    plugins: [mutant === undefined ? rulesWithSwitches() : mutated(mutant)],
    write: false,
  });
  return worker.outputFiles[0]?.text ?? '';
}

/**
 * @param {NonNullable<Parameters<typeof bundleWorker>[0]>} mutant
 * @returns {import('esbuild').Plugin}
 */
function mutated({ name, file, find, replace }) {
  return {
    name,
    setup({ onLoad, onEnd }) {
      let isFound = false;
      onLoad({ filter: /\.js$/ }, async ({ path }) => {
        if (!path.split(sep).join('/').endsWith(`packages/${file}`)) return undefined;
        const parts = (await readFile(path, 'utf8')).split(find);
        isFound = parts.length === 2;
        return { contents: parts.join(replace), loader: 'js' };
      });
      onEnd(() => (isFound ? {} : { errors: [{ text: `expected exactly one occurrence in ${file} of: ${find}` }] }));
    },
  };
}
