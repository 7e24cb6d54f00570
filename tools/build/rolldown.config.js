/**
 * The bundles that Quorate ships. All of them are made from the compiler's output in `packages/NAME/dist`, which is
 * the code that the tests run. docs/decisions/0007-one-package.md explains the layout.
 */
import { isAbsolute, join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { esmDeclarations, stripInternalMembers } from './declarations.js';
import { ROOT, subpaths } from './entries.js';
import { fileUrls } from './file-urls.js';
import { licenseFile } from './licenses.js';
import { pureInitializers } from './pure-initializers.js';

/** @import { InputOptions, OutputOptions, Plugin } from 'rolldown' */
/** @typedef {InputOptions & { output: (OutputOptions & { dir: string })[] }} Bundle */

const COMPILED = join(ROOT, 'packages/quorate/dist');
const DIST = join(ROOT, 'dist');

/** Packages whose top-level folders have no import cycles. Each folder becomes a chunk that loads independently. */
const CHUNK_PER_FOLDER = ['patterns', 'env', 'sim', 'cluster'];

/**
 * Packages that Rolldown splits by entry point, because only some of their modules need Node.js, an optional peer
 * dependency or files on disk. Every other package becomes one chunk.
 */
const CHUNK_PER_ENTRY = ['engines', 'services', 'actors', 'adapters', 'gateways', 'lab', 'quorate'];

/** Whether an import names a third-party package or a built-in module. @param {string} id */
const isForeign = (id) => !isAbsolute(id) && !/^(\.|@quorate\/)/.test(id);

/** Maps output names to compiled files. @param {'.js' | '.d.ts'} extension @returns {Record<string, string>} */
const entryPoints = (extension) => ({
  index: join(COMPILED, `index${extension}`),
  ...Object.fromEntries(
    Object.entries(subpaths()).map(([name, path]) => [`subpaths/${name}`, join(COMPILED, path + extension)]),
  ),
});

/**
 * The `quorate` command. It is a separate bundle, split by subcommand, because loading hundreds of small files takes
 * longer than most subcommands run. A checkout and the installed package run the same files.
 *
 * @returns {Bundle}
 */
export const command = () => ({
  input: join(COMPILED, 'main.js'),
  platform: 'node',
  // The certificate library is inlined. As a dependency it would add some twenty packages to every installation.
  external: (id) => /^(bcryptjs|commander|croner)$/.test(id),
  plugins: [externalLab, fileUrls(), licenseFile()],
  output: [{ dir: join(COMPILED, 'cli'), comments: false, keepNames: true, chunkFileNames: '[name].js' }],
});

/**
 * The lab finds its static files relative to its own module, and they are in another place in each kind of
 * installation. Both manifests of `quorate` map `#lab` to the right module.
 *
 * @type {Plugin}
 */
const externalLab = {
  name: 'external-lab',
  resolveId: { filter: { id: /^@quorate\/lab$/ }, handler: () => ({ id: '#lab', external: true }) },
};

/**
 * The library, as ES modules and as CommonJS. All entry points of one format share their chunks, so each class exists
 * once.
 *
 * @returns {Promise<Bundle>}
 */
export async function library() {
  const eager = await eagerModules();
  /** @type {OutputOptions & { dir: string }} */
  const common = {
    dir: DIST,
    comments: false,
    minify: false,
    minifyInternalExports: false,
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ debugName: 'folder', name: (id) => (eager.has(id) ? 'main' : chunkOf(id)) }],
    },
  };
  return {
    input: {
      ...entryPoints('.js'),
      index: join(COMPILED, 'entry/node.js'),
      bundler: join(COMPILED, 'entry/bundler.js'),
      browser: join(COMPILED, 'entry/browser.js'),
    },
    platform: 'node',
    external: isForeign,
    preserveEntrySignatures: 'allow-extension',
    plugins: [fileUrls()],
    output: [
      { ...common, format: 'esm', chunkFileNames: 'chunks/[name].js', plugins: [pureInitializers()] },
      {
        ...common,
        format: 'cjs',
        entryFileNames: '[name].cjs',
        chunkFileNames: 'chunks/[name].cjs',
        // Jest rejects import() unless it runs with an experimental flag.
        dynamicImportInCjs: false,
      },
    ],
  };
}

/**
 * The type declarations. They are written once, as CommonJS declarations, which both module systems can import.
 *
 * @returns {Bundle}
 */
export const declarations = () => ({
  input: entryPoints('.d.ts'),
  external: isForeign,
  plugins: [
    stripInternalMembers(),
    dts({ dtsOnly: true, generator: 'oxc', tsconfig: false, sideEffects: true }),
    esmDeclarations(),
  ],
  output: [
    {
      dir: DIST,
      entryFileNames: '[name].d.cts',
      chunkFileNames: ({ moduleIds }) => `types/${nameOf(moduleIds.at(-1) ?? '')}.d.cts`,
      minifyInternalExports: false,
    },
  ],
});

/** Returns the modules that `import 'quorate'` evaluates. They share a chunk, to keep that import fast. */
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
  if (top !== 'packages' || name === undefined || CHUNK_PER_ENTRY.includes(name)) return null;
  return file !== undefined && CHUNK_PER_FOLDER.includes(name) ? `${name}-${folder}` : name;
}

/** Names a declaration chunk after one of its modules, such as `patterns-time`. @param {string} id */
const nameOf = (id) =>
  relative(join(ROOT, 'packages'), id)
    .replace(/([\\/]index)?\.d\.ts$/, '')
    .split(/[\\/]/)
    .filter((part) => part !== 'dist')
    .join('-');
