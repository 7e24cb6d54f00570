/**
 * Tests whether one job is crashing its process. A process has one trial at a time, and the job stays claimed
 * throughout.
 *
 * A crash while the job runs alone proves that it is the culprit. Other work may ignore its signal, though, and it
 * resumes when the isolation lapses. A crash beside other work counts only if the process then survives without the
 * job, while the rest of that work runs again. For that test the job's note is removed from the store and kept in
 * memory, so another crash clears the job.
 */

import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { sleepUnlessAborted } from '../../../runtime/async/time.ts';
import { type IsolatedPermission, Suspects } from '../../../runtime/handlers/suspects.ts';
import type { IsolationNote } from '../../queue-jobs/new-jobs.ts';
import type { Attempt } from './attempt.ts';
import { noteOf, roundsOf, SHARED_CRASHES_MAX } from './crashes.ts';

export class Trial<Tx> implements Disposable {
  readonly attempt: Attempt<Tx>;
  readonly #reservation: Disposable;
  readonly #storeNote: () => Promise<void>;
  readonly #ended = new AbortController();
  /** The note with which the job was claimed, until the job starts. */
  #previous: IsolationNote | undefined;
  #permission: IsolatedPermission | undefined;

  /**
   * @param reservation From `Suspects.tryOpenTrial`.
   * @param storeNote Stores the history of the attempt. It must not reject.
   */
  constructor(attempt: Attempt<Tx>, reservation: Disposable, storeNote: () => Promise<void>) {
    this.attempt = attempt;
    this.#reservation = reservation;
    this.#storeNote = storeNote;
    this.#previous = attempt.history.isolation;
  }

  /**
   * Resolves when the job has proved to be the culprit, when its handler may start, or when the attempt has ended.
   *
   * @param freeSlot Resolves when the worker's `concurrentMax` allows another call.
   */
  async prepare(freeSlot: () => Promise<void>): Promise<'culprit' | 'undecided'> {
    const { job, history, config } = this.attempt;
    const { env } = config.context;
    const suspects = Suspects.of(env);
    const { signal } = this.#ended;
    const rounds = roundsOf(job, this.#previous);
    if (rounds > 0) {
      history.isolation = undefined;
      await this.#storeNote();
      // The other claims of the crashed process expire within this time.
      await sleepUnlessAborted(env, config.settings.ttlMs, signal);
      await suspects.afterCrashedWork(signal);
      if (rounds >= SHARED_CRASHES_MAX) return 'culprit';
    }
    await this.#isolate();
    // Work that has ignored its signal would need a trial of its own after one more crash, so it may finish first.
    if (this.#permission?.isolation.isAlone === false && suspects.crashedCount > 1 && rounds === 0) {
      this.#permission[Symbol.dispose]();
      await suspects.afterCrashedWork(signal);
      await this.#isolate();
    }
    if (signal.aborted) return 'undecided';
    await freeSlot();
    if (signal.aborted) return 'undecided';
    const { isolation } = this.#permission!;
    this.#previous = undefined;
    history.isolation = noteOf(job, rounds + 1, isolation.isAlone);
    isolation.beforeLapse = async () => {
      if (history.isolation?.isAlone !== true) return;
      history.isolation = noteOf(job, rounds + 1, false);
      await this.#storeNote();
    };
    await this.#storeNote();
    return 'undecided';
  }

  /** Reports that the attempt has ended. A job that is released before it has started keeps its earlier note. */
  end(outcome: QueueOutcome | undefined): void {
    this.#ended.abort();
    if (outcome !== undefined) this.attempt.history.isolation = outcome.kind === 'release' ? this.#previous : undefined;
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
    if (this.#permission !== undefined) this.#permission.isolation.beforeLapse = undefined;
    this.#reservation[Symbol.dispose]();
    this.#permission?.[Symbol.dispose]();
  }

  async #isolate(): Promise<void> {
    const { context, settings } = this.attempt.config;
    const { signal } = this.#ended;
    this.#permission = await Suspects.of(context.env).isolate({
      ttlMs: settings.ttlMs,
      isLastChance: false,
      signals: [signal],
    });
    if (signal.aborted) this.#permission?.[Symbol.dispose]();
  }
}
