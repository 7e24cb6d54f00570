/**
 * `npm run pictures` regenerates the screenshots in `docs/pictures`. `node tools/lab/pictures.js lab-data` regenerates
 * only the named ones.
 *
 * Those of the lab show a fixed seed at a fixed time. That of the dashboard shows `npm start` after a minute.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';
import { dashboard } from 'quorate/dashboard';
import { startLabServer } from '../../packages/cli/src/commands/sim/lab-server.ts';
import { mutants } from '../../packages/scenarios/src/mutants/index.ts';
import { ROOT } from '../build/entries.js';
import { bundleWorker } from './bundle-worker.js';
import { sampleShop } from './sample-shop.js';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const FOLDER = new URL('../../docs/pictures/', import.meta.url);
const BYTES_MAX = 150_000;
/** Not the default, which a running `npm start` would occupy. */
const BASE_PORT = 17_400;

/**
 * @typedef {object} Picture
 * @property {string} name The file name, without `.png`.
 * @property {string} address The URL, relative to the lab or to the server of `start`.
 * @property {() => Promise<{ url: string, stop(): Promise<void> }>} [start] Starts a server.
 * @property {number} [height] That of the window.
 * @property {string} [mutant] A bug to inject into the simulated cluster.
 * @property {(page: import('playwright-core').Page) => Promise<void>} ready Waits until the page can be captured.
 */

/** @type {readonly Picture[]} */
const PICTURES = [
  {
    name: 'lab-simulation',
    address: '#seed=2&nodes=5&do=kill.n5@2500&at=2650',
    ready: (page) => page.locator('[data-digest]:not([data-digest="…"])').waitFor(),
  },
  {
    name: 'lab-verdict',
    address: '#seed=5&nodes=3&seconds=2&faults=kill',
    mutant: 'lease-expires-on-two-leaders',
    ready: (page) => page.getByText(/^Violated: /).waitFor(),
  },
  {
    name: 'lab-data',
    address:
      'data.html#seed=1&nodes=5&copies=3&do=add.n1.bread@2500,cut.n1@3000,cut.n2@3000,paint.n1.red@4000,paint.n4.blue@4000&at=9000',
    ready: (page) => page.locator('[aria-busy="false"] .node.lends').first().waitFor(),
  },
  {
    name: 'database-dashboard',
    address: '#overview',
    start: startShop,
    async ready(page) {
      await page.getByRole('row', { name: /Workflow.* [0-9]{2} completed/ }).waitFor();
      await page.getByText('Nothing needs attention.').waitFor();
    },
  },
  {
    name: 'dashboard-history',
    address: '#queues?queue=emails',
    start: startSample,
    height: 850,
    ready: (page) => page.getByRole('img', { name: /^Run time/ }).waitFor(),
  },
  {
    name: 'dashboard-timeline',
    address: '#workflows?workflow=orders&state=completed',
    start: startShop,
    async ready(page) {
      await page.getByRole('region', { name: 'Completed runs' }).getByRole('link').first().click();
      await page.getByRole('region', { name: 'Timeline' }).waitFor();
      await page.mouse.move(0, 0);
    },
  },
];

/** Serves the shop of the browser tests, which has a history from the start. */
async function startSample() {
  const shared = await sampleShop();
  const http = createServer(dashboard(shared, { authorize: () => true }));
  await once(http.listen(BASE_PORT, '127.0.0.1'), 'listening');
  const stop = async () => {
    http.close();
    await shared.close({ timeoutMs: 0 });
  };
  return { url: `http://127.0.0.1:${BASE_PORT}/`, stop };
}

/** Runs what `npm start` runs, in a temporary directory. */
async function startShop() {
  const data = mkdtempSync(join(tmpdir(), 'quorate-picture-'));
  const flags = ['--app', 'examples/orders/demo.ts', '--data', data, '--base-port', String(BASE_PORT)];
  const dev = spawn(process.execPath, ['packages/quorate/bin/quorate.js', 'dev', ...flags], {
    cwd: ROOT,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(dev, 'exit');
  const stop = async () => {
    dev.kill('SIGINT');
    await exited;
    rmSync(data, { recursive: true });
  };
  let url;
  for await (const line of createInterface(dev.stdout)) {
    // The printed URL has the access token.
    url ??= new RegExp(`http://\\S+:${BASE_PORT}/\\S*token=\\S+`).exec(line)?.[0];
    if (line.startsWith('Press Ctrl-C')) break;
  }
  if (url !== undefined) return { url, stop };
  await stop();
  throw new Error('quorate dev has not printed the URL of its dashboard');
}

mkdirSync(FOLDER, { recursive: true });
const server = await startLabServer(0);
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
try {
  const named = process.argv.slice(2);
  for (const picture of PICTURES.filter(({ name }) => named.length === 0 || named.includes(name))) {
    const started = await picture.start?.();
    const image = await take(picture, started?.url ?? server.url).finally(started?.stop);
    if (image.length > BYTES_MAX) throw new Error(`${picture.name} has ${image.length} bytes, more than ${BYTES_MAX}`);
    writeFileSync(new URL(`${picture.name}.png`, FOLDER), image);
    console.log(`docs/pictures/${picture.name}.png: ${Math.ceil(image.length / 1000)} kB`);
  }
} finally {
  await browser.close();
  await server[Symbol.asyncDispose]();
}

/**
 * @param {Picture} picture
 * @param {string} base
 */
async function take({ address, start, mutant, ready, height = start ? 680 : 800 }, base) {
  const page = await browser.newPage({
    viewport: { width: 1200, height },
    colorScheme: 'light',
    reducedMotion: 'reduce',
  });
  // Generous, because it only guards against hangs and the machine may be busy.
  page.setDefaultTimeout(300_000);
  if (mutant !== undefined) {
    const body = await bundleWorker(mutants.find(({ name }) => name === mutant));
    await page.route('**/worker.js', (route) => route.fulfill({ body, contentType: 'text/javascript' }));
  }
  await page.goto(new URL(address, base).href);
  await ready(page);
  const image = await page.screenshot({ animations: 'disabled' });
  await page.close();
  return image;
}
