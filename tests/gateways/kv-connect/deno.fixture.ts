import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { program } from '../../servers/own-server.fixture.ts';

export const deno = program('deno');
if (deno === undefined) console.log('skipped: Deno is not installed (conda-forge: deno)');

/** Runs a script in which `kv` is the database at `url`, and returns what it prints. */
export async function runDeno(url: string, script: string, env: Record<string, string> = {}): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-deno-'));
  try {
    const file = join(directory, 'main.js');
    await writeFile(file, `const kv = await Deno.openKv(${JSON.stringify(url)});\n${script}\nkv.close();`);
    const own = { DENO_DIR: directory, DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1', DENO_KV_ACCESS_TOKEN: 'any' };
    const flags = ['run', '--unstable-kv', '--no-config', '--allow-net=127.0.0.1', '--allow-env', file];
    return (await promisify(execFile)(deno!, flags, { env: { ...own, ...env }, cwd: directory })).stdout.trim();
  } finally {
    await rm(directory, { recursive: true });
  }
}
