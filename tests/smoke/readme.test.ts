import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { examplesIn } from '../../tools/docs/readme-examples.js';

test('the first example in the README needs no server, prints what it claims and exits', () => {
  const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
  const [example] = examplesIn('README.md', readme);
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module'], {
    input: example!.code,
    cwd: import.meta.dirname,
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).toBe('receipt sent to ann@example.com\n');
});
