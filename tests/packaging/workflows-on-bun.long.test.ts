/** Bun has no promise hooks, so a listener keeps the rejections of workflow code from ending the process. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { beforeAll, expect, test } from 'vitest';
import { temporaryProjects } from './project.fixture.ts';

const GENERATED = fileURLToPath(new URL('../../packages/engines/src/features/workflow/generated', import.meta.url));
const project = temporaryProjects()('workflows-on-bun');

beforeAll(() => project.npmInstall('bun@1'), 300_000);

async function run(runtime: 'node' | 'bun', contents: string): Promise<{ status: number | null; output: string }> {
  const outfile = project.path('main.mjs');
  await build({ stdin: { contents, resolveDir: GENERATED }, outfile, bundle: true, format: 'esm', platform: 'node' });
  const command = runtime === 'node' ? process.execPath : project.path('node_modules/.bin/bun');
  const { status, stdout, stderr } = spawnSync(command, [outfile], { encoding: 'utf8', maxBuffer: 2 ** 28 });
  return { status, output: stdout + stderr };
}

/** A run whose helpers reject unobserved: with an error of their own, with that of a step, and at the run's end. */
const leaving = (duringTurn: string): string => `
import { memory } from '../../../backends/memory/memory.ts';
const outside = Promise.withResolvers();
outside.promise.then(() => { throw new Error('of the application'); });
const shared = memory({ onWarning() {} });
const polls = shared.workflow('polls', async (wf) => {
  void (async () => { await wf.sleep('own', 1); throw new Error('own'); })();
  void (async () => await wf.step('step', () => Promise.reject(new Error('step')), { attemptsMax: 1 }))();
  void (async () => await wf.receive('vote'))();
  await wf.sleep('close', 200);
  ${duringTurn};
  return 'closed';
});
polls.work();
await polls.start('1');
console.log(await polls.result('1'));
await shared.close();
`;

test('on Bun, the rejections that a workflow leaves unhandled end no process, and those of the application do', async () => {
  expect(await run('bun', leaving(''))).toEqual({ status: 0, output: 'closed\n' });
  const output = expect.stringContaining('error: of the application');
  expect(await run('bun', leaving('outside.resolve()'))).toEqual({ status: 1, output });
}, 60_000);

test('Bun replays 200 generated programs with the same trace, from journals that Node.js wrote', async () => {
  const journals = JSON.stringify(project.path('journals'));
  const replay = `
    import { readFileSync, writeFileSync } from 'node:fs';
    import { recordAll, replayAll } from './replayer.fixture.ts';
    if (!('Bun' in globalThis)) writeFileSync(${journals}, JSON.stringify(await recordAll(200)));
    const replayed = await replayAll(JSON.parse(readFileSync(${journals}, 'utf8')));
    process.stdout.write(JSON.stringify(replayed), () => process.exit(0));
  `;
  const onNode = await run('node', replay);
  expect(JSON.parse(onNode.output).flatMap(({ trace }: { trace: string[] }) => trace).length).toBeGreaterThan(1000);
  expect(await run('bun', replay)).toEqual(onNode);
}, 600_000);
