/**
 * The progress of a run. It is not in the journal, and goes to the store with the renewal or the end of the claim. A
 * replay reports all earlier values again, so only the last one counts, once the replay has caught up.
 */
import { storedCopy } from '../../../runtime/values/format.ts';
import type { Values } from '../../../runtime/values/values.ts';

const MAX_BYTES = 16_384;
/** A codec may enlarge a value. */
const ENCODED_MAX_BYTES = 3 * MAX_BYTES;

export class RunProgress {
  /** Called when a step has reported. */
  onChange: () => void = () => {};
  /** The number of reports that steps have made. */
  stepReports = 0;
  #pending: { readonly value: unknown } | undefined;

  /** Throws if the value cannot be stored. */
  report(value: unknown, isFromStep: boolean): void {
    this.#pending = { value: storedCopy('the progress', value ?? null, { maxBytes: MAX_BYTES, dropsMethods: true }) };
    if (!isFromStep) return;
    this.stepReports++;
    this.onChange();
  }

  /** Call this when a replay passes a step that has reported, because the function's earlier value is outdated. */
  discard(): void {
    this.#pending = undefined;
  }

  /** Returns the text to store, unless it has been returned before. */
  take(values: Values): string | undefined {
    const pending = this.#pending;
    this.#pending = undefined;
    return pending && values.encode('the progress', pending.value, ENCODED_MAX_BYTES);
  }
}
