/** The bundles that Quorate ships. docs/decisions/0007-one-package.md explains the layout. */
import { readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { asciiOnly } from './ascii.js';
import { backendChunks, COORDINATOR_CHUNK, FEATURE_PREFIX } from './backend-chunks.js';
import { esmDeclarations, stripInternalMembers } from './declarations.js';
import { DIST, ROOT, subpaths } from './entries.js';
import { fileUrls } from './file-urls.js';
import { inlineLua } from './inline-lua.js';
import { licenseFile } from './licenses.js';
import { moduleGraph, reachableFrom } from './module-graph.js';
import { onDemand } from './on-demand.js';
import { pureInitializers } from './pure-initializers.js';
import { chunksOf, selfContainedModules } from './self-contained.js';

/** @import { InputOptions, OutputOptions } from 'rolldown' */
/** @typedef {InputOptions & { output: (OutputOptions & { dir: string })[] }} Bundle */

const SOURCES = join(ROOT, 'packages/quorate/src');
const COMMAND = join(ROOT, 'packages/cli/src/main.ts');

/** Packages whose top-level folders have no import cycles. Each folder becomes a chunk that loads independently. */
const CHUNK_PER_FOLDER = ['patterns', 'env', 'sim', 'cluster'];

/**
 * Packages that Rolldown splits by entry point, because only some of their modules need Node.js, an optional peer
 * dependency or files on disk. Every other package becomes one chunk.
 */
const CHUNK_PER_ENTRY = [
  'cli',
  'scenarios',
  'engines',
  'services',
  'actors',
  'adapters',
  'gateways',
  'lab',
  'dashboard',
  'quorate',
];

const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** What `@redis/client` loads only for features that the command does not use. */
const OPTIONAL_IMPORTS = ['@node-rs/xxhash', '@opentelemetry/api'];

/**
 * The libraries inside the library's chunks. `@exodus/bytes` and `devalue` have only ES modules, which the CommonJS
 * files could not load in Jest. Quorate uses a few of the 400 files of `@bufbuild/protobuf`.
 */
const INLINED = /^(@exodus\/bytes|devalue|@bufbuild\/protobuf)(\/|$)/;

/** Whether an import names a built-in module, or a third-party package that is not inlined. @param {string} id */
const isForeign = (id) => !isAbsolute(id) && !/^(\.|@quorate\/)/.test(id) && !INLINED.test(id);

/**
 * The command inlines its own libraries. As dependencies they would add some thirty packages to every installation.
 *
 * @param {string} id
 */
const isForeignToCommand = (id) =>
  Object.keys(dependencies).some((name) => `${id}/`.startsWith(`${name}/`)) || OPTIONAL_IMPORTS.includes(id);

/** Whether a module belongs to the command or to a library. @param {string} id */
const isOutsideLibrary = (id) => id.startsWith(join(ROOT, 'packages/cli')) || id.includes('node_modules');

/** Maps output names to source files. @type {Record<string, string>} */
const ENTRY_POINTS = {
  index: join(SOURCES, 'index.ts'),
  ...Object.fromEntries(
    Object.entries(subpaths()).map(([name, path]) => [`subpaths/${name}`, join(SOURCES, `${path}.ts`)]),
  ),
};

/** Returns, for each backend, the entry points that an application imports to use it. */
function backendEntries() {
  return readdirSync(join(ROOT, 'packages/engines/src/backends'))
    .filter((name) => `subpaths/engines/${name}` in ENTRY_POINTS)
    .map((name) => [`engines/${name}`, ...(name === 'quorate' ? ['cluster/client'] : [])])
    .map((names) => names.flatMap((name) => ENTRY_POINTS[`subpaths/${name}`] ?? []));
}

/**
 * The library, as ES modules and as CommonJS. All entry points of one format share their chunks, so each class exists
 * once. The ES modules include the command, which would otherwise be a third copy of most of the code.
 *
 * @returns {Promise<Bundle[]>}
 */
export async function library() {
  const entries = {
    ...ENTRY_POINTS,
    index: join(SOURCES, 'entry/node.ts'),
    bundler: join(SOURCES, 'entry/bundler.ts'),
    browser: join(SOURCES, 'entry/browser.ts'),
  };
  /** @type {InputOptions} */
  const input = { input: entries, platform: 'node', external: isForeign, preserveEntrySignatures: 'allow-extension' };
  /** @type {InputOptions} */
  const withCommand = {
    ...input,
    input: { ...entries, command: COMMAND },
    external: (id, importer = '') => (isOutsideLibrary(importer) ? isForeignToCommand(id) : isForeign(id)),
  };
  const eager = await eagerModules();
  const graph = await moduleGraph({ ...withCommand, plugins: [inlineLua(), fileUrls()] });
  const ofBackends = backendChunks(graph, backendEntries(), eager);
  // `quorate --version` must not load a large chunk for one function.
  for (const id of reachableFrom(graph, [COMMAND])) if (ofBackends.has(id)) ofBackends.set(id, 'startup');
  /** @type {OutputOptions & { dir: string }} */
  const common = {
    dir: DIST,
    comments: false,
    minify: false,
    minifyInternalExports: false,
    codeSplitting: groupBy((id) => ofBackends.get(id) ?? (eager.has(id) ? 'main' : chunkOf(id))),
  };
  return [
    {
      ...withCommand,
      plugins: [inlineLua(), fileUrls(), licenseFile()],
      output: [
        {
          ...common,
          format: 'esm',
          chunkFileNames: 'chunks/[name].js',
          plugins: [pureInitializers(), asciiOnly(), onDemand(COORDINATOR_CHUNK, FEATURE_PREFIX)],
        },
      ],
    },
    {
      ...input,
      plugins: [inlineLua(), fileUrls()],
      output: [
        {
          ...common,
          format: 'cjs',
          entryFileNames: '[name].cjs',
          chunkFileNames: 'chunks/[name].cjs',
          // Jest rejects import() unless it runs with an experimental flag.
          dynamicImportInCjs: false,
          // Node.js and bundlers load the ES modules, so this second copy of the code need not be readable.
          minify: { compress: false, mangle: { keepNames: true }, codegen: { asciiOnly: true } },
        },
      ],
    },
  ];
}

/**
 * The type declarations. They are written once, as CommonJS declarations, which both module systems can import.
 *
 * Shared declarations are merged by package, except those that need the types of Node.js or of a peer dependency.
 *
 * @returns {Promise<Bundle>}
 */
export async function declarations() {
  /** @returns {InputOptions} */
  const input = () => ({
    input: ENTRY_POINTS,
    preserveEntrySignatures: 'allow-extension',
    external: isForeign,
    plugins: [
      stripInternalMembers(),
      dts({ dtsOnly: true, generator: 'oxc', tsconfig: false, sideEffects: true }),
      esmDeclarations(),
    ],
  });
  /** @type {OutputOptions & { dir: string }} */
  const output = {
    dir: DIST,
    entryFileNames: '[name].d.cts',
    chunkFileNames: ({ name, moduleIds }) =>
      `types/${name.startsWith('shared-') ? name.replace(/\.d$/, '') : nameOf(moduleIds.at(-1) ?? '')}.d.cts`,
    minifyInternalExports: false,
  };
  const portable = selfContainedModules(await chunksOf(input(), output), () => true);
  const codeSplitting = groupBy((id) => (portable.has(id) ? `shared-${typeChunkOf(id)}.d` : null));
  return { ...input(), output: [{ ...output, codeSplitting }] };
}

/**
 * Puts modules with the same name into one chunk. Rolldown places the modules that have none.
 *
 * @param {(id: string) => string | null} name
 */
const groupBy = (name) => ({ includeDependenciesRecursively: false, groups: [{ debugName: 'group', name }] });

/** Returns the modules that `import 'quorate'` evaluates. They share few chunks, to keep that import fast. */
async function eagerModules() {
  const build = await rolldown({
    input: join(SOURCES, 'entry/browser.ts'),
    platform: 'node',
    external: isForeign,
  });
  const { output } = await build.generate();
  await build.close();
  const modules = Object.entries(output[0].modules).filter(([, { renderedLength }]) => renderedLength > 0);
  return new Set(modules.map(([id]) => id).filter((id) => !id.startsWith(join(SOURCES, 'entry'))));
}

/** Returns the name of a module's chunk, or null to let Rolldown choose. @param {string} id */
function chunkOf(id) {
  const [top, name, , folder, file] = relative(ROOT, id).split(/[\\/]/);
  if (name === '@exodus') return 'env-node';
  if (top !== 'packages' || name === undefined || CHUNK_PER_ENTRY.includes(name)) return null;
  return file !== undefined && CHUNK_PER_FOLDER.includes(name) ? `${name}-${folder}` : name;
}

/**
 * Returns the group of a shared declaration. The folders of `cluster` stay apart because they reuse names such as
 * `Lease`, which editors would show as `Lease$1` if they were in one file.
 *
 * @param {string} id
 */
const typeChunkOf = (id) => (nameOf(id).startsWith('cluster-') ? chunkOf(id) : nameOf(id).split('-')[0]);

/** Names a declaration chunk after one of its modules, such as `patterns-time`. @param {string} id */
const nameOf = (id) =>
  relative(join(ROOT, 'packages'), id)
    .replace(/([\\/]index)?\.d\.ts$/, '')
    .split(/[\\/]/)
    .filter((part) => part !== 'src')
    .join('-');
