import { crc32c } from '@quorate/patterns/integrity';
import { FAULT_FAMILIES, planFaults } from '@quorate/sim/nemesis';
import { expect, test } from 'vitest';
import { profileOf } from './core-run.ts';

/** Summarises everything that the seed determines before any cluster code runs. */
function drawn(seed: string, nodes: number): string {
  const profile = profileOf({ seed, nodes, families: FAULT_FAMILIES, seconds: 10 });
  return crc32c(0, new TextEncoder().encode(JSON.stringify({ profile, faults: planFaults(profile) }))).toString(16);
}

test.each([
  ['1', 3, 'f29b581f'],
  ['7', 3, 'c0c1db9'],
  ['0x928b6', 5, '2332eeda'],
])('seed %s on %i nodes keeps its recorded machines, network and faults', (seed, nodes, sum) => {
  expect(drawn(seed, nodes)).toBe(sum);
});
