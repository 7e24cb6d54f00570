/**
 * Checks the dashboard for memory leaks. Needs a build and Chromium.
 *
 * `node tools/lab/heap.js 10` keeps the dashboard open for ten minutes under a few hundred writes per second, and
 * prints each view's heap size after garbage collection. The sizes must not grow.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const COMMAND = fileURLToPath(new URL('../../packages/quorate/bin/quorate.js', import.meta.url));
const BASE_PORT = 17_400;
const WRITES_EVERY_MS = 10;
const MINUTE_MS = 60_000;
const KEYS = 5000;

const minutes = Number(process.argv[2] ?? 10);
const views = process.argv[3]?.split(',') ?? ['members', 'watch'];
const directory = mkdtempSync(join(tmpdir(), 'quorate-heap-'));
const cluster = spawn(
  process.execPath,
  [COMMAND, 'dev', '--data', join(directory, 'cluster'), '--base-port', String(BASE_PORT)],
  { stdio: ['ignore', 'pipe', 'inherit'] },
);
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
let written = 0;
/** @type {import('node:net').Socket | undefined} */
let redis;
try {
  for await (const line of createInterface(cluster.stdout)) if (line.includes('redis-cli')) break;
  cluster.stdout.resume();
  const pages = await Promise.all(views.map(open));
  const writing = setInterval(write, WRITES_EVERY_MS);
  for (let minute = 0; minute <= minutes; minute++) {
    if (minute > 0) await new Promise((resolve) => setTimeout(resolve, MINUTE_MS));
    const kept = await Promise.all(pages.map(measure));
    console.log([`minute ${minute}`, `${written} writes`, ...kept].join('; '));
  }
  clearInterval(writing);
} finally {
  await browser.close();
  if (cluster.exitCode === null) {
    cluster.kill('SIGINT');
    await once(cluster, 'exit');
  }
  rmSync(directory, { recursive: true, force: true });
}

/** @param {string} view */
async function open(view) {
  const page = await browser.newPage();
  page.setDefaultTimeout(100_000);
  await page.goto(`http://127.0.0.1:${BASE_PORT + 11}/lab/live.html#${view}`);
  await page.locator('main.live').waitFor();
  const session = await page.context().newCDPSession(page);
  return { view, session };
}

/** @param {Awaited<ReturnType<typeof open>>} page */
async function measure({ view, session }) {
  for (let i = 0; i < 3; i++) await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  const { nodes, jsEventListeners } = await session.send('Memory.getDOMCounters');
  return `${view} ${Math.round(usedSize / 1000)} kB, ${nodes} nodes, ${jsEventListeners} listeners`;
}

/** Writes one key through Raft, and two to the leaderless store. */
function write() {
  const key = `app/${written % KEYS}`;
  const body = JSON.stringify({ key: btoa(key), value: btoa(`value ${written}`) });
  fetch(`http://127.0.0.1:${BASE_PORT + 22}/v3/kv/put`, { method: 'POST', body })
    .then((response) => response.arrayBuffer())
    .then(
      () => (written += 1),
      () => {},
    );
  redis ??= connect(BASE_PORT + 13, '127.0.0.1').on('data', (answers) => {
    written += answers.toString().split('+OK').length - 1;
  });
  redis.write(`SET ${key} ${written}\r\nSET cart:${written % 100} ${written}\r\n`);
}
