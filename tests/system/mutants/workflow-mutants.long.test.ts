/** Each bug in workflows must make one of a few hundred generated programs disagree with the model. */
import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import { beforeAll, expect, test } from 'vitest';
import { changeOf, runChanged } from './mutant-runner.ts';

const ENGINES = fileURLToPath(new URL('../../../packages/engines', import.meta.url));
const SEEDS = 300;
const PROGRAM = `
const { findDisagreement, seedsFrom } = await import(input.fixtures);
console.log(JSON.stringify((await findDisagreement(seedsFrom(input.first, input.count), [input.way])) ?? null));
`;

const MUTANTS = [
  {
    name: 'a receive that has lost a race takes a signal',
    file: 'engines/dist/features/workflow/execution/promise-link.js',
    find: 'link.#origin?.setAwaited?.(!wasAwaited);',
    replace: '',
    way: 'uninterrupted',
  },
  {
    name: 'a cancellation does not stay in force',
    file: 'patterns/dist/workflow/replay.js',
    find: '(isOver || isCancelled === true)',
    replace: 'isCancelled === true',
    way: 'uninterrupted',
  },
  {
    name: 'a timer overtakes an earlier signal while no worker is free',
    file: 'patterns/dist/workflow/agenda.js',
    find: 'isDue && (event === undefined || timer.atMs < event.atMs)',
    replace: 'isDue',
    way: 'interrupted',
  },
  {
    name: 'the store accepts a gap in a journal',
    file: 'engines/dist/backends/queue-model/journals.js',
    find: 'job.cancelling || position > length',
    replace: 'job.cancelling',
    way: 'failover',
  },
];

/** Fixtures are not built, so they are bundled. Everything else comes from the build, where a mutant can change it. */
const fromBuild: Plugin = {
  name: 'from-build',
  setup(bundler) {
    bundler.onResolve({ filter: /^@quorate\// }, ({ path }) => ({
      path: pathToFileURL(createRequire(import.meta.url).resolve(path)).href,
      external: true,
    }));
    bundler.onResolve({ filter: /^\./ }, ({ path, importer }) => {
      if (path.endsWith('.fixture.ts')) return undefined;
      const built = pathToFileURL(resolve(dirname(importer), path)).href.replace('/engines/src/', '/engines/dist/');
      return { path: built.replace(/\.ts$/, '.js'), external: true };
    });
  },
};

/** The URL of the bundle. */
let fixtures: string;

beforeAll(async () => {
  const { outputFiles } = await build({
    entryPoints: [resolve(ENGINES, 'src/features/workflow/generated/check.fixture.ts')],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    plugins: [fromBuild],
  });
  fixtures = `data:text/javascript,${encodeURIComponent(outputFiles[0]!.text)}`;
});

test.each(MUTANTS)('generated workflows detect that $name', async (mutant) => {
  const { way } = mutant;
  const finding = await runChanged(changeOf(mutant), PROGRAM, { fixtures, way, first: 1, count: SEEDS });
  expect(finding).toMatchObject({ way, seed: expect.any(Number) });
  const { seed } = finding as { seed: number };
  expect(await runChanged(undefined, PROGRAM, { fixtures, way, first: seed, count: 1 }), 'without the bug').toBeNull();
});
