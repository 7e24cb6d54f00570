/**
 * Times the implementations (sides) of a row.
 *
 * All sides are warmed up first. In each round, every side then runs for about the same time, in rotating order, so
 * that background load affects all equally. The metric is process CPU time: it excludes waiting for a core, and
 * includes the garbage collector and compiler threads.
 */
import { deepStrictEqual } from 'node:assert';
import { setImmediate as turn } from 'node:timers/promises';
import type { Effort, Result, TimedRow, TimedSide } from './row.ts';

const CALIBRATION_RUNS = 2;
/** The resolution of `process.cpuUsage()`, one microsecond. */
const SHORTEST_MS = 0.001;

export async function measure(row: TimedRow, effort: Effort): Promise<Result[]> {
  await verify(row);
  const runs: number[] = [];
  for (const side of row.sides) runs.push(await warmUp(side, effort));
  const samples = row.sides.map((): number[] => []);
  for (let round = 0; round < effort.rounds; round++)
    for (let i = 0; i < row.sides.length; i++) {
      const at = (i + round) % row.sides.length;
      collectYoung();
      await turn();
      const ms = await time(row.sides[at]!, runs[at]!);
      samples[at]!.push((ms * 1e6) / (runs[at]! * row.ops));
    }
  return row.sides.map(({ name, kind }, at) => ({ name, ...(kind && { kind }), samples: samples[at]! }));
}

async function verify(row: TimedRow): Promise<void> {
  if (row.verify !== undefined) return row.verify();
  const [ours, ...peers] = row.sides;
  const expected = await ours!.run();
  for (const peer of peers)
    deepStrictEqual(
      await peer.run(),
      expected,
      `${row.label}: the result of ${peer.name} differs from that of ${ours!.name}`,
    );
}

/** Warms up a side and returns how many runs fill one round. A side slower than a round runs once per round. */
async function warmUp(side: TimedSide, { warmUpMs, roundMs }: Effort): Promise<number> {
  let spentMs = 0;
  let lastMs = 0;
  do {
    lastMs = await time(side, 1);
    spentMs += lastMs;
  } while (spentMs < warmUpMs);
  const onceMs = lastMs > roundMs ? lastMs : (await time(side, CALIBRATION_RUNS)) / CALIBRATION_RUNS;
  return Math.max(1, Math.round(roundMs / Math.max(onceMs, SHORTEST_MS)));
}

/** Holds the last result, so that the compiler cannot eliminate the measured code. */
let consumed: unknown;

async function time(side: TimedSide, runs: number): Promise<number> {
  const before = process.cpuUsage();
  for (let i = 0; i < runs; i++) {
    const result = side.run();
    consumed = result;
    // Yield to the event loop, as a real program would, so that each side pays for its own deferred cleanup.
    if (result instanceof Promise) {
      consumed = await result;
      await turn();
    }
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

export const lastResult = (): unknown => consumed;

/**
 * Runs a minor garbage collection, so that no side pays for another's garbage. A full collection would also discard
 * hidden classes without live instances, and the code optimised for them.
 */
function collectYoung(): void {
  // The type declaration of `gc` lacks the options parameter.
  (globalThis.gc as ((options: { type: 'minor' }) => void) | undefined)?.({ type: 'minor' });
}
