import type { Alarm } from '../../protocol/requests.ts';

interface QuotaParts {
  readonly quotaBytes: number;
  readonly sizeBytes: () => number;
  /** The bytes that a compaction would free. Compaction is tried before writes are refused. */
  readonly historyBytes: () => number;
  readonly alarms: () => readonly Alarm[];
  /** Raises the alarm for the whole cluster. */
  readonly raise: () => Promise<unknown>;
  readonly clear: (alarm: Alarm) => Promise<unknown>;
}

/** The alarm ends below this share of the quota, so that it does not come and go with every write. */
const CLEARED_SHARE = 0.9;
/** The command `drain` may exceed the quota by this share of it, or by `RESERVE_MIN_BYTES` if that is more. */
const RESERVE_SHARE = 0.5;
const RESERVE_MIN_BYTES = 64 * 2 ** 20;

/**
 * Raises the `no-space` alarm when the live data exceeds the quota, and clears it when there is room again. In between,
 * all members refuse writes that grow the state, except those that drain it.
 */
export class QuotaWatch {
  readonly #parts: QuotaParts;
  #isWriting = false;
  /** Whether space was short during the present alarm. Otherwise an operator has raised it, or a smaller quota. */
  #wasShort = false;

  constructor(parts: QuotaParts) {
    this.#parts = parts;
  }

  /** Whether the command `drain` may add data. */
  get hasReserve(): boolean {
    const { quotaBytes } = this.#parts;
    return !this.#exceeds(quotaBytes + Math.max(quotaBytes * RESERVE_SHARE, RESERVE_MIN_BYTES));
  }

  /** Raises the alarm if necessary. Call it regularly while writes arrive. */
  check(): void {
    const { quotaBytes, raise } = this.#parts;
    if (!this.#isWriting && this.#exceeds(quotaBytes) && this.#alarm === undefined) this.#write(raise());
  }

  /** Clears the alarm if possible. Call it after entries have been applied. */
  checkRecovery(): void {
    const alarm = this.#alarm;
    if (alarm === undefined) this.#wasShort = false;
    else if (this.#exceeds(this.#parts.quotaBytes * CLEARED_SHARE)) this.#wasShort = true;
    else if (this.#wasShort && !this.#isWriting) this.#write(this.#parts.clear(alarm));
  }

  get #alarm(): Alarm | undefined {
    const alarms = this.#parts.alarms();
    return alarms.length === 0 ? undefined : alarms.find(({ alarm }) => alarm === 'no-space');
  }

  #exceeds(bytes: number): boolean {
    const { sizeBytes, historyBytes } = this.#parts;
    return sizeBytes() > bytes && sizeBytes() - historyBytes() > bytes;
  }

  /** After a failure, a later write triggers another attempt. */
  #write(writing: Promise<unknown>): void {
    this.#isWriting = true;
    writing.then(
      () => {
        this.#isWriting = false;
        // Several members may have raised an alarm each.
        this.checkRecovery();
      },
      () => {
        this.#isWriting = false;
      },
    );
  }
}
