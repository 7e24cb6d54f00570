import { expect, test } from 'vitest';
import { runWithFaults } from './faults.fixture.ts';

const FIRST = BigInt(process.env['SEED'] ?? 1);
const COUNT = Number(process.env['SEEDS'] ?? 1000);

test('the registry and its health checks stay correct under faults', async () => {
  for (let seed = FIRST; seed < FIRST + BigInt(COUNT); seed++) {
    const { violations, reads } = await runWithFaults(seed);
    expect(violations, `replay with SEED=${seed} SEEDS=1`).toEqual([]);
    expect(reads).toBeGreaterThan(0);
  }
}, 1_200_000);
