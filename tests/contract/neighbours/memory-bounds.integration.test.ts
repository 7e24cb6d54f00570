/** Memory bounds follow the heap: with default options, a process with a small one survives. */
import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const PROGRAM = join(import.meta.dirname, 'small-heap.fixture.ts');

test.each<[string, unknown]>([
  ['a large response', { first: ['32 MiB'], repeat: '500' }],
  ['many responses together', { first: ['2 MiB'], repeat: '2 MiB' }],
  ["a trigger's backlog", 'added'],
  ['a large result of once()', 'too-large'],
  ['a large cached value', 'too-large'],
])('%s does not exhaust a heap of 128 MiB', async (scenario, expected) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'quorate-heap-'));
  const flags = ['--max-old-space-size=128', PROGRAM, scenario, join(directory.path, 'app.db')];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  expect(JSON.parse(stdout)).toEqual(expected);
});
