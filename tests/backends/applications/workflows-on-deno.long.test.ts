/** A workflow function has the same journal on every runtime. */
import { execFile } from 'node:child_process';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { deno } from '../../gateways/kv-connect/deno.fixture.ts';

const GENERATED = fileURLToPath(new URL('../../../packages/engines/src/features/workflow/generated', import.meta.url));
const PROGRAM = `
import { readFileSync, writeFileSync } from 'node:fs';
import { recordAll, replayAll } from './replayer.fixture.ts';
const runtime = 'Deno' in globalThis ? 'deno' : 'node';
if (runtime === 'node') writeFileSync('journals', JSON.stringify(await recordAll(200)));
writeFileSync(runtime, JSON.stringify(await replayAll(JSON.parse(readFileSync('journals', 'utf8')))));
process.exit(0);
`;

test.skipIf(deno === undefined)(
  'Deno replays 200 generated programs with the same trace, from journals that Node.js wrote',
  async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'quorate-deno-'));
    const cwd = directory.path;
    await build({
      stdin: { contents: PROGRAM, resolveDir: GENERATED },
      outfile: join(cwd, 'main.mjs'),
      bundle: true,
      format: 'esm',
      platform: 'node',
    });
    const env = { ...process.env, DENO_DIR: cwd, DENO_NO_UPDATE_CHECK: '1' };
    await promisify(execFile)(process.execPath, ['main.mjs'], { cwd });
    await promisify(execFile)(deno!, ['run', '--no-config', '-RWES', 'main.mjs'], { cwd, env });
    const read = async (name: string): Promise<{ mismatch: string | null; trace: string[] }[]> =>
      JSON.parse(await readFile(join(cwd, name), 'utf8'));
    const replayed = await read('deno');
    expect(replayed.filter(({ mismatch }) => mismatch !== null)).toEqual([]);
    expect(replayed.flatMap(({ trace }) => trace).length).toBeGreaterThan(1000);
    expect(replayed).toEqual(await read('node'));
  },
  300_000,
);
