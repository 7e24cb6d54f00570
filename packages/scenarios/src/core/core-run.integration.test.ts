import { describe, expect, test } from 'vitest';
import { CoreRun } from './core-run.ts';
import type { Intervention } from './intervention.ts';
import type { CoreObservation } from './observation.ts';
import { runSeed } from './run-seed.ts';
import type { SeedOptions } from './seed-options.ts';

const FAULTY: SeedOptions = { seed: '11', nodes: 3, families: ['kill', 'partition', 'pause', 'slow-disk'], seconds: 2 };
const CALM: SeedOptions = { seed: '5', nodes: 3, families: [], seconds: 4 };

/** Runs to the end in steps, cycling through the given step lengths, and returns the digest. */
async function inSlices(options: SeedOptions, slicesMs: readonly number[]): Promise<string> {
  const run = new CoreRun(options);
  for (let i = 0; !run.isOver; i++) await run.advanceTo(run.nowMs + slicesMs[i % slicesMs.length]!);
  return run.digest;
}

describe('a run of a seed', () => {
  test('has the same digest whether it runs in arbitrary steps or in one go', async () => {
    const { digest } = await runSeed(FAULTY);
    expect(await inSlices(FAULTY, [16])).toBe(digest);
    expect(await inSlices(FAULTY, [0.3, 77.77, 501, 0.001])).toBe(digest);
  });

  test('has the same digest when it is observed', async () => {
    const seen: CoreObservation[] = [];
    const watched = await runSeed({ ...FAULTY, onObservation: (each) => void seen.push(each) });
    expect(watched.digest).toBe((await runSeed(FAULTY)).digest);
    const kinds = ['process', 'link', 'disk', 'sent', 'received', 'lost', 'node', 'written', 'call', 'return', 'fault'];
    expect(new Set(seen.map(({ kind }) => kind))).toEqual(new Set([...kinds, 'healed']));
  });

  test('can skip some of its planned faults', async () => {
    const { faults } = await runSeed(FAULTY);
    const fewer = await runSeed({ ...FAULTY, withoutFaults: [0, 2] });
    expect(fewer.faults).toEqual(faults.filter((_, place) => place !== 0 && place !== 2));
    expect(fewer.digest).toBe((await runSeed({ ...FAULTY, faults: fewer.faults })).digest);
  });

  test('cannot go back in time', async () => {
    const run = new CoreRun(CALM);
    await run.advanceTo(100);
    await expect(run.advanceTo(50)).rejects.toThrow('is at 100 ms');
    expect(() => run.intervene({ atMs: 99, kind: 'kill', node: 'n1' })).toThrow('is at 100 ms');
  });
});

describe('interventions', () => {
  test('reproduce the same digest when replayed as a list', async () => {
    const list: Intervention[] = [];
    const live = new CoreRun(CALM);
    const act = (kind: Intervention['kind'], node: string): void => {
      const intervention: Intervention = { atMs: live.nowMs, kind, node };
      list.push(intervention);
      live.intervene(intervention);
    };
    await live.advanceTo(1003.3);
    const first = live.leader!;
    act('kill', first);
    await live.advanceTo(2100);
    const second = live.leader!;
    expect(second).not.toBe(first);
    act('start', first);
    act('cut', second);
    await live.advanceTo(3000);
    expect(live.leader).not.toBe(second);
    act('mend', second);
    const { digest, violations } = await live.finish();
    expect(violations).toEqual([]);
    expect((await runSeed({ ...CALM, interventions: list })).digest).toBe(digest);
    expect(await inSlices({ ...CALM, interventions: list }, [333])).toBe(digest);
    expect((await runSeed({ ...CALM, interventions: list.slice(1) })).digest).not.toBe(digest);
  });

  test('are applied after all events up to their time', async () => {
    const interventions: Intervention[] = [{ atMs: 1000, kind: 'kill', node: 'n1' }];
    const [with1, without] = [new CoreRun({ ...CALM, interventions }), new CoreRun(CALM)];
    await Promise.all([with1.advanceTo(1000), without.advanceTo(1000)]);
    expect(with1.digest).toBe(without.digest);
  });

  test('are ignored when redundant', async () => {
    const kinds = ['start', 'resume', 'mend'] as const;
    const interventions = kinds.map((kind): Intervention => ({ atMs: 500, kind, node: 'n1' }));
    const { violations } = await runSeed({ ...CALM, seconds: 1, interventions });
    expect(violations).toEqual([]);
  });
});

test('each sent message is received or lost at most once, after it was sent', async () => {
  const seen: CoreObservation[] = [];
  await runSeed({ ...FAULTY, onObservation: (each) => void seen.push(each) });
  const sent = new Map(seen.flatMap((each) => (each.kind === 'sent' ? [[each.id, each] as const] : [])));
  const fates = new Map<number, string>();
  for (const each of seen) {
    if (each.kind !== 'received' && each.kind !== 'lost') continue;
    expect(fates.has(each.id)).toBe(false);
    expect(each.atMs).toBeGreaterThanOrEqual(sent.get(each.id)!.atMs);
    fates.set(each.id, each.kind);
  }
  const received = [...fates.values()].filter((fate) => fate === 'received').length;
  expect(sent.size).toBeGreaterThan(300);
  expect(received / sent.size).toBeGreaterThan(0.8);
  // Only messages that were in flight at the end of the run are unaccounted for: the last ones on their connection.
  const inFlight = new Set<string>();
  for (const { id, from, to, message } of sent.values()) {
    const lane = `${from} ${to} ${message.kind === 'append-request'}`;
    if (fates.has(id)) expect(inFlight).not.toContain(lane);
    else inFlight.add(lane);
  }
});
