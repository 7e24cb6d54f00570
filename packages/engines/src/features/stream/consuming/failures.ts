/** Decides what a failure does to its partition: a retry, a stop, or a dead letter. */

import { reasonOf } from '@quorate/patterns/base';
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import { truncate } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../runtime/errors/retry-decision.ts';
import { guardedDelay } from '../../../runtime/handlers/listeners.ts';
import type { Meter } from '../../stats/meter.ts';
import { deadLetter } from '../groups.ts';
import type { ConsumeSettings } from '../options.ts';
import type { Log } from '../storage/log.ts';
import { type Cursor, type Failure, movedTo, packFailure } from '../storage/records.ts';
import { describeEvents } from './work.ts';

const MESSAGE_MAX_LENGTH = 500;

/**
 * Returns the size of the next batch after a failure. The first retry keeps the size, because most failures are not
 * caused by an event. Later retries halve it, to find the event that fails.
 */
const sizeAfterFailure = (size: number, isFirst: boolean): number => (isFirst ? size : Math.ceil(size / 2));

interface Config<Tx> {
  readonly log: Log<Tx>;
  readonly group: string;
  readonly settings: ConsumeSettings;
  readonly meter: Meter | undefined;
}

/**
 * Handles the failures of one partition. `count`, `poison`, `stop` and `afterCommit` take the cursor from before the
 * failed events, and return the cursor to store. They never reject.
 */
export class Failures<Tx> {
  readonly #config: Config<Tx>;
  readonly #partition: number;
  readonly #nowMs: () => number;

  /** @param nowMs Estimates the store's time. */
  constructor(config: Config<Tx>, partition: number, nowMs: () => number) {
    this.#config = config;
    this.#partition = partition;
    this.#nowMs = nowMs;
  }

  async count(cursor: Cursor, events: readonly StoredStreamEvent[], error: unknown): Promise<Cursor> {
    const { log, settings } = this.#config;
    const failures = (cursor.failures ?? 0) + 1;
    const decision = decideRetry(error, {
      hasAttemptsLeft: failures < settings.attemptsMax,
      delayMs: () => this.#retryDelayMs(failures, error),
    });
    // `whenPoisoned` applies only if the handler failed on a single event. A larger batch is retried in smaller parts,
    // because any of its events may be the cause.
    if (decision.kind === 'give-up' && events.length === 1)
      return this.poison({ ...cursor, failures }, events[0]!, error);
    const failure = this.#failureOf(error);
    const message = `${this.#subject} has failed at position ${events[0]!.position} and will retry: ${failure.message}`;
    const key = `retry ${this.#config.group} ${log.name} ${failure.message}`;
    log.context.warnings.once('QUORATE_STREAM', message, {
      key,
      error,
      work: log.context.hooks.fieldsOf(describeEvents(this.#config, events, failures)),
    });
    const delayMs = decision.kind === 'retry' ? decision.delayMs : 0;
    this.#config.meter?.failure({
      outcome: 'retried',
      error: errorDetailsOf(error),
      attempt: failures,
      delayMs,
    });
    return {
      ...cursor,
      failures,
      error: this.#stored(failure),
      retryAtMs: failure.atMs + delayMs,
      sizeMax: settings.isBatched
        ? sizeAfterFailure(events.length, failures === 1 && decision.kind === 'retry')
        : undefined,
    };
  }

  async poison(cursor: Cursor, event: StoredStreamEvent, error: unknown): Promise<Cursor> {
    const { log, group, settings } = this.#config;
    if (settings.whenPoisoned === 'stop') return this.stop(cursor, event, error);
    const failure = this.#failureOf(error);
    try {
      await deadLetter(log, group, event, failure);
    } catch (problem) {
      this.warnOfRequest(problem);
      return { ...cursor, error: this.#stored(failure), retryAtMs: this.#nowMs() + settings.defaultDelayMs(1) };
    }
    const message = `${this.#subject} has dead-lettered the event at position ${event.position}: ${failure.message}`;
    this.#report(cursor, event, 'dead', error, message);
    return movedTo({ ...cursor, error: this.#stored(failure) }, event.offset);
  }

  /**
   * Emits a warning, and returns a cursor that stops the partition until `redrive()` or `skip()` is called.
   *
   * @param event The event that caused the failure, or undefined if no event did.
   */
  stop(cursor: Cursor, event: StoredStreamEvent | undefined, error: unknown): Cursor {
    const failure = this.#failureOf(error);
    const message = `${this.#subject} has stopped partition ${this.#partition} until redrive() or skip(): ${failure.message}`;
    this.#report(cursor, event, 'stuck', error, message);
    return { ...cursor, error: this.#stored(failure), isStopped: true };
  }

  /** Warns of a handler that has failed after its transaction committed. The cursor has moved, so there is no retry. */
  async afterCommit(cursor: Cursor, error: unknown): Promise<Cursor> {
    const message = `${this.#subject} has failed after its transaction, and will not retry: ${reasonOf(error)}`;
    this.#config.log.context.warnings.emit('QUORATE_STREAM', message, error);
    return cursor;
  }

  /** Warns that a request to the store has failed. Outages are left out, because the health monitor reports them. */
  warnOfRequest(error: unknown): void {
    if (isOutage(error)) return;
    this.#config.log.context.warnings.once('QUORATE_STREAM', `${this.#subject} keeps retrying: ${reasonOf(error)}`);
  }

  #report(
    cursor: Cursor,
    event: StoredStreamEvent | undefined,
    state: 'dead' | 'stuck',
    error: unknown,
    message: string,
  ): void {
    const { hooks, warnings } = this.#config.log.context;
    const attempt = Math.max(1, (cursor.failures ?? 0) + (cursor.crashes ?? 0));
    const work = describeEvents(this.#config, event === undefined ? [] : [event], attempt);
    this.#config.meter?.failure({ outcome: 'failed', error: errorDetailsOf(error), attempt });
    warnings.emit('QUORATE_STREAM', message, error, hooks.fieldsOf(work, state));
    hooks.failed(work, state, error);
  }

  get #subject(): string {
    return `the consumer ${this.#config.group} of stream ${this.#config.log.name}`;
  }

  #stored(failure: Failure): Failure {
    return packFailure(this.#config.log.context.values, failure);
  }

  #failureOf(error: unknown): Failure {
    const message = truncate(reasonOf(error), MESSAGE_MAX_LENGTH);
    return { message, atMs: this.#nowMs(), details: errorDetailsOf(error) };
  }

  #retryDelayMs(failures: number, error: unknown): number {
    const { log, settings } = this.#config;
    const { retryDelayMs, defaultDelayMs } = settings;
    return guardedDelay(
      log.context.warnings,
      'QUORATE_STREAM',
      this.#subject,
      retryDelayMs,
      defaultDelayMs,
    )(failures, error);
  }
}
