/**
 * Bundles the compiled lab into `packages/lab/dist/site`. Part of `npm run build`. The site loads nothing from other
 * servers.
 */
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build, transformSync } from 'esbuild';
import { licensesOf } from '../build/licenses.js';
import { BROWSER, bundleWorkers } from './bundle-worker.js';
import { writeCodePage } from './code-page.js';

const SOURCES = new URL('../../packages/lab/src/', import.meta.url);
const BUILT = new URL('../../packages/lab/dist/', import.meta.url);
const SITE = new URL('site/', BUILT);

const { SITE_POLICY } = await import(new URL('site.js', BUILT).href);
/** @type {typeof import('../../packages/lab/src/pages.ts')} */
const { PAGES } = await import(new URL('pages.js', BUILT).href);

/** @type {typeof import('../../packages/lab/src/learn/steps.ts')} */
const { STEPS } = await import(new URL('learn/steps.js', BUILT).href);

rmSync(SITE, { recursive: true, force: true });
mkdirSync(SITE, { recursive: true });
/** @param {string} path */
const built = (path) => fileURLToPath(new URL(path, BUILT));

const { metafile } = await build({
  ...BROWSER,
  entryPoints: Object.fromEntries(
    PAGES.flatMap(({ name, folder }) => [
      [name, built(`${folder}/main.js`)],
      // A page may have its own worker for slow computations.
      ...(existsSync(built(`${folder}/worker.js`)) ? [[`${name}-worker`, built(`${folder}/worker.js`)]] : []),
    ]),
  ),
  outdir: fileURLToPath(SITE),
  format: 'esm',
  // Put code that several pages use into shared chunks.
  splitting: true,
  metafile: true,
});

await bundleWorkers(fileURLToPath(SITE));
writeFileSync(new URL('licenses.txt', SITE), licensesOf(Object.keys(metafile.inputs)));
copyFileSync(new URL('parts/icon.svg', SOURCES), new URL('icon.svg', SITE));
writeStyle(['parts/base.css', 'parts/style.css'], 'style');
const steps = await Promise.all(STEPS.map(({ load }) => load()));
const sourcePaths = steps.flatMap(({ experiment }) => experiment.sources.map(({ path }) => path));
writeCodePage(SITE, SITE_POLICY, sourcePaths);
const template = readFileSync(new URL('parts/page.html', SOURCES), 'utf8').replace('POLICY', SITE_POLICY);
for (const { name, title, folder, section } of PAGES) {
  const ownStyle = writeStyle([`${folder}/style.css`], name) ? `<link rel="stylesheet" href="${name}.css">` : '';
  const page = template
    .replace(
      'TITLE',
      section === 'operate' ? 'Quorate dashboard' : name === 'index' ? 'Quorate lab' : `${title} · Quorate lab`,
    )
    .replace('STYLE', ownStyle)
    .replace('SCRIPT', `${name}.js`);
  writeFileSync(new URL(`${name}.html`, SITE), page);
}

/**
 * Minifies style sheets into one file of the site. Returns false if none of them exists.
 *
 * @param {readonly string[]} paths
 * @param {string} name
 */
function writeStyle(paths, name) {
  const sheets = paths.map((path) => new URL(path, SOURCES)).filter((sheet) => existsSync(sheet));
  if (sheets.length === 0) return false;
  const source = sheets.map((sheet) => readFileSync(sheet, 'utf8')).join('\n');
  writeFileSync(new URL(`${name}.css`, SITE), transformSync(source, { loader: 'css', minify: true }).code);
  return true;
}
