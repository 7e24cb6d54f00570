import { expect, test } from 'vitest';
import type { Act } from './acts.ts';
import { DataRun } from './data-run.ts';
import { type Frame, KEY_PARTITION } from './frame.ts';

const acts: readonly Act[] = [
  { atMs: 2000, kind: 'cut', node: 'n1' },
  { atMs: 2000, kind: 'cut', node: 'n2' },
  { atMs: 3500, kind: 'add', node: 'n1', value: 'tea' },
  { atMs: 3500, kind: 'add', node: 'n4', value: 'milk' },
  { atMs: 3500, kind: 'paint', node: 'n1', value: 'red' },
  { atMs: 3500, kind: 'paint', node: 'n4', value: 'blue' },
  { atMs: 7000, kind: 'mend', node: 'n1' },
  { atMs: 7000, kind: 'mend', node: 'n2' },
];

const colours = ({ processes }: Frame): unknown => new Set(processes.flatMap(({ colour }) => colour?.join() ?? []));

test.each([0, 3])(
  'both sides of a partition accept writes, and converge after it heals: %i replicas',
  async (copies) => {
    const run = new DataRun({ seed: '1', nodes: 5, copies, acts });
    const divided = await run.advanceTo(7000);
    expect(colours(divided.frames.at(-1)!)).toEqual(new Set(['red', 'blue']));
    const met = await run.advanceTo(9500);
    const last = met.frames.at(-1)!;
    const owners = last.parts[KEY_PARTITION]?.owners ?? last.processes.map(({ name }) => name);
    expect(owners).toHaveLength(copies || 5);
    for (const { name, cart, colour } of last.processes)
      if (owners.includes(name))
        expect([cart, colour?.toSorted()]).toEqual([
          ['milk', 'tea'],
          ['blue', 'red'],
        ]);
      else expect([cart, colour]).toEqual([undefined, undefined]);
    const events = [...divided.events, ...met.events].map(({ text }) => text);
    expect(events).toContain('n1 adds tea to the cart');
    expect(events.filter((text) => text.includes('catches up'))).not.toEqual([]);
  },
);

test('the digest depends on the seed, but not on how the run is sliced', async () => {
  const digests = await Promise.all(
    [
      ['1', [3000]],
      ['1', [150, 1100, 3000]],
      ['2', [3000]],
    ].map(async ([seed, instants]) => {
      const run = new DataRun({ seed: seed as string, nodes: 3, copies: 0, acts: acts.slice(0, 4) });
      for (const atMs of instants as number[]) await run.advanceTo(atMs);
      return run.digest;
    }),
  );
  expect(digests[1]).toBe(digests[0]);
  expect(digests[2]).not.toBe(digests[0]);
});
