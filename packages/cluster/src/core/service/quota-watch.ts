import type { Alarm } from '../../protocol/requests.ts';

interface QuotaParts {
  readonly quotaBytes: number;
  readonly sizeBytes: () => number;
  /** The bytes that a compaction would free. Compaction is tried before writes are refused. */
  readonly historyBytes: () => number;
  readonly alarms: () => readonly Alarm[];
  /** Raises the alarm for the whole cluster. */
  readonly raise: () => Promise<unknown>;
}

/**
 * Raises the `no-space` alarm when the live data exceeds the quota. All members then refuse writes that grow the state,
 * until an operator frees space and clears the alarm.
 */
export class QuotaWatch {
  readonly #parts: QuotaParts;
  #raising = false;

  constructor(parts: QuotaParts) {
    this.#parts = parts;
  }

  /** Checks the quota. Call it regularly while writes arrive. */
  check(): void {
    const { quotaBytes, sizeBytes, historyBytes, alarms, raise } = this.#parts;
    if (this.#raising || sizeBytes() <= quotaBytes || sizeBytes() - historyBytes() <= quotaBytes) return;
    if (alarms().some(({ alarm }) => alarm === 'no-space')) return;
    this.#raising = true;
    const over = (): void => {
      this.#raising = false;
    };
    // After a failure, a later write triggers another attempt.
    raise().then(over, over);
  }
}
