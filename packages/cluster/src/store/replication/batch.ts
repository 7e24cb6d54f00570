import { CoreError } from '../../protocol/errors.ts';
import { RETRY_HINTS } from '../../protocol/retry-hints.ts';
import type { Change } from '../records/records.ts';
import { Waiting } from './waiting.ts';

/** Changes that travel together, and those who wait until enough others have them. */
export class Batch {
  /** Undefined: as long as its size takes. */
  readonly timeoutMs: number | undefined;
  readonly changes: Change[] = [];
  sizeBytes = 0;
  /** Only those count who have it on a disk. */
  needsDisks = false;
  /** So many others have it. */
  taken = 0;
  /** To so many it was sent. */
  #others = 0;
  /** By how many others must have it. */
  readonly #waiting: Map<number, Waiting> = new Map();

  constructor(timeoutMs: number | undefined) {
    this.timeoutMs = timeoutMs;
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Resolves when `wanted` others have it; undefined for none. */
  add(change: Change, wanted: number): Promise<void> | undefined {
    this.changes.push(change);
    this.sizeBytes += change.state.length;
    if (wanted === 0) return undefined;
    const waiting = this.#waiting.get(wanted) ?? new Waiting();
    this.#waiting.set(wanted, waiting);
    return waiting.done;
  }

  sentTo(others: number): void {
    this.#others = others;
    this.judge(others);
  }

  /** `asked`: so many may still answer. */
  judge(asked: number): void {
    for (const [wanted, waiting] of this.#waiting) {
      if (this.taken >= wanted) waiting.resolve();
      else if (this.taken + asked < wanted) waiting.reject(this.#tooFew(wanted));
      else continue;
      this.#waiting.delete(wanted);
    }
  }

  #tooFew(wanted: number): CoreError {
    const there = this.#others + 1;
    // One that is alone and wants a second is cut off sooner than mistaken.
    const message =
      wanted > Math.max(1, this.#others)
        ? `copies: ${wanted + 1} needs as many processes, and ${there === 1 ? 'this one is alone' : `only ${there} are connected`}: the write is kept and will replicate later; start more processes, or set fewer copies`
        : `${this.taken + 1} of ${wanted + 1} ${RETRY_HINTS['too-few-replicas']}: the write is kept and will replicate when others are reachable`;
    return new CoreError('unavailable', message, { retryable: true, outcome: 'unknown' });
  }
}
