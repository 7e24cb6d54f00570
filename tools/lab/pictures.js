/**
 * `npm run pictures`: makes the pictures of the README and the manual, in `docs/pictures`, from the pages of the lab. Each shows one instant of a run of a seed, so that it
 * looks the same the next time, with the fonts of whoever runs this. `node tools/lab/pictures.js lab-data` makes only those that are named.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { chromium } from 'playwright-core';
import { startLabServer } from '../../packages/quorate/dist/commands/sim/lab-server.js';
import { mutants } from '../../packages/scenarios/dist/mutants/index.js';
import { bundleWorker } from './bundle-worker.js';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const FOLDER = new URL('../../docs/pictures/', import.meta.url);
const BYTES_MAX = 150_000;

/**
 * @typedef {object} Picture
 * @property {string} name of its file
 * @property {string} address behind that of the site
 * @property {string} [mutant] the bug that the simulated cluster has
 * @property {readonly object[]} [cluster] what the node of a running cluster answers, the last again and again
 * @property {(page: import('playwright-core').Page) => Promise<void>} ready until there is to be seen what is meant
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
    ready: (page) => page.getByText(/^Broken: /).waitFor(),
  },
  {
    name: 'lab-data',
    address:
      'data.html#seed=1&nodes=5&copies=3&do=add.n1.bread@2500,cut.n1@3000,cut.n2@3000,paint.n1.red@4000,paint.n4.blue@4000&at=9000',
    ready: (page) => page.locator('[aria-busy="false"] .node.lends').first().waitFor(),
  },
  {
    name: 'cluster-members',
    address: 'live.html',
    cluster: [clusterOf('n1', 2), clusterOf('n2', 3)],
    ready: (page) => page.getByText('n2 was elected leader in term 3.').waitFor(),
  },
];

/** Three members, of which the first has gone when another one leads. @param {string} leader @param {number} term */
function clusterOf(leader, term) {
  const members = [1, 2, 3].map((id) => ({
    id,
    name: `n${id}`,
    peerAddress: `10.0.0.${id}:7410`,
    isLearner: false,
    lag: 0,
    problem: id === 1 && leader !== 'n1' ? 'nothing listens there' : null,
    said: {
      role: `n${id}` === leader ? 'leader' : 'follower',
      version: '0.1.0',
      term,
      sizeBytes: 48_500_000,
      quotaBytes: 2 * 1024 ** 3,
      damaged: false,
      leaderChanges: term - 1,
      pagesUrl: null,
    },
  }));
  const leaderId = Number(leader.slice(1));
  return { answeredBy: 3, readOnly: null, copy: null, alarms: [], leaderId, term, members };
}

mkdirSync(FOLDER, { recursive: true });
const server = await startLabServer(0);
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
  await server[Symbol.asyncDispose]();
}

/** @param {Picture} picture */
async function take({ address, mutant, cluster, ready }) {
  const page = await browser.newPage({
    viewport: { width: 1200, height: 800 },
    colorScheme: 'light',
    reducedMotion: 'reduce',
  });
  // Only against pages that hang: how long one takes depends on what else the machine does.
  page.setDefaultTimeout(300_000);
  if (mutant !== undefined) {
    const body = await bundleWorker(mutants.find(({ name }) => name === mutant));
    await page.route('**/worker.js', (route) => route.fulfill({ body, contentType: 'text/javascript' }));
  }
  if (cluster !== undefined) {
    // Times are shown.
    await page.clock.setFixedTime(new Date(2026, 0, 5, 9, 30));
    const answers = [...cluster];
    await page.route('**/cluster', (route) =>
      route.fulfill({ json: answers.length > 1 ? answers.shift() : answers[0] }),
    );
  }
  await page.goto(`${server.url}${address}`);
  await ready(page);
  const image = await page.screenshot({ animations: 'disabled' });
  await page.close();
  return image;
}
