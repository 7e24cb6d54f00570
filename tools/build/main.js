/**
 * Builds the repository.
 *
 *     node tools/build/main.js             compiles all projects, and bundles the web pages and the command
 *     node tools/build/main.js --package   builds what the package contains, including `dist`, and nothing else
 *
 * Each bundling step is skipped if no source has changed since it last ran.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from './entries.js';

/** @import { Bundle } from './rolldown.config.js' */

const STAMPS = join(ROOT, 'node_modules/.cache/quorate-build');
const TEMPORARY = '.tmp';

const { values: options } = parseArgs({ options: { package: { type: 'boolean' } } });
// Taken before compiling, so that a file that is edited during the build is built again next time.
const fingerprint = fingerprintOfSources();

const typescript = dirname(createRequire(import.meta.url).resolve('typescript/package.json'));
runScript(join(typescript, 'bin/tsc'), '--build', options.package ? 'packages/cli' : 'tsconfig.build.json');

await step('lab', 'packages/lab/dist/site', async () => runScript('tools/lab/main.js'));
await step('dashboard', 'packages/dashboard/dist/site', async () => runScript('tools/lab/dashboard.js'));
await step('command', 'packages/quorate/dist/cli', async () => {
  const { command } = await import('./rolldown.config.js');
  await bundle([await command()]);
});
if (options.package) {
  await step('library', 'dist', async () => {
    const { declarations, library } = await import('./rolldown.config.js');
    await bundle([...(await library()), await declarations()]);
  });
}

/** Runs a Node.js script, and exits if it fails. @param {string[]} args */
function runScript(...args) {
  const { status } = spawnSync(process.execPath, args, { cwd: ROOT, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Runs a step unless its output is up to date.
 *
 * @param {string} name
 * @param {string} output The directory that the step writes.
 * @param {() => Promise<void>} run
 */
async function step(name, output, run) {
  const stamp = join(STAMPS, name);
  // The directory's modification time reveals output that was deleted or replaced since.
  const state = () => `${fingerprint} ${statSync(join(ROOT, output), { throwIfNoEntry: false })?.mtimeMs}`;
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === state()) return;
  rmSync(stamp, { force: true });
  await run();
  mkdirSync(STAMPS, { recursive: true });
  writeFileSync(stamp, state());
}

/** Hashes the name, size and modification time of every file that can affect a bundle. */
function fingerprintOfSources() {
  const packages = readdirSync(join(ROOT, 'packages')).map((name) => `packages/${name}`);
  const folders = ['tools/build', 'tools/lab', ...packages.map((folder) => `${folder}/src`)];
  const files = [
    ...['package-lock.json', 'tsconfig.base.json'].map((file) => join(ROOT, file)),
    ...packages.flatMap((folder) => ['package.json', 'tsconfig.json'].map((file) => join(ROOT, folder, file))),
    ...folders.flatMap((folder) => filesIn(join(ROOT, folder))).filter((path) => !/\.(test|fixture)\.ts$/.test(path)),
  ];
  const hash = createHash('sha256');
  for (const path of files) {
    const stats = statSync(path, { throwIfNoEntry: false });
    hash.update(`${path} ${stats?.size} ${stats?.mtimeMs}\n`);
  }
  return hash.digest('hex');
}

/** @param {string} folder @returns {string[]} */
function filesIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesIn(join(folder, entry.name)) : [join(folder, entry.name)],
  );
}

/**
 * Generates the bundles, and replaces the contents of their output directories.
 *
 * Another process may be running the old files, so files are replaced one by one, atomically, and only if they differ.
 *
 * @param {readonly Bundle[]} bundles
 */
async function bundle(bundles) {
  const { rolldown } = await import('rolldown');
  /** @type {Map<string, string | Uint8Array>} */
  const files = new Map();
  for (const { output: outputs, ...input } of bundles) {
    const build = await rolldown({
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
    await build.close();
  }

  for (const [path, content] of files) {
    if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) continue;
    const temporary = `${path}.${process.pid}${TEMPORARY}`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(temporary, content);
    renameSync(temporary, path);
  }
  const folders = new Set(bundles.flatMap(({ output }) => output.map(({ dir }) => dir)));
  for (const path of [...folders].flatMap(filesIn)) {
    if (!files.has(path) && !path.endsWith(TEMPORARY)) rmSync(path, { force: true });
  }
}
