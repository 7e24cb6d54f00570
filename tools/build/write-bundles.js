import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { DIST, ROOT, SITES } from './entries.js';
import { replaceFiles } from './replace-files.js';

/** @import { Bundle } from './rolldown.config.js' */

/** Generates the bundles, and replaces the code in `dist` with them. @param {readonly Bundle[]} bundles */
export async function writeBundles(bundles) {
  /** @type {Map<string, string | Uint8Array>} */
  const files = new Map();
  for (const { output: outputs, ...input } of bundles) {
    await using build = await rolldown({
      ...input,
      cwd: ROOT,
      // These two are advice on speed and size.
      checks: { pluginTimings: false, ineffectiveChunkOptimization: false },
      // A warning, such as an unresolved import, means that the package would be broken.
      onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
    });
    for (const output of outputs) {
      for (const file of (await build.generate(output)).output)
        files.set(join(output.dir, file.fileName), file.type === 'chunk' ? file.code : file.source);
    }
  }
  replaceFiles(DIST, files, Object.values(SITES));
}
