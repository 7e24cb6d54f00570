import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { subpaths } from '../../tools/build/entries.js';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const createProject = temporaryProjects();

test('the declarations work with the oldest TypeScript that the manual names', async () => {
  const manual = readFileSync(join(REPOSITORY, 'docs/integrations/runtimes.md'), 'utf8');
  const project = createProject('app');
  await project.npmInstall(await tarball(project), `typescript@${/TypeScript (\d+\.\d+)/.exec(manual)![1]}`);
  project.linkPeers();
  const entryPoints = ['quorate', ...Object.keys(subpaths()).map((name) => `quorate/${name}`)];
  project.write('oldest.mts', entryPoints.map((name) => `export type {} from '${name}';`).join('\n'));
  const flags = ['--noEmit', '--strict', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
  const output = await project.run(project.path('node_modules/.bin/tsc'), [...flags, 'oldest.mts']).catch(String);
  // The declarations of peer dependencies have requirements of their own.
  expect(output.split('\n').filter((line) => /^(node_modules\/quorate|oldest|error)/.test(line))).toEqual([]);
});
