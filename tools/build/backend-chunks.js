/**
 * Divides the code behind the backends' entry points into chunks, so that importing one backend compiles little that it
 * does not run. docs/decisions/0067-features-load-on-demand.md has the measurements.
 */
import { basename, join, relative } from 'node:path';
import { ROOT } from './entries.js';
import { reachableFrom } from './module-graph.js';

/** @import { ModuleGraph } from './module-graph.js' */

const ENGINES = join(ROOT, 'packages/engines/src');
const FEATURES = join(ENGINES, 'features');
/** The code that may load on demand. The rest has entry points for browsers, which have no `require`. */
const DEFERRABLE = [ENGINES, join(ROOT, 'packages/patterns/src/workflow')];
/** The modules that declare the coordinator's methods. They use the features only inside functions. */
const COORDINATOR = ['coordinator.ts', 'api/listings.ts'].map((path) => join(ENGINES, path));

/** Compiling this much code that a backend does not need takes less time than opening one more file. */
const SMALL_GROUP_BYTES = 12_000;
/** The same for a feature. `require` opens a file much faster than `import`. */
const SMALL_FEATURE_BYTES = 2000;
/** The drivers of the databases load these anyway. */
const DRIVER_BUILT_INS = ['node:net', 'node:tls'];

/** The chunk that holds the coordinator and loads the features. */
export const COORDINATOR_CHUNK = 'coordinator';
/** The names of the chunks that load on demand start with this. */
export const FEATURE_PREFIX = 'feature-';

/** @param {string} importer @param {string} id */
const isDeferred = (importer, id) => COORDINATOR.includes(importer) && id.startsWith(FEATURES);

/**
 * Returns the chunk of each module that a backend or a feature needs.
 *
 * Modules share a chunk if the same backends, or the same features, need them. Whatever a module imports is needed by
 * at least as many, so the chunks cannot import each other in a cycle.
 *
 * @param {ModuleGraph} graph
 * @param {readonly (readonly string[])[]} entries For each backend, the entry modules that an application imports.
 * @param {ReadonlySet<string>} root The modules that `import 'quorate'` evaluates.
 * @returns {Map<string, string>}
 */
export function backendChunks(graph, entries, root) {
  /** @param {string} id */
  const importsOf = (id) => graph.get(id)?.imports ?? [];
  const backends = entries.map((ids) => reachableFrom(graph, ids.flatMap(importsOf), isDeferred));
  const reached = [...reachableFrom(graph, COORDINATOR)];
  const pinned = reached.filter(
    (id) => !DEFERRABLE.some((folder) => id.startsWith(folder)) || backends.some((needed) => needed.has(id)),
  );
  const common = reachableFrom(graph, pinned, isDeferred);
  const features = featuresIn(graph);
  /** @param {string} id */
  const isLeft = (id) => !common.has(id);
  adoptSmallGroups(graph, groupsOf(reached.filter(isLeft), features), common, SMALL_FEATURE_BYTES);

  // The coordinator needs no built-in module, so what only the backends share goes into a chunk of its own.
  const others = [...new Set(backends.flatMap((needed) => [...needed]))].filter(isLeft);
  /** @param {string} id */
  const usersOf = (id) => backends.filter((needed) => needed.has(id)).length;
  const ofAll = new Set([...common, ...others.filter((id) => usersOf(id) === backends.length)]);
  const ofSome = others.filter((id) => !ofAll.has(id) && (usersOf(id) > 1 || root.has(id)));
  adoptSmallGroups(graph, groupsOf(ofSome, backends), ofAll, SMALL_GROUP_BYTES, DRIVER_BUILT_INS);

  /** @type {Map<string, string>} */
  const chunks = new Map();
  for (const id of ofAll) {
    const layer = layerOf(id, root);
    chunks.set(id, layer === 'engines' && isLeft(id) ? 'backends' : layer);
  }
  for (const id of COORDINATOR) chunks.set(id, COORDINATOR_CHUNK);
  const rest = others.filter((id) => !ofAll.has(id));
  // What is left of the layer `base` stays in the main chunk, so that `import 'quorate'` loads no further file.
  for (const layer of ['kernels', 'node', 'engines']) {
    const inLayer = rest.filter((id) => layerOf(id, root) === layer);
    nameGroups(graph, groupsOf(inLayer, backends), `${layer}-`, chunks);
  }
  nameGroups(graph, groupsOf(reached.filter(isLeft), features), FEATURE_PREFIX, chunks);
  return chunks;
}

