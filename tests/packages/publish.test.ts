import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { expect, test } from 'vitest';

const packages = fileURLToPath(new URL('../../packages/', import.meta.url));

// What the root exports is what packages/quorate does: see tools/check/rules/packages.js.
test.each(readdirSync(packages))('publint finds nothing wrong with packages/%s', async (name) => {
  const { messages, pkg } = await publint({ pkgDir: packages + name, pack: false, level: 'warning' });
  expect(messages.map((message) => formatMessage(message, pkg))).toEqual([]);
});

/** What TypeScript looks for with `moduleResolution: node10`, which knows no `exports`. */
function typesOf(folder: string, subpath: string): string | undefined {
  const { types, typesVersions } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    types?: string;
    typesVersions: { '*': { '*': string[] } };
  };
  const wanted = subpath === '' ? types?.replace('./', '') : subpath;
  return typesVersions['*']['*']
    .map((path) => path.replace('*', wanted!))
    .find((path) => existsSync(join(folder, path)));
}

test.each([
  ['packages/patterns', 'consensus/raft', './dist/consensus/raft/index.d.ts'],
  ['packages/env', '', './dist/index.d.ts'],
  ['packages/env', 'node', './dist/node/index.d.ts'],
  ['packages/ready', '', './dist/index.d.ts'],
  ['packages/ready', 'calls', './dist/calls/index.d.ts'],
  ['packages/cluster', 'client/requests', './dist/client/requests/index.d.ts'],
  ['packages/gateways', 'http', './dist/http/index.d.ts'],
  ['packages/quorate', '', './dist/index.d.ts'],
  ['packages/quorate', 'ready', './dist/by-name/ready.d.ts'],
  ['.', '', './packages/quorate/dist/index.d.ts'],
  ['.', 'patterns/time', './packages/quorate/dist/by-name/patterns/time.d.ts'],
])('TypeScript finds the types of %s/%s without its exports', (folder, subpath, path) => {
  expect(typesOf(join(packages, '..', folder), subpath)).toBe(path);
});
