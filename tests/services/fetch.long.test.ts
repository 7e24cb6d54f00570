import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

// mesh.fetch relies on conventions of the undici that is bundled with Node.js.
test('mesh.fetch reaches a service and retries a refused connection', () => {
  const program = fileURLToPath(new URL('./fetch.mjs', import.meta.url));
  expect(execFileSync(process.execPath, [program], { encoding: 'utf8' })).toBe('orders/a,orders/b\n');
});
