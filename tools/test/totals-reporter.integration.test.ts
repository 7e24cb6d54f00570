import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';

const cases = fileURLToPath(new URL('./testdata/totals', import.meta.url));
const vitest = fileURLToPath(new URL('../../node_modules/vitest/vitest.mjs', import.meta.url));

/** Runs the named case files with the reporter; `--` matches none. */
function run(...names: string[]) {
  const files = names.map((name) => `${name}.case.ts`);
  const env = { ...process.env, NO_COLOR: '1' };
  return spawnSync(process.execPath, [vitest, 'run', '--root', cases, ...files], { encoding: 'utf8', env });
}

describe('the last line shows the totals, and the exit status matches them,', () => {
  test.each([
    ['when all pass', ['passing'], '2 passed, 0 failed, 1 skipped', 0],
    ['when a test fails', ['passing', 'failing'], '3 passed, 1 failed, 1 skipped', 1],
    ['when a file cannot be loaded', ['passing', 'unloadable'], '2 passed, 1 failed, 1 skipped', 1],
    ['when the setup of a suite fails', ['unprepared'], '1 passed, 1 failed, 2 skipped', 1],
    ['when an error is uncaught', ['uncaught'], '1 passed, 1 failed', 1],
    ['when all tests are skipped', ['skipping'], '0 passed, 0 failed, 1 skipped', 1],
    ['when a file has no tests', ['passing', 'empty'], '2 passed, 1 failed, 1 skipped', 1],
    ['when there are no files', ['nowhere'], '0 passed, 0 failed', 1],
  ])('%s', (_name, names, totals, status) => {
    const result = run(...names);
    expect([result.status, ...result.stdout.split('\n').slice(-2)]).toEqual([status, totals, '']);
  });
});

test('an error is shown before the results of its file', () => {
  expect(run('failing').stdout).toMatch(/^failed: two\nAssertionError: expected 2 to be 3.*\(2 tests \| 1 failed\)/ms);
});
