/**
 * Joins what was built into few files, in `dist` of the repository: what Node.js loads of the installed package. It takes about a millisecond for each file, however small,
 * and the packages have more than a thousand. Every subpath of `quorate` is made from the same few files, so that a class is the same one wherever it is imported from.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { packageOf } from './check/layout.js';

/** @import { Plugin } from 'rolldown' */

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const DOOR = join(ROOT, 'packages/quorate');

/** Packages whose folders need each other in one direction: a file for each folder, so that whoever imports one does not load the others. */
const BY_FOLDER = ['patterns', 'env', 'sim', 'cluster'];

/** Packages whose folders need libraries that not everybody has: each folder is with its subpath. */
const WITH_LIBRARIES = ['engines', 'adapters'];

/** Packages that find files by where they lie themselves. */
const APART = ['@quorate/lab'];

/** Libraries, and what Node.js brings. @param {string} id */
const isForeign = (id) => !/^(\.|\/|@quorate\/)/.test(id) || APART.includes(id);

/** With the compiler's maps, so that those of the joined files lead to the sources. @type {Plugin} */
const separateFiles = {
  name: 'separate-files',
  load(id) {
    if (!existsSync(`${id}.map`)) return undefined;
    const code = readFileSync(id, 'utf8');
    // Libraries are found by their names, also from the joined file.
    if (code.replaceAll('createRequire(import.meta.url)', '').includes('import.meta.'))
      throw new Error(`${relative(ROOT, id)} finds files by where it lies: name its package in APART`);
    return { code, map: readFileSync(`${id}.map`, 'utf8') };
  },
};

/** The file of each subpath, by its name: `index`, `patterns/time`. @returns {Record<string, string>} */
function subpaths() {
  const named = readdirSync(join(DOOR, 'src/by-name'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => path.slice(0, -'.ts'.length));
  return {
    index: join(DOOR, 'dist/index.js'),
    sim: join(DOOR, 'dist/sim/index.js'),
    ...Object.fromEntries(named.map((name) => [name, join(DOOR, `dist/by-name/${name}.js`)])),
  };
}

/** @type {Plugin} */
const withoutWhatComesLater = {
  name: 'without-what-comes-later',
  resolveId: (_id, _importer, { kind }) => (kind === 'dynamic-import' ? false : undefined),
};

/** What `import 'quorate'` needs before anything is called: it is one file. @returns {Promise<ReadonlySet<string>>} */
async function neededAtOnce() {
  const input = join(DOOR, 'dist/index.js');
  const build = await rolldown({ input, platform: 'node', external: isForeign, plugins: [withoutWhatComesLater] });
  const { output } = await build.generate({ format: 'esm' });
  const modules = Object.entries(output[0].modules);
  return new Set(modules.flatMap(([id, { renderedLength }]) => (renderedLength > 0 && !id.startsWith(DOOR) ? id : [])));
}

/** @param {string} id */
function partOf(id) {
  const path = relative(ROOT, id);
  const name = packageOf(path);
  if (name === undefined || name === 'quorate' || WITH_LIBRARIES.includes(name)) return null;
  const folder = /\/dist\/([^/]+)\//.exec(path)?.[1];
  return folder !== undefined && BY_FOLDER.includes(name) ? `${name}-${folder}` : name;
}

/** In an installed package the others lie in `node_modules`, where links to them lie here. @param {string} source @param {string} map */
function asInstalled(source, map) {
  const path = relative(ROOT, resolve(dirname(map), source));
  const installed = path.replace(/^packages\/(?!quorate\/)/, 'node_modules/@quorate/');
  return relative(dirname(map), join(ROOT, installed));
}

const front = await neededAtOnce();
const build = await rolldown({
  input: subpaths(),
  platform: 'node',
  external: isForeign,
  plugins: [separateFiles],
  preserveEntrySignatures: 'allow-extension',
});
const made = join(ROOT, `dist-${process.pid}`);
await build.write({
  dir: made,
  comments: false,
  entryFileNames: '[name].js',
  chunkFileNames: 'parts/[name].js',
  sourcemap: true,
  sourcemapExcludeSources: true,
  sourcemapPathTransform: asInstalled,
  codeSplitting: {
    includeDependenciesRecursively: false,
    groups: [{ debugName: 'part', name: (id) => (front.has(id) ? 'front' : partOf(id)) }],
  },
});
// All at once: somebody may be running what is there.
const [present, past] = [join(ROOT, 'dist'), `${made}-past`];
if (existsSync(present)) renameSync(present, past);
renameSync(made, present);
rmSync(past, { recursive: true, force: true });
