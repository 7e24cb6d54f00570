/** One small change to a source file. */
export interface Mutant {
  readonly path: string;
  /** The enclosing function, such as `Class.method`. Empty at the top level. */
  readonly function: string;
  readonly line: number;
  /** The affected source lines, joined into one. */
  readonly original: string;
  readonly mutated: string;
  /** Distinguishes identical mutants in the same function, counting from 1. */
  readonly nth: number;
  /** The offset at which the replaced text starts. */
  readonly start: number;
  /** The offset at which the replaced text ends. */
  readonly end: number;
  /** The new text. An empty string removes the statement. */
  readonly replacement: string;
}

/** A request to a worker. `at` is a request ID, which the response repeats. */
export type Request =
  | { readonly kind: 'record'; readonly at: number; readonly file: string; readonly mutants: number }
  | {
      readonly kind: 'try';
      readonly at: number;
      readonly id: number;
      /** How often one test may execute the mutant before it counts as an endless loop. */
      readonly hitsMax: number;
      /** The bundles to load, with the indexes of the tests to run in each. */
      readonly steps: readonly { readonly file: string; readonly tests: readonly number[] }[];
    };

/** Sent by a worker before each test, so that the parent can apply that test's time limit. */
export interface Started {
  readonly at: number;
  readonly file: string;
  /** The test's index in its file. */
  readonly starts: number;
}

/** The result and coverage of one test, run without a mutant. */
export interface RecordedTest {
  readonly name: string;
  readonly cpuMs: number;
  /** Hit counts by mutant ID. */
  readonly passed: ReadonlyMap<number, number>;
  /** The failure message, or an empty string if the test passed. */
  readonly error: string;
  /** Whether the test also passes without the tests before it. */
  readonly isAlone: boolean;
}

export interface RecordedFile {
  readonly whileLoading: ReadonlyMap<number, number>;
  readonly tests: readonly RecordedTest[];
}

/**
 * - `killed`: a test failed.
 * - `ran-on`: the mutant timed out or crashed the worker.
 * - `survived`: all covering tests passed.
 * - `not-covered`: no test reaches the mutant.
 */
export type Outcome = 'killed' | 'ran-on' | 'survived' | 'not-covered';

export interface Result {
  readonly outcome: Outcome;
  /** The test that failed. */
  readonly by: string;
  readonly error: string;
}
