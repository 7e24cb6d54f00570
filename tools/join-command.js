/**
 * Part of `npm run build`: joins the command line into few files, which `bin/quorate.js` loads. To find and link hundreds takes longer than most commands do. They lie as
 * deep as `dev/`, whose modules find files by where they lie.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

const BUILT = fileURLToPath(new URL('../packages/quorate/dist', import.meta.url));
const JOINED = join(BUILT, 'joined');
/** Joined already, and beside its licenses. */
const CERTIFICATES = 'certificates/make.js';

const build = await rolldown({
  input: [join(BUILT, 'main.js'), join(BUILT, 'commands/sim/seed-worker.js')],
  platform: 'node',
  // The lab finds its page by where it lies.
  external: (id, _importer, isResolved) =>
    isResolved
      ? id === join(BUILT, CERTIFICATES)
      : !(isAbsolute(id) || /^(\.|@quorate\/)/.test(id)) || id === '@quorate/lab',
  makeAbsoluteExternalsRelative: false,
});
const { output } = await build.generate({
  comments: false,
  keepNames: true,
  chunkFileNames: '[name].js',
  paths: { [join(BUILT, CERTIFICATES)]: `../${CERTIFICATES}` },
});

// Somebody may be running what is there, or building the same.
mkdirSync(JOINED, { recursive: true });
const files = new Map(output.flatMap((file) => (file.type === 'chunk' ? [[file.fileName, file.code]] : [])));
for (const [name, code] of files) {
  const path = join(JOINED, name);
  if (existsSync(path) && readFileSync(path, 'utf8') === code) continue;
  writeFileSync(`${path}.${process.pid}`, code);
  renameSync(`${path}.${process.pid}`, path);
}
for (const name of readdirSync(JOINED))
  if (name.endsWith('.js') && !files.has(name)) rmSync(join(JOINED, name), { force: true });
