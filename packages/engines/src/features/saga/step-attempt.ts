/** One call of a step or compensation, with the `signal` and the `once` that it receives. */

import { ANY, fieldOf, offAbort, onAbort, rejects } from '@quorate/patterns/base';
import type { SagaDirection, SagaRecord } from '@quorate/patterns/transactions';
import { retry } from '../../runtime/async/retry.ts';
import { settle } from '../../runtime/async/settled.ts';
import type { Context } from '../../runtime/context.ts';
import { isOutage } from '../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import type { HandlerRun, Invoke } from '../../runtime/handlers/handlers.ts';
import { awaitOutcome, notDone } from '../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { CrashWatch } from '../../runtime/process/crash-watch.ts';
import { boundary, checked, NAME_MAX_BYTES } from '../../runtime/validation/arguments.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { once } from '../once/once.ts';
import { recordName } from '../once/record.ts';
import type { StepTools } from './steps.ts';

const TOOLS = boundary<StepTools<unknown>>('step', { once: rejects(ANY) });
/** Longer than the `once` claim of a crashed process lasts on any backend. */
const BLOCKED_MAX_MS = 60_000;
const BLOCKED_RETRY_MS = 1000;

const onceKeyOf = (key: string): string =>
  new TextEncoder().encode(key).length > NAME_MAX_BYTES ? `saga/${fingerprintOf([key])}` : key;

/** The record that holds the result of `once` for the step attempt with this idempotency key. */
export const onceRecordOf = (key: string): string => recordName(onceKeyOf(key));

/** What the attempts of one saga and its execution tell each other, beyond what passes through the kernel. */
export interface StepFindings {
  /** The saga's last attempt, once its steps have ended. */
  lastStarted?: (SagaRecord<unknown, unknown> & { readonly kind: 'started' }) | undefined;
  /** The idempotency keys of the attempts that have used `once`. */
  readonly onceKeys: Set<string>;
  /** What the last failed attempt threw. */
  error?: unknown;
  /** For each direction, the last attempt that failed in this process. Unlike `error`, it outlasts the journal's write. */
  failures?: { readonly [Direction in SagaDirection]?: { readonly step: string | undefined; readonly error: unknown } };
  /** Whether a shutdown has interrupted the current step before. */
  wasInterrupted?: boolean;
  /** Set if an attempt was interrupted by a shutdown that followed an uncaught error. */
  hasCrashed?: boolean;
}

export class StepAttempt<Tx> {
  readonly #context: Context<Tx>;
  readonly #lease: LockHandle<Tx>;
  readonly #key: string;
  readonly #findings: StepFindings;
  /** The lease serves all sagas of this instance and may last for days. A step's listeners must not pile up on it. */
  readonly #controller = new AbortController();
  /** Whether a `once` call is in progress or has succeeded. */
  #hasCalledOnce = false;
  readonly #onceCalls: Promise<unknown>[] = [];
  #hasEnded = false;

  constructor(context: Context<Tx>, lease: LockHandle<Tx>, key: string, findings: StepFindings) {
    this.#context = context;
    this.#lease = lease;
    this.#key = key;
    this.#findings = findings;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get mayHaveWritten(): boolean {
    return this.#hasCalledOnce;
  }

