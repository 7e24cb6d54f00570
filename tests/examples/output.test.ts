import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';

const examples = fileURLToPath(new URL('../../examples/', import.meta.url));
/**
 * The example programs. `embedded` prints in no fixed order, and `cells-postgres` is a server, so they have separate
 * tests. The other files of `web-process` belong to its `main.mjs`.
 */
const programs = readdirSync(examples, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.mjs') && !/^(?:embedded|cells-postgres|web-process.(?!main))/.test(path))
  .sort();

/** Builds a pattern from the expected output in a program's header comment, where `…` matches any text on a line. */
function printed(source: string): RegExp {
  const lines = /^\/\/ `node \S+` prints:\n\/\/\n((?:\/\/.*\n)+)/m.exec(source)?.[1]?.trimEnd().split('\n') ?? [];
  const text = lines.map((line) => line.replace(/^\/\/ {0,3}/, '')).join('\n');
  return new RegExp(`^${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll('…', '.*')}\n$`);
}

describe('each example prints the output given in its header comment', () => {
  test.each(programs)('%s', async (path) => {
    const { stdout } = await promisify(execFile)(process.execPath, [examples + path]);
    expect(stdout.replace(/ +$/gm, '')).toMatch(printed(readFileSync(examples + path, 'utf8')));
  });

  test('the comparison rejects different, extra or undocumented output', () => {
    const head = printed('// A sum.\n// `node main.mjs` prints:\n//\n//   1 + … = 3\n//     (so)\n\nrun();\n');
    expect('1 + 2 = 3\n  (so)\n').toMatch(head);
    expect('1 + 2 = 4\n  (so)\n').not.toMatch(head);
    expect('1 + 2 = 3\n  (so)\nmore\n').not.toMatch(head);
    expect('').not.toMatch(printed('run();\n'));
  });
});
