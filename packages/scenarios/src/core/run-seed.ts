import { CoreRun } from './core-run.ts';
import type { SeedOptions, SeedResult } from './seed-options.ts';

/** Runs one seed to completion. */
export function runSeed(options: SeedOptions): Promise<SeedResult> {
  return new CoreRun(options).finish();
}
