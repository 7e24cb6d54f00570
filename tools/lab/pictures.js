/**
 * `npm run pictures` regenerates the screenshots in `docs/pictures`. `node tools/lab/pictures.js lab-data` regenerates
 * only the named ones.
 *
 * Each shows a fixed seed at a fixed time, or fixed responses, so the results differ only in the machine's fonts.
 */

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { chromium } from 'playwright-core';
import { dashboard } from 'quorate/dashboard';
import { startLabServer } from '../../packages/quorate/dist/commands/sim/lab-server.js';
import { mutants } from '../../packages/scenarios/dist/mutants/index.js';
import { bundleWorker } from './bundle-worker.js';
import { sampleShop } from './sample-shop.js';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const FOLDER = new URL('../../docs/pictures/', import.meta.url);
const BYTES_MAX = 150_000;
/** Some pages show times, so their clock is fixed. */
const NOW = new Date(2026, 0, 5, 9, 29, 59, 999);

/**
 * @typedef {object} Picture
 * @property {string} name The file name, without `.png`.
 * @property {string} address The URL, relative to the site.
 * @property {boolean} [isDatabase] Whether it shows the database dashboard, and not the lab's site.
 * @property {string} [mutant] A bug to inject into the simulated cluster.
 * @property {(poll: number) => object} [cluster] Returns the `/cluster` response for each poll.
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
    address: '#queues?queue=emails&state=dead',
    isDatabase: true,
    ready: (page) => page.getByRole('table').waitFor(),
  },
  {
    name: 'cluster-members',
    address: 'live.html',
    cluster: clusterAt,
    ready: (page) => page.getByText('n2 was elected leader in term 3.').waitFor(),
  },
];

/**
 * Builds the status of a cluster of three under steady load. n1 is the leader at first, and then fails.
 *
 * @param {number} poll
 */
function clusterAt(poll) {
  const [leader, term] = poll === 0 ? ['n1', 2] : ['n2', 3];
  const members = [1, 2, 3].map((id) => ({
    id,
    name: `n${id}`,
    peerAddress: `10.0.0.${id}:7410`,
    isLearner: false,
    lag: id === 1 && leader !== 'n1' ? 225 : 0,
    problem: id === 1 && leader !== 'n1' ? 'connection refused' : null,
    said: {
      role: `n${id}` === leader ? 'leader' : 'follower',
      version: '0.1.0',
      term: id === 1 ? 2 : term,
      sizeBytes: 48_500_000,
      quotaBytes: 2 * 1024 ** 3,
      damaged: false,
      leaderChanges: id === 1 ? 1 : term - 1,
      pagesUrl: null,
      requests: {
        atMs: 1000 * poll,
        reads: 140 * id * poll,
        writes: 45 * id * poll,
        writeMs: (150 + 40 * id) * id * poll,
      },
    },
  }));
  const leaderId = Number(leader.slice(1));
  return { answeredBy: 3, readOnly: null, copy: null, alarms: [], leaderId, term, members };
}

mkdirSync(FOLDER, { recursive: true });
const server = await startLabServer(0);
const shop = await sampleShop(() => NOW.getTime());
const shopServer = createServer(dashboard(shop, { authorize: () => true })).listen(0, '127.0.0.1');
await once(shopServer, 'listening');
const shopUrl = `http://127.0.0.1:${Object(shopServer.address()).port}/`;
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
try {
  const named = process.argv.slice(2);
  for (const picture of PICTURES.filter(({ name }) => named.length === 0 || named.includes(name))) {
    const image = await take(picture);
    if (image.length > BYTES_MAX) throw new Error(`${picture.name} has ${image.length} bytes, more than ${BYTES_MAX}`);
    writeFileSync(new URL(`${picture.name}.png`, FOLDER), image);
    console.log(`docs/pictures/${picture.name}.png: ${Math.ceil(image.length / 1000)} kB`);
  }
} finally {
  await browser.close();
  shopServer.close();
  await shop.close({ timeoutMs: 0 });
  await server[Symbol.asyncDispose]();
}

/** @param {Picture} picture */
async function take({ address, isDatabase, mutant, cluster, ready }) {
  const page = await browser.newPage({
    viewport: { width: 1200, height: isDatabase ? 695 : 800 },
    colorScheme: 'light',
    reducedMotion: 'reduce',
  });
  // Generous, because it only guards against hangs and the machine may be busy.
  page.setDefaultTimeout(300_000);
  if (mutant !== undefined) {
    const body = await bundleWorker(mutants.find(({ name }) => name === mutant));
    await page.route('**/worker.js', (route) => route.fulfill({ body, contentType: 'text/javascript' }));
  }
  if (cluster !== undefined || isDatabase) await page.clock.setFixedTime(NOW);
  if (cluster !== undefined) {
    let poll = 0;
    await page.route('**/cluster', (route) => route.fulfill({ json: cluster(poll++) }));
  }
  await page.goto(`${isDatabase ? shopUrl : server.url}${address}`);
  await ready(page);
  const image = await page.screenshot({ animations: 'disabled' });
  await page.close();
  return image;
}
