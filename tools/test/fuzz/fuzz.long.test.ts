import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { fuzz } from './fuzz.js';

/** For longer: `npm run fuzz`. */
const MS = Number(process.env['QUORATE_FUZZ_MS'] ?? 200);

const run = (script: string, ...typed: string[]): string =>
  execFileSync(process.execPath, [fileURLToPath(new URL(script, import.meta.url)), ...typed], { encoding: 'utf8' });

const names = run('./main.js', '--list').trim().split('\n');

test.each(names)('whatever they are given, %s are understood or refused', async (name) => {
  const { values, failure } = await fuzz(name, { ms: MS });
  expect(failure, `again: npm run fuzz -- --input ${failure?.nth} '${name}'`).toBeUndefined();
  expect(values).toBeGreaterThan(0);
});

test('every decoder of the packages is in the list', () => {
  expect(JSON.parse(run('./unheard.js'))).toEqual([]);
});
