/** Bundles the dashboard's page into `packages/dashboard/dist/site`. Part of `npm run build`. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, transformSync } from 'esbuild';
import { ROOT } from '../build/entries.js';
import { licensesOf } from '../build/licenses.js';
import { BROWSER } from './bundle-worker.js';

const SITE = join(ROOT, 'packages/dashboard/dist/site');
const SHEETS = [
  'lab/src/parts/base.css',
  ...['', '/cluster', '/views', '/history'].map((folder) => `dashboard/src/page${folder}/style.css`),
  'dashboard/src/page/views/fields.css',
  'dashboard/src/page/views/phone.css',
];

rmSync(SITE, { recursive: true, force: true });
mkdirSync(SITE, { recursive: true });
// The page is served from a single URL, against which the relative import of a chunk would not resolve.
const { metafile } = await build({
  ...BROWSER,
  entryPoints: { database: join(ROOT, 'packages/dashboard/dist/page/main.js') },
  outdir: SITE,
  format: 'esm',
  metafile: true,
});
const sheets = [
  new URL(import.meta.resolve('uplot/dist/uPlot.min.css')),
  ...SHEETS.map((sheet) => join(ROOT, 'packages', sheet)),
];
const style = sheets.map((sheet) => readFileSync(sheet, 'utf8')).join('\n');
writeFileSync(join(SITE, 'database.css'), transformSync(style, { loader: 'css', minify: true }).code);
writeFileSync(join(SITE, 'licenses.txt'), licensesOf(Object.keys(metafile.inputs)));
copyFileSync(join(ROOT, 'packages/lab/src/parts/icon.svg'), join(SITE, 'icon.svg'));