  /** Also waits for `once` calls in progress, whose writes must not follow the next attempt or the compensation. */
  async run<T>(described: StoredWork, work: (tools: StepTools<Tx>) => T | Promise<T>): Promise<T> {
    const [lease, findings] = [this.#lease, this.#findings];
    const crashWatch = new CrashWatch(this.#context.env);
    if (findings.wasInterrupted === true) crashWatch.includeRejections();
    const abort = {
      handleEvent: (): void => {
        findings.hasCrashed = crashWatch.recentError !== undefined;
        this.#controller.abort(lease.signal.reason);
      },
    };
    if (lease.signal.aborted) abort.handleEvent();
    else onAbort(lease.signal, abort);
    const run: HandlerRun = { feature: 'saga', name: described.name, isAtLeastOnce: true, asyncContext: 'current' };
    const start = async (invoke: Invoke): Promise<T> => {
      lease.checkExpiry();
      lease.signal.throwIfAborted();
      return invoke(
        () => described,
        async () => {
          // A repeated call is like the attempt of another process, whose `once` finds the stored result.
          this.#hasCalledOnce = false;
          const result = await work(
            checked<StepTools<Tx>>({ signal: this.signal, once: (fn) => this.#once(fn) }, TOOLS),
          );
          if (isFailedSaga(result))
            throw notDone('the step', `a saga that is ${result.kind}: throw a SagaRefusal unless it has completed`);
          return awaitOutcome(this.#context.env, 'the step', result);
        },
      );
    };
    try {
      return await this.#context.handlers.run(run, start);
    } catch (error) {
      findings.error = error;
      const direction = described.isCompensation === true ? 'back' : 'forward';
      findings.failures = { ...findings.failures, [direction]: { step: described.step, error } };
      throw error;
    } finally {
      this.#hasEnded = true;
      await Promise.allSettled(this.#onceCalls);
      offAbort(lease.signal, abort);
      crashWatch[Symbol.dispose]();
    }
  }

  /**
   * All `once` calls of an attempt have the same key, because numbering them would repeat the work of a step that
   * retries internally. A second call is rejected, because such a retry cannot be told from a loop over several items.
   */
  async #once<T>(fn: (tx: Tx) => T | Promise<T>): Promise<T> {
    const [context, lease, key] = [this.#context, this.#lease, this.#key];
    if (this.#hasEnded)
      throw invalid(`${key} called once() after the step had ended, so it did not run: await it inside the step`);
    if (this.#hasCalledOnce) {
      const message = `${key} called once() a second time, so it did not run: use one call, or split the step`;
      // The outcome is `unknown` so that the writes of the first call are compensated.
      throw new EngineError('invalid-argument', message, { outcome: 'unknown' });
    }
    this.#hasCalledOnce = true;
    this.#findings.onceKeys.add(key);
    const fenced = async (tx: Tx): Promise<T> => {
      if (context.backend.transactions !== undefined) await lease.guard(tx);
      else if (lease.hasEnded) throw new EngineError('lease-lost', `${key} was handed over to another instance`);
      return fn(tx);
    };
    try {
      const call = this.#onceWhenUnblocked(fenced);
      this.#onceCalls.push(call);
      return await call;
    } catch (error) {
      this.#hasCalledOnce = false;
      throw error;
    }
  }

  /**
   * The `once` claim of the saga's previous runner may outlast its lease, other sagas may occupy every connection, and
   * serializable transactions may conflict. None of these is a failure of the step, so they do not use its attempts.
   */
  #onceWhenUnblocked<T>(fn: (tx: Tx) => Promise<T>): Promise<T> {
    const { env } = this.#context;
    const since = env.clock.monotonic();
    let hasStarted = false;
    let blockedBy: EngineError | undefined;
    const work = (tx: Tx): Promise<T> => {
      hasStarted = true;
      return fn(tx);
    };
    const attempt = async (): Promise<T> => {
      // Even after the step has ended, wait for the work of a previous runner, which may have to be compensated.
      if (this.#hasEnded && blockedBy !== undefined && blockedBy.code !== 'in-progress') throw blockedBy;
      return this.#withConnection(() => onceIgnoringExpired(this.#context, this.#key, work));
    };
    const retryIf = (error: unknown): boolean => {
      if (!(error instanceof EngineError) || (this.#hasEnded && error === blockedBy)) return false;
      blockedBy = error;
      const isConflict = error.reason === 'serialization-failure';
      const isBlocked = hasStarted ? isConflict : error.code === 'in-progress' || isOutage(error);
      return isBlocked && env.clock.monotonic() - since < BLOCKED_MAX_MS;
    };
    return retry(env, attempt, { delayMs: BLOCKED_RETRY_MS, retryIf, signals: [this.signal] });
  }

  /**
   * Hundreds of steps may continue together after an outage, and lease renewals would wait behind their transactions.
   */
  async #withConnection<T>(transaction: () => Promise<T>): Promise<T> {
    const limiter = this.#context.limiters.pool('step transaction');
    if (limiter === undefined) return transaction();
    // The errors of the application's work must not count as timeouts of the pool.
    const result = await limiter.run(() => settle(transaction()), { signals: [this.signal] });
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }
}

/** Whether a step returned the result of another saga, which has not completed. */
const isFailedSaga = (result: unknown): result is { readonly kind: string } =>
  ['compensated', 'stuck'].includes(fieldOf(result, 'kind') as string) && typeof fieldOf(result, 'why') === 'string';

/** An expired result belongs to an earlier saga with the same id, so the work runs again. */
async function onceIgnoringExpired<Tx, T>(context: Context<Tx>, key: string, fn: (tx: Tx) => Promise<T>): Promise<T> {
  let hasRun = false;
  const work = (tx: Tx): Promise<T> => {
    hasRun = true;
    return fn(tx);
  };
  const result = await once(context, onceKeyOf(key), work, {});
  if (hasRun || context.backend.records.removeIfOver === undefined) return result;
  try {
    await withTimeouts(context.env, context.backend.records).removeIfOver?.(onceRecordOf(key));
  } catch (error) {
    // With an old schema, or without the privilege to delete, nothing expires.
    if (error instanceof EngineError && !error.retryable) return result;
    throw error;
  }
  // Ask again in any case, because another process may have just deleted the record.
  return once(context, onceKeyOf(key), fn, {});
}