/**
 * Other entry points use the lower layers too. They must not load a higher one, which may need Node.js.
 *
 * @param {string} id
 * @param {ReadonlySet<string>} root
 */
function layerOf(id, root) {
  if (root.has(id)) return 'base';
  if (id.startsWith(ENGINES)) return 'engines';
  return id.startsWith(join(ROOT, 'packages/env/src/node')) ? 'node' : 'kernels';
}

/** Returns, for each folder of `features`, the modules that the coordinator needs for it. @param {ModuleGraph} graph */
function featuresIn(graph) {
  const imports = COORDINATOR.flatMap((importer) =>
    (graph.get(importer)?.imports ?? []).filter((id) => isDeferred(importer, id)),
  );
  return [...new Set(imports.map(folderOf))].map((folder) =>
    reachableFrom(
      graph,
      imports.filter((id) => folderOf(id) === folder),
    ),
  );
}

/**
 * Groups modules by the sets that contain them.
 *
 * @param {readonly string[]} ids
 * @param {readonly ReadonlySet<string>[]} sets
 */
function groupsOf(ids, sets) {
  /** @type {Map<string, string[]>} */
  const groups = new Map();
  for (const id of ids) {
    const key = sets.map((set) => Number(set.has(id))).join('');
    groups.set(key, [...(groups.get(key) ?? []), id]);
  }
  return [...groups.values()];
}

/**
 * Adds to `common` the small groups that import nothing else.
 *
 * @param {ModuleGraph} graph
 * @param {readonly string[][]} groups
 * @param {Set<string>} common
 * @param {number} bytesMax
 * @param {readonly string[]} [builtIns] What a group may import besides.
 */
function adoptSmallGroups(graph, groups, common, bytesMax, builtIns = []) {
  /** @param {string[]} group */
  const fits = (group) =>
    group
      .flatMap((id) => graph.get(id) ?? [])
      .every(
        ({ imports, external }) =>
          imports.every((id) => !COORDINATOR.includes(id) && (common.has(id) || group.includes(id))) &&
          external.every((name) => builtIns.includes(name)),
      );
  const small = new Set(groups.filter((group) => bytesOf(graph, group) < bytesMax));
  for (;;) {
    const next = [...small].find(fits);
    if (next === undefined) return;
    small.delete(next);
    for (const id of next) common.add(id);
  }
}

/**
 * Names each group after its largest module: by the folder alone, unless a larger group has that name.
 *
 * @param {ModuleGraph} graph
 * @param {readonly string[][]} groups
 * @param {string} prefix
 * @param {Map<string, string>} chunks Receives the names.
 */
function nameGroups(graph, groups, prefix, chunks) {
  const used = new Set();
  for (const group of groups.toSorted((a, b) => bytesOf(graph, b) - bytesOf(graph, a))) {
    const largest = group.reduce((a, b) => (bytesOf(graph, [b]) > bytesOf(graph, [a]) ? b : a));
    let name = prefix + folderOf(largest);
    while (used.has(name)) name += `-${basename(largest, '.ts')}`;
    used.add(name);
    for (const id of group) chunks.set(id, name);
  }
}

/** @param {ModuleGraph} graph @param {readonly string[]} ids */
const bytesOf = (graph, ids) => ids.reduce((sum, id) => sum + (graph.get(id)?.bytes ?? 0), 0);

/** Returns the feature, backend or top-level folder that a module belongs to, such as `queue`. @param {string} id */
function folderOf(id) {
  const parts = relative(ROOT, id).split(/[\\/]/).slice(3);
  return basename((['features', 'backends'].includes(parts[0] ?? '') ? parts[1] : parts[0]) ?? '', '.ts');
}
