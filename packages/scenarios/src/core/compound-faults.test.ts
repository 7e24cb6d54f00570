import { drawProfile, type Fault } from '@quorate/sim/nemesis';
import { expect, test } from 'vitest';
import { withCompounds } from './compound-faults.ts';

const NODES = ['n1', 'n2', 'n3'];
const profile = drawProfile({ seed: 1n, nodes: NODES, durationMs: 10_000, families: ['suspend'], all: true });
const sleep = (atMs: number): Fault => ({ kind: 'suspend', atMs, forMs: 500, nodes: ['n1'] });

test('suspend faults also suspend clients, and some nodes resume inside a partition', () => {
  const drawn = Array.from({ length: 40 }, (_, i) => sleep(i * 100));
  const added = withCompounds(profile, drawn, ['locker1']).filter((fault) => !drawn.includes(fault));
  const sleepers = new Set(added.flatMap((fault) => (fault.kind === 'suspend' ? fault.nodes : [])));
  expect([...sleepers].sort()).toEqual(['@leader', 'locker1', ...NODES]);
  const cuts = added.filter(({ kind }) => kind === 'cut');
  expect(cuts.length).toBeGreaterThan(10);
  // The partition starts before the suspend and lasts longer.
  for (const cut of cuts) {
    const asleep = added[added.indexOf(cut) + 1]!;
    expect(asleep).toMatchObject({ kind: 'suspend', atMs: cut.atMs });
    expect(cut.forMs).toBeGreaterThan(asleep.forMs);
  }
});

test('nothing is added to faults of other families', () => {
  const faults: Fault[] = [{ kind: 'kill', atMs: 5, forMs: 5, nodes: ['n1'] }];
  expect(withCompounds({ ...profile, rates: [] }, faults, ['c1'])).toEqual(faults);
});
