/**
 * Holds the latest value of `wf.progress()`. The value is not part of the journal. It is stored when the run's claim is
 * renewed or ends. A replay reports all earlier values again, so nothing is stored until the replay has caught up.
 */
import { storedCopy } from '../../../../runtime/values/format.ts';
import type { Values } from '../../../../runtime/values/values.ts';

const MAX_BYTES = 16_384;
/** The limit after encoding. It is higher, because a codec may enlarge a value. */
const ENCODED_MAX_BYTES = 3 * MAX_BYTES;

export class RunProgress {
  /** Called when a step has reported progress. */
  onChange: () => void = () => {};
  /** The number of reports that steps have made. */
  stepReports = 0;
  #latest: { readonly value: unknown } | undefined;
  #isTaken = false;

  /** Keeps a copy of `value` as the run's latest progress. Throws if the value cannot be stored. */
  report(value: unknown, isFromStep: boolean): void {
    this.#latest = { value: storedCopy('the progress', value ?? null, { maxBytes: MAX_BYTES, dropsMethods: true }) };
    this.#isTaken = false;
    if (!isFromStep) return;
    this.stepReports++;
    this.onChange();
  }

  /**
   * Drops the value. Call this when the workflow function gets the outcome of a step that has reported progress under
   * an earlier claim. A replay repeats the function's earlier reports, but not the step's. Storing one of them
   * would overwrite the step's newer value.
   */
  discard(): void {
    this.#latest = undefined;
  }

  /** Stores the latest value again. Call this if the write that ended an earlier claim may have been lost. */
  repeat(): void {
    this.#isTaken = false;
  }

  /** Returns the encoded progress, or undefined if none has been reported since the last call. */
  take(values: Values): string | undefined {
    if (this.#isTaken || this.#latest === undefined) return undefined;
    this.#isTaken = true;
    return values.encode('the progress', this.#latest.value, ENCODED_MAX_BYTES);
  }
}
