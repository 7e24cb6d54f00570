import type { SeedOptions } from '../core/index.ts';

/** The options of a run. They are plain data because another process executes the run. */
export type Plan = Omit<SeedOptions, 'onTrace'>;

/**
 * A deliberate bug that the simulation must find. It is a text replacement in built code, never a switch in shipped
 * code.
 */
export interface Mutant {
  readonly name: string;
  /** A description of the bug and the rule that it violates. */
  readonly story: string;
  /** The built file to change, relative to `packages/`. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Returns the options of a run that is designed to trigger this bug. */
  readonly plan: (seed: string) => Plan;
  /** The first seed to try. Undefined if no detecting seed is known, which fails the mutant's test. */
  readonly seed: string | undefined;
  /** The checks that may detect the bug. Any one of them is enough. */
  readonly checks: readonly string[];
}
