/** The calls of `add()` and `addMany()` that one `Coordinator` has in flight. */

import { reasonOf } from '@quorate/patterns/base';
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import { promiseOf } from '../../../runtime/async/promise-of.ts';
import type { Context } from '../../../runtime/context.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { PendingCalls } from '../../../runtime/limiter/pending-calls.ts';

/** Resolves when a call has ended: with its error if that was transient, and otherwise with undefined. */
type Ending = Promise<unknown>;

/** The calls that began between two flushes. Counting them costs less than a set of their promises. */
interface Cohort {
  calls: number;
  onEnded: (() => void) | undefined;
}

const NO_SEQUENCES: readonly string[] = [];

const mayBeInSequence = ({ key, replaces }: NewQueueJob): boolean => key !== undefined || replaces;

/**
 * Returns the names of the sequences that `jobs` belong to. A sequence is a set of jobs that must be added in order:
 * either the jobs with one ordered key, or the debounced jobs with one dedupe key, where the last payload wins.
 */
export function sequencesOf(queue: string, jobs: readonly NewQueueJob[]): readonly string[] {
  if (!jobs.some(mayBeInSequence)) return NO_SEQUENCES;
  const sequences = new Set<string>();
  for (const { key, keyConcurrentMax, dedupeKey, replaces } of jobs) {
    if (key !== undefined && keyConcurrentMax === 1) sequences.add(`key\0${queue}\0${key}`);
    if (replaces) sequences.add(`debounce\0${queue}\0${dedupeKey}`);
  }
  return [...sequences];
}

/**
 * Tracks the pending `add()` and `addMany()` calls of one `Coordinator`, so that shutdown can wait for them. Calls for
 * the same ordered key, or for debounced jobs with the same dedupe key, run one after another. Concurrent requests
 * could overtake each other, on different connections of a pool or when they are retried.
 */
export class PendingAdds {
  readonly #lastBySequence = new Map<string, Ending>();
  readonly #calls: PendingCalls;
  #pending = 0;
  #cohort: Cohort = { calls: 0, onEnded: undefined };
  /** Resolves when the calls of all earlier cohorts have ended. */
  #flushed: Promise<unknown> | undefined;

  constructor({ shutdown, pendingCalls }: Context<unknown>) {
    this.#calls = pendingCalls;
    shutdown.join({ flush: () => (this.#pending === 0 ? undefined : this.#flush()) });
  }

  /**
   * Calls `add` after all earlier calls that share one of the `sequences`, and passes its ids to `resultOf`.
   *
   * @param length The number of characters in the jobs' payloads. If it is set, the call counts in `PendingCalls`, and
   * throws if too many calls are pending.
   */
  run<T>(
    sequences: readonly string[],
    add: () => Promise<AddedIds>,
    resultOf: (ids: AddedIds) => T,
    length?: number,
  ): Promise<T> {
    if (length !== undefined) this.#calls.enter(length);
    const cohort = this.#cohort;
    cohort.calls += 1;
    this.#pending += 1;
    return (sequences.length === 0 ? promiseOf(add) : this.#afterEarlier(sequences, add)).then(
      (ids) => {
        this.#end(cohort, length);
        return resultOf(ids);
      },
      (error: unknown) => {
        this.#end(cohort, length);
        throw error;
      },
    );
  }

  #end(cohort: Cohort, length: number | undefined): void {
    if (length !== undefined) this.#calls.leave(length);
    this.#pending -= 1;
    if (--cohort.calls === 0) cohort.onEnded?.();
  }

  /** Waits for the calls so far. Later ones may never stop coming. */
  #flush(): Promise<unknown> {
    const cohort = this.#cohort;
    this.#cohort = { calls: 0, onEnded: undefined };
    const ended = new Promise<void>((resolve) => {
      if (cohort.calls === 0) resolve();
      else cohort.onEnded = resolve;
    });
    this.#flushed = Promise.all([this.#flushed, ended]);
    return this.#flushed;
  }

  #afterEarlier(sequences: readonly string[], add: () => Promise<AddedIds>): Promise<AddedIds> {
    const earlier = sequences.flatMap((sequence) => this.#lastBySequence.get(sequence) ?? []);
    let outage: unknown;
    const result =
      earlier.length === 0
        ? promiseOf(add)
        : Promise.all(earlier).then((errors) => {
            // If an earlier call has failed with a transient error, this call fails without being sent. Otherwise each
            // waiting call would use up its own retries in turn, and calls would pile up during an outage.
            outage = errors.find((error) => error !== undefined);
            return outage === undefined ? add() : Promise.reject(notSent(outage));
          });
    const end = (error: unknown): unknown => {
      for (const sequence of sequences)
        if (this.#lastBySequence.get(sequence) === ending) this.#lastBySequence.delete(sequence);
      return error;
    };
    const ending: Ending = result.then(
      () => end(undefined),
      (error: unknown) => end(outage ?? (error instanceof EngineError && isTransient(error) ? error : undefined)),
    );
    for (const sequence of sequences) this.#lastBySequence.set(sequence, ending);
    return result;
  }
}

function notSent(cause: unknown): EngineError {
  const message = `nothing was added, because an earlier call with the same key has failed: ${reasonOf(cause)}`;
  return new EngineError('unavailable', message, { outcome: 'not-applied', cause });
}
