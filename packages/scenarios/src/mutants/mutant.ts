import type { SeedOptions } from '../core/index.ts';
import type { Mutation } from './mutation.ts';

/** The options of a run. They are plain data because another process executes the run. */
export type Plan = Omit<SeedOptions, 'onTrace'>;

/** A deliberate bug that the simulation of the core must find. */
export interface Mutant extends Mutation {
  /** A description of the bug and the rule that it violates. */
  readonly story: string;
  /** Returns the options of a run that is designed to trigger this bug. */
  readonly plan: (seed: string) => Plan;
  /** The first seed to try. Undefined if no detecting seed is known, which fails the mutant's test. */
  readonly seed: string | undefined;
  /** The checks that may detect the bug. Any one of them is enough. */
  readonly checks: readonly string[];
}
