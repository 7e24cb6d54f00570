import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runScenario } from './determinism.fixture.ts';

test('the same seed produces the same digest in another process', async () => {
  const script = fileURLToPath(new URL('./determinism.fixture.ts', import.meta.url));
  for (const seed of ['1', '2', '0xdeadbeefcafef00d']) {
    const printed = execFileSync(process.execPath, [script, seed], { encoding: 'utf8' });
    expect(printed.trim()).toBe(await runScenario({ seed }));
  }
});
