import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { partsOf } from '../../packages/scenarios/src/mutants/mutation.ts';
import { mutated } from './mutations.js';
import { rulesWithSwitches } from './rules.js';

const SOURCES = new URL('../../packages/lab/src/', import.meta.url);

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
 * Returns the files of the simulation workers. The first page's worker shares no chunks with the others, because code
 * that only they use would add a tenth to its download.
 *
 * @param {string} outdir
 */
export async function bundleWorkers(outdir) {
  const promises = 'promises.js';
  const ofPromises = build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/queued-promise.ts', SOURCES))],
    outfile: join(outdir, promises),
    format: 'esm',
    write: false,
  });
  const groups = [
    { worker: 'worker/main.ts' },
    { 'data-worker': 'data/simulation.ts', 'transfer-worker': 'learn/transfer/simulation.ts' },
  ];
  const ofGroups = groups.map((group) =>
    build({
      ...BROWSER,
      entryPoints: Object.entries(group).map(([out, path]) => ({ out, in: fileURLToPath(new URL(path, SOURCES)) })),
      outdir,
      format: 'esm',
      splitting: true,
      chunkNames: 'worker-[hash]',
      supported: OWN_PROMISES,
      banner: { js: `import{QueuedPromise as Promise}from"./${promises}";` },
      plugins: 'worker' in group ? [rulesWithSwitches()] : [],
      write: false,
    }),
  );
  return (await Promise.all([ofPromises, ...ofGroups])).flatMap(({ outputFiles }) => outputFiles);
}

/**
 * Bundles the Raft simulation's worker as one file. Tests and pictures pass a mutant from `@quorate/scenarios/mutants`
 * to get a cluster that violates an invariant.
 *
 * @param {import('../../packages/scenarios/src/mutants/mutation.ts').Mutation} [mutant]
 * @returns {Promise<string>}
 */
export async function bundleWorker(mutant) {
  // Inline `QueuedPromise`, because a single file cannot import it.
  const promises = await build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/queued-promise.ts', SOURCES))],
    format: 'iife',
    globalName: 'QueuedPromises',
    write: false,
  });
  const worker = await build({
    ...BROWSER,
    entryPoints: [fileURLToPath(new URL('worker/main.ts', SOURCES))],
    format: 'esm',
    supported: OWN_PROMISES,
    banner: { js: `${promises.outputFiles[0]?.text}const Promise=QueuedPromises.QueuedPromise;` },
    plugins: [mutant === undefined ? rulesWithSwitches() : mutated(partsOf(mutant))],
    write: false,
  });
  return worker.outputFiles[0]?.text ?? '';
}
