import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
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

// mesh.fetch relies on conventions of the undici that is bundled with Node.js.
test('mesh.fetch reaches a service and retries a refused connection', () => {
  const program = fileURLToPath(new URL('../peers/services/fetch.mjs', import.meta.url));
  expect(execFileSync(process.execPath, [program], { encoding: 'utf8' })).toBe('orders/a,orders/b\n');
});
