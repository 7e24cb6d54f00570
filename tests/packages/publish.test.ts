import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { beforeAll, describe, expect, test } from 'vitest';
import { subpaths } from '../../tools/build/entries.js';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const project = temporaryProjects()('lint');

describe('the tarball', () => {
  let file: string;
  beforeAll(async () => {
    file = await tarball(project);
  }, 600_000);

  test('passes publint', async () => {
    const pack = { tarball: new Uint8Array(readFileSync(file)).buffer };
    const { messages, pkg } = await publint({ pack, level: 'warning' });
    expect(messages.map((message) => formatMessage(message, pkg))).toEqual([]);
  });

  test('passes @arethetypeswrong/cli for every entry point and resolution mode', async () => {
    const args = [file, '--format', 'ascii', '--entrypoints', '.', ...Object.keys(subpaths())];
    expect(await project.run(join(REPOSITORY, 'node_modules/.bin/attw'), args)).toContain('No problems found');
  });
});

describe('a workspace package', () => {
  test.each(readdirSync(join(REPOSITORY, 'packages')))('passes publint: %s', async (name) => {
    const pkgDir = join(REPOSITORY, 'packages', name);
    const { messages, pkg } = await publint({ pkgDir, pack: false, level: 'warning' });
    expect(messages.map((message) => formatMessage(message, pkg))).toEqual([]);
  });

  /** Returns the file that TypeScript finds with `moduleResolution: node10`, which ignores `exports`. */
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
    ['patterns', 'consensus/raft', './dist/consensus/raft/index.d.ts'],
    ['env', '', './dist/index.d.ts'],
    ['env', 'node', './dist/node/index.d.ts'],
    ['in-process', '', './dist/index.d.ts'],
    ['in-process', 'resilience', './dist/resilience/index.d.ts'],
    ['cluster', 'client/requests', './dist/client/requests/index.d.ts'],
    ['gateways', 'http', './dist/http/index.d.ts'],
    ['quorate', '', './dist/index.d.ts'],
    ['quorate', 'sim', './dist/by-name/sim.d.ts'],
  ])('has types for node10 resolution: %s/%s', (name, subpath, path) => {
    expect(typesOf(join(REPOSITORY, 'packages', name), subpath)).toBe(path);
  });
});
