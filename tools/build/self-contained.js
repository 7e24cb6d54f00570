import { rolldown } from 'rolldown';

/** @import { InputOptions, OutputChunk, OutputOptions } from 'rolldown' */

/**
 * Splits a bundle without writing it, and returns its chunks.
 * @param {InputOptions} input
 * @param {OutputOptions} output
 */
export async function chunksOf(input, output) {
  const build = await rolldown({ ...input, checks: { pluginTimings: false, ineffectiveChunkOptimization: false } });
  const files = (await build.generate(output)).output;
  await build.close();
  return files.filter((file) => file.type === 'chunk');
}

/**
 * Returns the modules of the shared chunks that are accepted and import only other such chunks. Merging these modules
 * cannot make an entry point load a third-party package, a built-in module or a chunk that was not accepted.
 *
 * @param {readonly OutputChunk[]} chunks
 * @param {(chunk: OutputChunk) => boolean} accept
 */
export function selfContainedModules(chunks, accept) {
  const shared = chunks.filter((chunk) => !chunk.isEntry && !chunk.isDynamicEntry && accept(chunk));
  // Every chunk that needs Rolldown's helpers already imports them.
  const allowed = new Set(chunks.filter(({ name }) => name === 'rolldown-runtime').map(({ fileName }) => fileName));
  /** @type {Set<string>} */
  const modules = new Set();
  for (;;) {
    const next = shared.find(
      ({ fileName, imports }) => !allowed.has(fileName) && imports.every((name) => allowed.has(name)),
    );
    if (next === undefined) return modules;
    allowed.add(next.fileName);
    for (const id of next.moduleIds) modules.add(id);
  }
}
