/**
 * Measures the lab: each page's download size, the time to first render, the frame rate, and the time to browse 100,000
 * keys. Needs a build, Chromium and an idle machine.
 *
 * `node tools/lab/speed.js size,keys 27400` runs only the named measurements, using ports from 27400 upwards.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { chromium } from 'playwright-core';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const COMMAND = fileURLToPath(new URL('../../packages/quorate/bin/quorate.js', import.meta.url));
const SITE = new URL('../../dist/lab/', import.meta.url);
const BASE_PORT = Number(process.argv[3] ?? 17_400);
const KEYS = 100_000;
const MESSAGES = 200;
const DIGEST = '[data-digest]:not([data-digest="…"])';

const wanted = process.argv[2]?.split(',');
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
try {
  for (const [name, measure] of Object.entries({ size, first, frames, keys })) {
    if (wanted?.includes(name) ?? true) console.log(`${name}: ${await measure()}; load ${loadavg()[0]?.toFixed(1)}`);
  }
} finally {
  await browser.close();
}

/**
 * Starts `quorate`, calls `use` with the first output line that contains `ready`, and then stops the command.
 *
 * @param {string[]} words
 * @param {string} ready
 * @param {(line: string) => Promise<string>} use
 */
async function during(words, ready, use) {
  const command = spawn(process.execPath, [COMMAND, ...words], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(command, 'exit');
  try {
    for await (const line of createInterface(command.stdout)) if (line.includes(ready)) return await use(line);
    throw new Error(`quorate ${words[0]} exited before it was ready`);
  } finally {
    command.kill('SIGINT');
    await ended;
  }
}

/** @param {(url: string) => Promise<string>} use */
function inLab(use) {
  return during(['lab', '--port', String(BASE_PORT)], 'http', use);
}

async function newPage() {
  const page = await browser.newPage({ viewport: { width: 1200, height: 800 } });
  page.setDefaultTimeout(100_000);
  return page;
}

/** @param {Iterable<string>} files */
function gzipped(files) {
  const bytes = [...files].reduce((sum, file) => sum + gzipSync(readFileSync(new URL(file, SITE))).length, 0);
  return `${Math.round(bytes / 1000)} kB`;
}

function size() {
  const pages = {
    'index.html#at=100': DIGEST,
    'data.html': '.node-button',
    'learn.html#2': '.node-button:not([aria-label$="computing"])',
    'histories.html': 'main',
    'live.html': '.problem',
  };
  return inLab(async (url) => {
    const sizes = [];
    for (const [address, shown] of Object.entries(pages)) {
      const page = await newPage();
      const loaded = new Set();
      page.on('response', (response) => response.ok() && loaded.add(new URL(response.url()).pathname.slice(1)));
      await page.goto(`${url}${address}`);
      await page.locator(shown).first().waitFor();
      await page.close();
      sizes.push(`${address} ${gzipped(loaded)}`);
    }
    return `gzip, ${sizes.join(', ')}; all files of the site ${gzipped(readdirSync(SITE))}`;
  });
}

async function first() {
  const page = await newPage();
  const begunMs = performance.now();
  const since = () => Math.round(performance.now() - begunMs);
  return inLab(async (url) => {
    const linkMs = since();
    await page.goto(url, { waitUntil: 'commit' });
    await page.waitForFunction(() => document.querySelector('.node-button') !== null);
    const ringMs = since();
    await page.waitForFunction(() => document.querySelector('.node-button[aria-label*=": leader"]') !== null);
    const leaderMs = since();
    await page.close();
    return `URL printed after ${linkMs} ms, nodes drawn after ${ringMs} ms, leader shown after ${leaderMs} ms`;
  });
}

/** Measures the frame rate. No real run has enough messages in flight, so extra dots are drawn in each frame. */
function frames() {
  return inLab(async (url) => {
    const page = await newPage();
    await page.goto(`${url}#seed=1&nodes=5&at=2000`);
    await page.locator(DIGEST).waitFor();
    await page.getByRole('button', { name: 'Play' }).click();
    const perSecond = await page.evaluate(async (messages) => {
      const context = /** @type {HTMLCanvasElement} */ (document.querySelector('canvas.messages')).getContext('2d');
      const begunMs = performance.now();
      let count = 0;
      for (; performance.now() - begunMs < 5000; count++) {
        await new Promise(requestAnimationFrame);
        for (let i = 0; i < messages; i++) {
          context?.beginPath();
          context?.arc((i * 37 + count) % 500, (i * 53) % 400, 8, 0, 2 * Math.PI);
          context?.fill();
        }
      }
      return (1000 * count) / (performance.now() - begunMs);
    }, MESSAGES);
    await page.close();
    return `${perSecond.toFixed(1)} per second, with 5 nodes and ${MESSAGES} extra messages`;
  });
}

async function keys() {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-speed-'));
  const node = `http://127.0.0.1:${BASE_PORT + 11}`;
  const etcd = `http://127.0.0.1:${BASE_PORT + 12}`;
  const words = ['dev', '--nodes', '1', '--data', join(directory, 'cluster'), '--base-port', String(BASE_PORT)];
  return during(words, 'redis-cli', async () => {
    for (let from = 0; from < KEYS; from += 125) {
      const success = Array.from({ length: 125 }, (_, i) => ({ request_put: { key: btoa(`app/${from + i}`) } }));
      await (await fetch(`${etcd}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }) })).arrayBuffer();
    }
    const page = await newPage();
    await page.goto(`${node}/lab/live.html`);
    await page.locator('main').waitFor();
    const times = [];
    for (const [hash, text] of [
      ['keys', '100,000 keys'],
      ['keys&under=app/', 'Next page'],
      ['keys&under=app/&from=app/99950', '99999'],
    ]) {
      const tookMs = await page.evaluate(
        async ([place = '', expected = '']) => {
          const begunMs = performance.now();
          location.hash = place;
          while (!document.body.textContent.includes(expected)) await new Promise(requestAnimationFrame);
          return performance.now() - begunMs;
        },
        [hash, text],
      );
      times.push(`#${hash} ${Math.round(tookMs)} ms`);
    }
    await page.close();
    return times.join(', ');
  }).finally(() => rmSync(directory, { recursive: true, force: true }));
}
