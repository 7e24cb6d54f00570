/** Builds the documentation site as `npm run docs` does, and uses it in a real browser. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { program } from '../servers/own-server.fixture.ts';

const SITE = fileURLToPath(new URL('../../tools/docs/site', import.meta.url));
const HTML = join(SITE, 'dist/html');
const executablePath = program('chromium');
if (executablePath === undefined) console.warn('skipped: chromium is not installed');

describe.skipIf(executablePath === undefined)('the documentation site', () => {
  let server: ChildProcess;
  let browser: Browser;
  let url: string | undefined;

  beforeAll(async () => {
    server = spawn(process.execPath, [join(SITE, 'main.js'), '--port', '0'], { stdio: ['ignore', 'pipe', 'inherit'] });
    for await (const line of createInterface(server.stdout!)) {
      url = /http:\/\/127\.0\.0\.1:\d+\//.exec(line)?.[0];
      if (url !== undefined) break;
    }
    if (url === undefined) throw new Error('The site failed to build. Its errors are above.');
    browser = await chromium.launch({ executablePath: executablePath!, args: ['--no-sandbox'] });
  }, 600_000);
  afterAll(async () => {
    server.kill();
    await browser?.close();
  });

  async function open(path: string): Promise<Page> {
    const page = await browser.newPage();
    page.setDefaultTimeout(100_000);
    await page.goto(`${url}${path}`, { waitUntil: 'networkidle' });
    return page;
  }

  test.each([
    ['leader election', 'features/locks'],
    ['graceful shutdown', 'production/database-operations'],
    ['service discovery', 'services/discovery'],
  ])('a search for "%s" finds its page first', async (words, path) => {
    const page = await open('');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill(words);
    await page.locator('.VPLocalSearchBox a.result').first().click();
    await page.waitForURL((address) => address.pathname !== '/');
    expect(new URL(page.url()).pathname).toBe(`/${path}.html`);
    await page.getByRole('heading', { name: words }).first().waitFor();
  });

  test('has both books in its navigation', async () => {
    const page = await open('start/quick-start.html');
    const sidebar = page.locator('.VPSidebar');
    await sidebar.getByRole('link', { name: 'Job queues' }).waitFor();
    await page.locator('.VPNavBar').getByRole('link', { name: 'Servers and building blocks' }).click();
    await page.waitForURL('**/cluster/running-nodes.html');
    await sidebar.getByRole('link', { name: 'etcd compatibility' }).waitFor();
  });

  test('has the generated API and CLI references', async () => {
    // The network can be idle while the browser is still parsing these long pages.
    const textOf = (page: Page) => expect.poll(() => page.locator('main').textContent(), { timeout: 100_000 });
    await textOf(await open('api/engines.html')).toMatch(/ttlMs\?: number\s*Lease duration/);
    await textOf(await open('reference/cli.html')).toContain('quorate snapshot save');
  });

  test('has no broken link, anchor or image', () => {
    const files = new Set(readdirSync(HTML, { recursive: true, encoding: 'utf8' }).map((path) => `/${path}`));
    const pages = new Map(
      [...files].filter((path) => path.endsWith('.html')).map((path) => [path, readFileSync(join(HTML, path), 'utf8')]),
    );
    const broken = [...pages].flatMap(([page, html]) =>
      [...html.matchAll(/<(?:a|img) [^>]*?(?:href|src)="([^":]+)"/g)].flatMap(([, link]) => {
        const { pathname, hash } = new URL(link!, `http://site${page}`);
        const target = decodeURIComponent(pathname).replace(/\/$/, '/index.html');
        const hasAnchor = hash === '' || pages.get(target)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
        return files.has(target) && hasAnchor ? [] : [`${page}: ${link}`];
      }),
    );
    expect(pages.size).toBeGreaterThan(150);
    expect(broken).toEqual([]);
  });
});
