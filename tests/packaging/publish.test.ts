import { readFileSync } from 'node:fs';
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
