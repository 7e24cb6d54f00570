import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, transform } from 'esbuild';
import { ROOT, SITES } from '../build/entries.js';
import { licensesOf } from '../build/licenses.js';
import { BROWSER } from './bundle-worker.js';
import { writeSite } from './write-site.js';

const SHEETS = [
  'lab/src/parts/base.css',
  ...['', '/cluster', '/views', '/history'].map((folder) => `dashboard/src/page${folder}/style.css`),
  'dashboard/src/page/views/fields.css',
  'dashboard/src/page/views/phone.css',
];

/** Bundles the dashboard's page into `dist/dashboard`. */
export async function buildDashboard() {
  // The page is served from a single URL, against which the relative import of a chunk would not resolve.
  const { metafile, outputFiles } = await build({
    ...BROWSER,
    entryPoints: { database: join(ROOT, 'packages/dashboard/src/page/main.tsx') },
    outdir: SITES.dashboard,
    format: 'esm',
    metafile: true,
    write: false,
  });
  const sheets = [
    new URL(import.meta.resolve('uplot/dist/uPlot.min.css')),
    ...SHEETS.map((sheet) => join(ROOT, 'packages', sheet)),
  ];
  const style = sheets.map((sheet) => readFileSync(sheet, 'utf8')).join('\n');
  writeSite(SITES.dashboard, outputFiles, {
    'database.css': (await transform(style, { loader: 'css', minify: true })).code,
    'licenses.txt': licensesOf(Object.keys(metafile.inputs)),
    'icon.svg': readFileSync(join(ROOT, 'packages/lab/src/parts/icon.svg')),
  });
}
