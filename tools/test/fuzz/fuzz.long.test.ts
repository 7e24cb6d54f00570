import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { fuzz } from './fuzz.js';

/** CPU time per decoder. Use `npm run fuzz` for longer runs. */
const MS = Number(process.env['QUORATE_FUZZ_MS'] ?? 200);

const run = (script: string, ...typed: string[]): string =>
  execFileSync(process.execPath, [fileURLToPath(new URL(script, import.meta.url)), ...typed], { encoding: 'utf8' });

const names = run('./main.js', '--list').trim().split('\n');

test.each(names)('%s: every input is decoded or rejected with an expected error', async (name) => {
  const { values, failure } = await fuzz(name, { ms: MS });
  expect(failure, `to reproduce: npm run fuzz -- --input ${failure?.nth} '${name}'`).toBeUndefined();
  expect(values).toBeGreaterThan(0);
});

test('every decoder in the packages has a fuzz target', () => {
  expect(JSON.parse(run('./uncovered-decoders.js'))).toEqual([]);
});
