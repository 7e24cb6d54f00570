/**
 * Builds the package into `dist`. A checkout runs from its sources, and needs only the web pages.
 *
 *     node tools/build/main.js           the web pages, the library, its declarations and the command
 *     node tools/build/main.js --pages   only the web pages
 */
import { parseArgs } from 'node:util';
import { buildDashboard } from '../lab/dashboard.js';
import { buildLab } from '../lab/lab.js';

const { values: options } = parseArgs({ options: { pages: { type: 'boolean' } } });

await Promise.all([buildLab(), buildDashboard(), options.pages ? undefined : buildPackage()]);

async function buildPackage() {
  const { declarations, library } = await import('./rolldown.config.js');
  const { writeBundles } = await import('./write-bundles.js');
  await writeBundles([...(await library()), await declarations()]);
}
