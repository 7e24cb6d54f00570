import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';

function digests(): string[] {
  const args = ['sim', 'core', '--seeds', '3', '--seed', '7', '--json'];
  const { runs } = JSON.parse(execFileSync(process.execPath, [COMMAND, ...args], { encoding: 'utf8' }));
  return (runs as { digest: string }[]).map(({ digest }) => digest);
}

test('a simulated cluster produces the same digests in every process', () => {
  expect(digests()).toEqual(digests());
});
