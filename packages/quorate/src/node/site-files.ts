/** Loads the static files of the lab, which `quorate lab` and every node's HTTP port serve. */
import { readdir, readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import type { SiteFile } from '@quorate/dashboard/cluster-api';
import { IS_CLONE, SITE, SITE_POLICY } from '@quorate/lab';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
};

let site: Promise<ReadonlyMap<string, SiteFile>> | undefined;

/** Reads all the files once and caches them, as they are small. Rejects if they have not been built. */
export function siteFiles(): Promise<ReadonlyMap<string, SiteFile>> {
  site ??= readSite().catch((error: unknown) => {
    site = undefined;
    throw error;
  });
  return site;
}

async function readSite(): Promise<ReadonlyMap<string, SiteFile>> {
  try {
    const names = await readdir(SITE);
    return new Map(await Promise.all(names.map(async (name) => [name, await readOne(name)] as const)));
  } catch (cause) {
    const error = new Error('the lab has not been built: run npm run build:pages', { cause });
    throw IS_CLONE ? Object.assign(error, { code: 'not-built' }) : error;
  }
}

async function readOne(name: string): Promise<SiteFile> {
  return {
    body: await readFile(new URL(name, SITE)),
    headers: {
      'content-type': TYPES[extname(name)] ?? 'application/octet-stream',
      'content-security-policy': SITE_POLICY,
      'x-content-type-options': 'nosniff',
      // Prevent clickjacking: another site could embed this page and trick the user into pressing its buttons.
      'x-frame-options': 'DENY',
      'cache-control': 'no-cache',
      'referrer-policy': 'no-referrer',
    },
  };
}
