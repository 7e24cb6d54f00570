import { setImmediate as turn } from 'node:timers/promises';
import type { MemorySide } from './row.ts';

/** Limit on repeated garbage collections. Some objects need two collections, and buffers an extra event loop turn. */
const COLLECTIONS_MAX = 30;
/** Keeps the measured objects alive. */
const held: unknown[] = [];

/** Returns the bytes retained by the result of `side.hold()`, on the heap and in external buffers. */
export async function memoryOf(side: MemorySide): Promise<number> {
  // Warm up, so that compiled code is not counted. Keep this result too, so that it is not freed during the
  // measurement.
  held.push(await side.hold());
  const before = await settled();
  held.push(await side.hold());
  const after = await settled();
  return (after - before) / (side.copies ?? 1);
}

async function settled(): Promise<number> {
  let least = memory();
  for (let i = 0, still = 0; i < COLLECTIONS_MAX && still < 3; i++) {
    globalThis.gc?.();
    await turn();
    const now = memory();
    still = now < least ? 0 : still + 1;
    least = Math.min(least, now);
  }
  return least;
}

function memory(): number {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
