/**
 * Asks the process's `Suspects` whether a consumer may claim a partition whose events may be crashing the process. An
 * event's last attempt runs in isolation. The isolation begins before the claim, because a claim that expired while
 * waiting would count as a crash. It ends when the attempt's outcome is stored.
 */
import type { Suspects } from '../../../runtime/handlers/suspects.ts';

/**
 * The number of crashes after which a consumer stops delivering an event, and applies the option `whenPoisoned`. After
 * a batch's second crash, its events are delivered one at a time, so the later crashes show which event causes them.
 */
export const CRASHES_MAX = 5;

/**
 * A disposable that does nothing. `admit` returns it in two cases, in which the end of the batch needs no cleanup:
 * - The batch has reached `CRASHES_MAX`, so it calls no handler.
 * - The batch runs in isolation, which `afterRound` ends.
 */
const ADMITTED: Disposable = { [Symbol.dispose]() {} };

/** Whether a batch that has crashed this often is the last attempt of its event. */
export const isLastAttempt = (crashes: number): boolean => crashes >= CRASHES_MAX - 1;

interface Isolated {
  readonly partition: number;
  readonly cancel: AbortController;
  /** Set once the partition may be claimed. */
  permission?: Disposable | undefined;
}

export class Admission implements Disposable {
  readonly #suspects: Suspects;
  readonly #startRound: () => void;
  #isolated: Isolated | undefined;
  #wasReady = false;

  /** @param startRound Called when `admit` may now allow a claim that it has refused. */
  constructor(suspects: Suspects, startRound: () => void) {
    this.#suspects = suspects;
    this.#startRound = startRound;
  }

  /**
   * Asks for permission to claim a partition whose batch has crashed `crashes` times. Returns undefined if the consumer
   * must not claim the partition yet. Otherwise, dispose of the result when the batch has ended.
   */
  admit(partition: number, crashes: number, ttlMs: number): Disposable | undefined {
    if (crashes >= CRASHES_MAX) return ADMITTED;
    if (!isLastAttempt(crashes)) return this.#suspects.tryEnter(crashes, ttlMs, this.#startRound);
    this.#isolated ??= this.#isolate(partition, ttlMs);
    return this.#isolated.partition === partition && this.#isolated.permission !== undefined ? ADMITTED : undefined;
  }

  beforeRound(): void {
    this.#wasReady = this.#isolated?.permission !== undefined;
  }

  /**
   * Ends the isolation if `held` has no batch of the isolated partition, so that the process can start other work. In
   * that case, either the batch's outcome is stored, or the round did not claim the partition.
   *
   * The isolation continues if it was not ready when the round began, because the round was not yet allowed to claim
   * the partition.
   */
  afterRound(held: ReadonlyMap<number, unknown>): void {
    if (this.#isolated === undefined || !this.#wasReady || held.has(this.#isolated.partition)) return;
    this[Symbol.dispose]();
    this.#startRound();
  }

  [Symbol.dispose](): void {
    const isolated = this.#isolated;
    this.#isolated = undefined;
    isolated?.cancel.abort();
    isolated?.permission?.[Symbol.dispose]();
  }

  #isolate(partition: number, ttlMs: number): Isolated {
    const isolated: Isolated = { partition, cancel: new AbortController() };
    const { signal } = isolated.cancel;
    void this.#suspects.isolate({ ttlMs, isLastChance: true, signals: [signal] }).then((permission) => {
      if (signal.aborted) return permission?.[Symbol.dispose]();
      isolated.permission = permission;
      this.#startRound();
    });
    return isolated;
  }
}
