import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { runScenario } from './determinism.fixture.ts';

const SEEDS = ['1', '2', '0xdeadbeefcafef00d'];
const GOLDEN = new URL('./testdata/digests.txt', import.meta.url);

describe('the same seed', () => {
  test('gives the same digest in a second run, unlike a different seed', async () => {
    const digests = await Promise.all(SEEDS.map((seed) => runScenario({ seed })));
    for (const [i, seed] of SEEDS.entries()) expect(await runScenario({ seed })).toBe(digests[i]);
    expect(new Set(digests).size).toBe(SEEDS.length);
  });

  // All Node.js versions compare against the same file. After a change that alters simulated behaviour, regenerate it
  // with REWRITE=1.
  test('gives the recorded digest on every runtime', async () => {
    const lines: string[] = [];
    for (const seed of SEEDS) lines.push(`${seed} ${await runScenario({ seed })}\n`);
    if (process.env['REWRITE']) writeFileSync(GOLDEN, lines.join(''));
    expect(lines.join('')).toBe(readFileSync(GOLDEN, 'utf8'));
  });

  test('gives the same digest whether promises are drained synchronously or by macrotasks', async () => {
    expect(await runScenario({ seed: '1', drain: 'macrotask' })).toBe(
      await runScenario({ seed: '1', drain: 'synchronous' }),
    );
  });

  test('gives the same digest with and without trace and guard', async () => {
    expect(await runScenario({ seed: '1', trace: { last: 10 }, guard: false })).toBe(await runScenario({ seed: '1' }));
  });
});

describe('the comparison can fail', () => {
  let hidden = 0;

  test('a node that reads an external counter changes the digest', async () => {
    const run = (): Promise<string> => runScenario({ seed: '1' }, () => hidden++);
    expect(await run()).not.toBe(await run());
  });

  test('a node that uses unseeded randomness changes the digest', async () => {
    const run = (): Promise<string> =>
      runScenario({ seed: '1', guard: false }, () => Math.floor(Math.random() * 2 ** 31));
    expect(await run()).not.toBe(await run());
  });

  test('a node that reads the real clock changes the digest', async () => {
    const run = (): Promise<string> => runScenario({ seed: '1', guard: false }, () => performance.now() * 1000);
    expect(await run()).not.toBe(await run());
  });
});
