import { DiskError } from '@quorate/env';
import type { SeededStream } from '../random/index.ts';

/**
 * The kind of a disk operation. `names` covers create, rename and remove. `query` covers list, exists, size, open and
 * close, and never fails randomly.
 */
export type DiskOperationKind = 'query' | 'read' | 'write' | 'sync' | 'names';

/** Failure probabilities per operation. All zero means a healthy disk. */
export interface DiskFaultRates {
  readonly readError: number;
  /** A failed write may or may not have been applied. */
  readonly writeError: number;
  /** A failed sync drops some or all of the unsynced changes, and a later sync does not restore them. */
  readonly syncError: number;
  /** A read permanently flips one bit within its range on the device. */
  readonly readBitFlip: number;
}

export const NO_DISK_FAULTS: DiskFaultRates = { readError: 0, writeError: 0, syncError: 0, readBitFlip: 0 };

interface PlannedFailure {
  readonly kind: DiskOperationKind;
  readonly pathStart: string;
  left: number;
}

/** Decides which operations fail. At most 1,000 failures can be planned at a time. */
export class DiskFaults {
  rates: DiskFaultRates = NO_DISK_FAULTS;
  /** Number of faults injected so far. */
  injected = 0;
  readonly #random: SeededStream;
  #planned: PlannedFailure[] = [];

  constructor(random: SeededStream) {
    this.#random = random;
  }

  /**
   * Makes the next `times` (default 1) operations of this kind fail with `io`, if their path starts with `pathStart`.
   */
  failNext(kind: DiskOperationKind, options: { readonly pathStart?: string; readonly times?: number } = {}): void {
    if (this.#planned.length >= 1000) throw new RangeError('cannot plan more than 1,000 disk failures');
    this.#planned.push({ kind, pathStart: options.pathStart ?? '/', left: options.times ?? 1 });
  }

  heal(): void {
    this.rates = NO_DISK_FAULTS;
    this.#planned = [];
  }

  /** Returns the error to inject into this operation, or undefined if it should succeed. */
  draw(kind: DiskOperationKind, path: string): DiskError | undefined {
    if (!this.#isPlanned(kind, path) && !this.#random.chance(this.#rateOf(kind))) return undefined;
    this.injected += 1;
    return new DiskError('io', path, `input/output error in ${kind} of ${path} (injected)`);
  }

  drawBitFlip(): boolean {
    const flips = this.#random.chance(this.rates.readBitFlip);
    if (flips) this.injected += 1;
    return flips;
  }

  /** A fair coin flip that decides whether a failed operation's bytes were written anyway. */
  coin(): boolean {
    return this.#random.below(2) === 0;
  }

  below(bound: number): number {
    return this.#random.below(bound);
  }

  #isPlanned(kind: DiskOperationKind, path: string): boolean {
    if (this.#planned.length === 0) return false;
    const plan = this.#planned.find((planned) => planned.kind === kind && path.startsWith(planned.pathStart));
    if (plan === undefined) return false;
    plan.left -= 1;
    if (plan.left === 0) this.#planned = this.#planned.filter((planned) => planned !== plan);
    return true;
  }

  #rateOf(kind: DiskOperationKind): number {
    switch (kind) {
      case 'read':
        return this.rates.readError;
      case 'write':
        return this.rates.writeError;
      case 'sync':
        return this.rates.syncError;
      case 'names':
      case 'query':
        return 0;
    }
  }
}
