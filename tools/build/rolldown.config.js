/**
 * The bundles that Quorate ships. All of them are made from the compiler's output in `packages/NAME/dist`, which is
 * the code that the tests run. docs/decisions/0007-one-package.md explains the layout.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { asciiOnly } from './ascii.js';
import { backendChunks, COORDINATOR_CHUNK, FEATURE_PREFIX } from './backend-chunks.js';
import { esmDeclarations, stripInternalMembers } from './declarations.js';
import { ROOT, subpaths } from './entries.js';
import { fileUrls } from './file-urls.js';
import { licenseFile } from './licenses.js';
import { moduleGraph, reachableFrom } from './module-graph.js';
import { onDemand } from './on-demand.js';
import { pureInitializers } from './pure-initializers.js';
import { chunksOf, selfContainedModules } from './self-contained.js';

/** @import { InputOptions, OutputOptions, Plugin } from 'rolldown' */
/** @typedef {InputOptions & { output: (OutputOptions & { dir: string })[] }} Bundle */

const COMPILED = join(ROOT, 'packages/quorate/dist');
const COMMAND = join(ROOT, 'packages/cli/dist/main.js');
const DIST = join(ROOT, 'dist');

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

/**
 * Node.js compiles a chunk of this size, measured before minification, in about the time that it needs to find and open
 * the file. The chunk with the assertions and timers must fit, or no small chunk that imports it can be merged.
 */
const SMALL_CHUNK_BYTES = 24_000;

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

/** Maps output names to compiled files. @param {'.js' | '.d.ts'} extension @returns {Record<string, string>} */
const entryPoints = (extension) => ({
  index: join(COMPILED, `index${extension}`),
  ...Object.fromEntries(
    Object.entries(subpaths()).map(([name, path]) => [`subpaths/${name}`, join(COMPILED, path + extension)]),
  ),
});

/** Returns, for each backend, the compiled entry points that an application imports to use it. */
function backendEntries() {
  const entries = entryPoints('.js');
  return readdirSync(join(ROOT, 'packages/engines/src/backends'))
    .filter((name) => `subpaths/engines/${name}` in entries)
    .map((name) => [`engines/${name}`, ...(name === 'quorate' ? ['cluster/client'] : [])])
    .map((names) => names.flatMap((name) => entries[`subpaths/${name}`] ?? []));
}

/**
 * The `quorate` command of a checkout. It is a bundle, split by subcommand, because loading hundreds of small files
 * takes longer than most subcommands run.
 *
 * @returns {Promise<Bundle>}
 */
export async function command() {
  /** @type {InputOptions} */
  const input = {
    input: COMMAND,
    platform: 'node',
    external: isForeignToCommand,
    preserveEntrySignatures: 'allow-extension',
  };
  const output = { dir: join(COMPILED, 'cli'), comments: false, keepNames: true, chunkFileNames: '[name].js' };
  const chunks = await chunksOf({ ...input, plugins: [externalSites, fileUrls()] }, output);
  const small = selfContainedModules(chunks, ({ code }) => code.length < SMALL_CHUNK_BYTES);
  // `quorate --version` loads only what the entry point imports, so those modules stay apart from the others.
  const imports = chunks.find(({ name }) => name === 'main')?.imports ?? [];
  const startup = new Set(chunks.flatMap(({ fileName, moduleIds }) => (imports.includes(fileName) ? moduleIds : [])));
  const codeSplitting = groupBy((id) => (small.has(id) ? (startup.has(id) ? 'startup' : 'shared') : null));
  return {
    ...input,
    plugins: [externalSites, fileUrls(), licenseFile()],
    output: [{ ...output, codeSplitting }],
  };
}

/**
 * The lab and the dashboard find their static files relative to their own modules, which must therefore stay outside the
 * command's bundle. The manifest of `quorate` maps `#lab` and `#dashboard-site` to them.
 *
 * @type {Plugin}
 */
const externalSites = {
  name: 'external-sites',
  resolveId: {
    filter: { id: /^@quorate\/lab$|\/site\.js$/ },
    handler(id, importer = '') {
      if (id === '@quorate/lab') return { id: '#lab', external: true };
      return importer.startsWith(join(ROOT, 'packages/dashboard')) ? { id: '#dashboard-site', external: true } : null;
    },
  },
};

/**
 * The library, as ES modules and as CommonJS. All entry points of one format share their chunks, so each class exists
 * once. The ES modules include the command, which would otherwise be a third copy of most of the code.
 *
 * @returns {Promise<Bundle[]>}
 */
export async function library() {
  const entries = {
    ...entryPoints('.js'),
    index: join(COMPILED, 'entry/node.js'),
    bundler: join(COMPILED, 'entry/bundler.js'),
    browser: join(COMPILED, 'entry/browser.js'),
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
  const graph = await moduleGraph({ ...withCommand, plugins: [fileUrls()] });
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
      plugins: [fileUrls(), licenseFile()],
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
      plugins: [fileUrls()],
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
    input: entryPoints('.d.ts'),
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
    input: join(COMPILED, 'entry/browser.js'),
    platform: 'node',
    external: isForeign,
  });
  const { output } = await build.generate();
  await build.close();
  const modules = Object.entries(output[0].modules).filter(([, { renderedLength }]) => renderedLength > 0);
  return new Set(modules.map(([id]) => id).filter((id) => !id.startsWith(join(COMPILED, 'entry'))));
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
    .filter((part) => part !== 'dist')
    .join('-');
