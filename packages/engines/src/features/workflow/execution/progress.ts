/**
 * Holds the latest value of `wf.progress()`. The value is not part of the journal. It is stored when the run's claim is
 * renewed or ends. A replay reports all earlier values again, so nothing is stored until the replay has caught up.
 */
import { storedCopy } from '../../../runtime/values/format.ts';
import type { Values } from '../../../runtime/values/values.ts';

const MAX_BYTES = 16_384;
/** The limit after encoding. It is higher, because a codec may enlarge a value. */
const ENCODED_MAX_BYTES = 3 * MAX_BYTES;

export class RunProgress {
  /** Called when a step has reported progress. */
  onChange: () => void = () => {};
  /** The number of reports that steps have made. */
  stepReports = 0;
  #pending: { readonly value: unknown } | undefined;

  /** Keeps a copy of `value` as the run's latest progress. Throws if the value cannot be stored. */
  report(value: unknown, isFromStep: boolean): void {
    this.#pending = { value: storedCopy('the progress', value ?? null, { maxBytes: MAX_BYTES, dropsMethods: true }) };
    if (!isFromStep) return;
    this.stepReports++;
    this.onChange();
  }

  /**
   * Drops the value that has not been stored yet. Call this when the workflow function gets the outcome of a step that
   * has reported progress. A replay repeats the function's earlier reports, but not the step's. Storing one of them
   * would overwrite the step's newer value.
   */
  discard(): void {
    this.#pending = undefined;
  }

  /** Returns the encoded progress, or undefined if none has been reported since the last call. */
  take(values: Values): string | undefined {
    const pending = this.#pending;
    this.#pending = undefined;
    return pending && values.encode('the progress', pending.value, ENCODED_MAX_BYTES);
  }
}
