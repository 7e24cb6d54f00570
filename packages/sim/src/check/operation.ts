/**
 * One operation of a history, as seen by its client. `call` and `return` are timestamps or sequence numbers from a
 * single clock, and only their order matters. If a call and a return tie, the two operations count as concurrent, which
 * can hide a violation but never invents one. Prefer sequence numbers, which cannot tie.
 */
export interface Operation<Input, Output> {
  /** The calling client. It selects the row in the picture and does not affect the check. */
  readonly client: number | string;
  readonly input: Input;
  /**
   * The result, or undefined if unknown. If other evidence such as a replicated log shows what a pending operation did,
   * supply that, because every uncertain operation multiplies the orders to try. Omit operations that certainly did not
   * happen.
   */
  readonly output: Output | undefined;
  readonly call: number;
  /** Infinity if there was no response. The operation may then take effect at any later time, or never. */
  readonly return: number;
}

/** The result of a check. `unknown` means that it ran out of time or memory, and must not be treated as a pass. */
export type Verdict = 'linearizable' | 'illegal' | 'unknown';
