import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { newPath } from './database.fixture.ts';

const PROGRAM = fileURLToPath(new URL('small-heap.mjs', import.meta.url));

test('caches, actors and pending calls stay within a heap of 64 MiB', { timeout: 120_000 }, async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--max-old-space-size=64', PROGRAM, newPath()]);
  const burst = ['accepted', 'overloaded'];
  expect(JSON.parse(stdout)).toEqual({
    add: burst,
    append: burst,
    start: burst,
    signal: burst,
    call: burst,
    repeated: 'too-large',
  });
});
