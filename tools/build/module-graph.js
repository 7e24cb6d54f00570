import { isAbsolute } from 'node:path';
import { chunksOf } from './self-contained.js';

/** @import { InputOptions } from 'rolldown' */

/**
 * @typedef {object} GraphModule
 * @property {number} bytes The size of its code.
 * @property {readonly string[]} imports The modules whose declarations it uses.
 * @property {readonly string[]} external The built-in modules and packages that it imports.
 */
/** @typedef {ReadonlyMap<string, GraphModule>} ModuleGraph */

/**
 * Returns what each module of a bundle needs after tree shaking. Unlike the `import` statements in the sources, this
 * skips the index files that only re-export.
 *
 * @param {InputOptions} input
 * @returns {Promise<ModuleGraph>}
 */
export async function moduleGraph(input) {
  /** @type {Map<string, string>} */
  const names = new Map();
  /** @param {string} id */
  const name = (id) => {
    if (!names.has(id)) names.set(id, `module-${names.size}`);
    return names.get(id);
  };
  const codeSplitting = { includeDependenciesRecursively: false, groups: [{ debugName: 'module', name }] };
  const chunks = await chunksOf(input, { comments: false, codeSplitting });
  const idOf = new Map(chunks.map(({ fileName, moduleIds }) => [fileName, moduleIds.find(isAbsolute)]));
  return new Map(
    chunks.flatMap(({ modules, imports }) =>
      Object.entries(modules).map(([id, { renderedLength }]) => [
        id,
        {
          bytes: renderedLength,
          imports: imports.flatMap((file) => idOf.get(file) ?? []),
          external: imports.filter((file) => !idOf.has(file)),
        },
      ]),
    ),
  );
}

/**
 * Returns `roots` and all that they import, directly or not.
 *
 * @param {ModuleGraph} graph
 * @param {Iterable<string>} roots
 * @param {(importer: string, id: string) => boolean} [skips] Selects imports that are not followed.
 */
export function reachableFrom(graph, roots, skips = () => false) {
  const reached = new Set(roots);
  for (const importer of reached) {
    for (const id of graph.get(importer)?.imports ?? []) if (!skips(importer, id)) reached.add(id);
  }
  return reached;
}
