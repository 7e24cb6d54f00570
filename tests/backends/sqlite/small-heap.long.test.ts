import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../../../tools/build/entries.js';
import { newPath } from './database.fixture.ts';

const PROGRAM = readFileSync(new URL('small-heap.mjs', import.meta.url), 'utf8');

test('caches, actors and pending calls stay within a heap of 64 MiB', async () => {
  // At the root, `quorate` is the package's bundle. Loading the sources instead would take 15 MiB more of the heap.
  const args = ['--max-old-space-size=64', '--input-type=module', '--eval', PROGRAM, newPath()];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  const burst = ['accepted', 'overloaded'];
  expect(JSON.parse(stdout)).toEqual({
    add: burst,
    append: burst,
    start: burst,
    signal: burst,
    request: burst,
    keyedRequest: burst,
    call: burst,
    repeated: 'too-large',
  });
});
