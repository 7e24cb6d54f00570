import type { Operation } from './operation.ts';

/** Returned by `Model.step` when the operation could not have produced that output in that state. */
export const ILLEGAL: unique symbol = Symbol('illegal');

/** A set of operations that can be checked independently, as history indexes in any order. */
export interface Part {
  /** A display name, such as the key. */
  readonly name: string;
  readonly operations: readonly number[];
}

/**
 * A sequential specification: the behaviour that a single client would see. States are immutable. `step` must be pure
 * and defined for every input, and is called millions of times.
 */
export interface Model<Input, Output, State> {
  readonly name: string;
  readonly initial: State;
  /**
   * Returns the state after `input` takes effect in `state` with result `output`, or `ILLEGAL`. If `output` is
   * undefined, the result is unknown: return the effect of `input` regardless of its result.
   */
  step(state: State, input: Input, output: Output | undefined): State | typeof ILLEGAL;
  /** Returns a value that is equal exactly for equal states. Numbers and short strings are fastest. */
  identity(state: State): string | number;
  /**
   * Returns true if `input` with this `output` never changes any state. Such an operation is linearized as early as
   * possible, which greatly speeds up the search, and is dropped if its output is unknown. A write of the current value
   * does not count as a read.
   */
  isRead?(input: Input, output: Output | undefined): boolean;
  /**
   * Splits a history into independent parts (Horn and Kroening, "Faster linearizability checking via
   * P-compositionality", FORTE 2015). Every index must be in exactly one part. Default: a single part. See
   * `partitionByKey` and `partitionByTouchedKeys`.
   */
  partition?(operations: readonly Operation<Input, Output>[]): readonly Part[];
  /** Formats an operation for display, such as `put x = 1` or `get x → 2`. */
  describeOperation(input: Input, output: Output | undefined): string;
  describeState(state: State): string;
}
