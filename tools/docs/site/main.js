/** `npm run docs` builds the documentation site and serves it on loopback. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import sirv from 'sirv';
import { build } from 'vitepress';
import { openRepo } from '../../check/repo.js';
import { siteFiles } from './pages.js';

const USAGE = `Usage: npm run docs -- [options]

  --port PORT   serve on this port of 127.0.0.1 (default: 5173; 0 picks a free one)
  --build       write the static site to tools/docs/site/dist/html, and exit
  --base PATH   with --build, the path under which the site will be served (default: /)
`;
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const SITE = fileURLToPath(new URL('.', import.meta.url));
const PAGES = join(SITE, 'dist/pages');
const HTML = join(SITE, 'dist/html');

const { values } = parseArgs({
  options: {
    port: { type: 'string', default: '5173' },
    build: { type: 'boolean' },
    base: { type: 'string' },
    help: { type: 'boolean' },
  },
});
const port = Number(values.port);
if (values.help) {
  process.stdout.write(USAGE);
} else if (!/^\d+$/.test(values.port) || port > 65_535) {
  process.stderr.write(`--port must be a number from 0 to 65535, not "${values.port}".\n`);
  process.exitCode = 2;
} else {
  await stagePages();
  await build(SITE, values.build && values.base !== undefined ? { base: values.base } : {});
  if (values.build) process.stdout.write(`The site is in ${HTML}\n`);
  else serve();
}

async function stagePages() {
  rmSync(PAGES, { recursive: true, force: true });
  for (const [path, content] of await siteFiles(openRepo(ROOT))) {
    mkdirSync(dirname(join(PAGES, path)), { recursive: true });
    writeFileSync(join(PAGES, path), content);
  }
}

/** VitePress's own preview server cannot be restricted to loopback. */
function serve() {
  const server = createServer(sirv(HTML, { etag: true }));
  server.on('error', (error) => {
    process.stderr.write(`Cannot serve on port ${port}: ${error.message}. Choose another with --port.\n`);
    process.exitCode = 1;
  });
  server.listen(port, '127.0.0.1', () => {
    const address = /** @type {import('node:net').AddressInfo} */ (server.address());
    process.stdout.write(`The manual is at http://127.0.0.1:${address.port}/ (Ctrl-C stops the server)\n`);
  });
}
