import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, transform } from 'esbuild';
import { STEPS } from '../../packages/lab/src/learn/steps.ts';
import { PAGES } from '../../packages/lab/src/pages.ts';
import { SITE_POLICY } from '../../packages/lab/src/site.ts';
import { ROOT, SITES } from '../build/entries.js';
import { licensesOf } from '../build/licenses.js';
import { BROWSER, bundleWorkers } from './bundle-worker.js';
import { codePage } from './code-page.js';
import { writeSite } from './write-site.js';

/** @param {string} path */
const source = (path) => join(ROOT, 'packages/lab/src', path);

/** Bundles the lab into `dist/lab`. The site loads nothing from other servers. */
export async function buildLab() {
  const [{ metafile, outputFiles }, workers, steps] = await Promise.all([
    bundlePages(),
    bundleWorkers(SITES.lab),
    Promise.all(STEPS.map(({ load }) => load())),
  ]);
  const sourcePaths = steps.flatMap(({ experiment }) => experiment.sources.map(({ path }) => path));
  /** @type {Record<string, string | Uint8Array>} */
  const files = {
    'licenses.txt': licensesOf(Object.keys(metafile.inputs)),
    'icon.svg': readFileSync(source('parts/icon.svg')),
    'style.css': await styleOf('parts/base.css', 'parts/style.css'),
    ...codePage(SITE_POLICY, sourcePaths),
  };
  const template = readFileSync(source('parts/page.html'), 'utf8').replace('POLICY', SITE_POLICY);
  for (const { name, title, folder, section } of PAGES) {
    const hasStyle = existsSync(source(`${folder}/style.css`));
    if (hasStyle) files[`${name}.css`] = await styleOf(`${folder}/style.css`);
    files[`${name}.html`] = template
      .replace(
        'TITLE',
        section === 'operate' ? 'Quorate dashboard' : name === 'index' ? 'Quorate lab' : `${title} · Quorate lab`,
      )
      .replace('STYLE', hasStyle ? `<link rel="stylesheet" href="${name}.css">` : '')
      .replace('SCRIPT', `${name}.js`);
  }
  writeSite(SITES.lab, [...outputFiles, ...workers], files);
}

const bundlePages = () =>
  build({
    ...BROWSER,
    entryPoints: Object.fromEntries(
      PAGES.flatMap(({ name, folder }) => [
        [name, source(`${folder}/main.tsx`)],
        // A page may have its own worker for slow computations.
        ...(existsSync(source(`${folder}/worker.ts`)) ? [[`${name}-worker`, source(`${folder}/worker.ts`)]] : []),
      ]),
    ),
    outdir: SITES.lab,
    format: 'esm',
    // Put code that several pages use into shared chunks.
    splitting: true,
    metafile: true,
    write: false,
  });

/** Minifies style sheets into one. @param {string[]} paths */
async function styleOf(...paths) {
  const sheets = paths.map((path) => readFileSync(source(path), 'utf8'));
  return (await transform(sheets.join('\n'), { loader: 'css', minify: true })).code;
}
