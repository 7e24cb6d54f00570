/** Runs the handler of a job once, and classifies how it ended. */

import { fieldOf, Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { requestedDelayMs } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { decideRetry } from '../../runtime/errors/retry-decision.ts';
import type { Invoke } from '../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../runtime/handlers/outcome.ts';
import { CrashWatch } from '../../runtime/process/crash-watch.ts';
import { runWithin } from '../../runtime/process/lock-scopes.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { JobDefinition } from './job-definition.ts';
import { JobGroup } from './job-group.ts';
import type { AttemptResult, StoredRun } from './job-record.ts';
import { defaultStallMs } from './options.ts';

/** Returns undefined if the lease was lost. The instance that takes over then decides what becomes of the run. */
export async function runAttempt<Tx>(
  job: JobDefinition<Tx>,
  run: StoredRun,
  held: LockHandle<Tx>,
  invoke: Invoke,
): Promise<AttemptResult | undefined> {
  const { context, reporter, rules, stopped } = job;
  const { signal } = held;
  held.checkExpiry();
  // A handler that starts with an aborted signal would never receive the abort event.
  if (!job.mayStart || signal.aborted) return { kind: 'not-started' };

  const crashWatch = new CrashWatch(context.env);
  if (run.interruptions !== undefined) crashWatch.includeRejections();
  let uncaughtError: string | undefined;
  // Unlike the signal of the lock, the handler's does not abort when the lock is released after the attempt.
  const attempt = new AbortController();
  const onStopped = { handleEvent: () => held.interrupt(stopped.reason) };
  const onAborted = {
    handleEvent(): void {
      uncaughtError = crashWatch.recentError;
      reporter.aborted(signal.reason);
      attempt.abort(signal.reason);
    },
  };
  const wasAskedToStop = (): boolean => signal.aborted && fieldOf(signal.reason, 'code') !== 'timed-out';
  // An orderly shutdown is not the handler's fault, so another instance repeats the attempt, unless only one is
  // allowed.
  const isInterrupted = (): boolean =>
    wasAskedToStop() && job.isStopping && rules.attemptsMax > 1 && uncaughtError === undefined;

  const group = context.state(JobGroup);
  const stall = reporter.watchForStall(run, rules.stallMs ?? defaultStallMs(rules.calendar, run.scheduledAt));
  onAbort(stopped, onStopped);
  onAbort(signal, onAborted);
  group.handlersRunning += 1;
  try {
    await reporter.trace(
      run,
      () =>
        withRunTimeout(job, held, () =>
          invoke(
            () => reporter.describe(run),
            () => callHandler(job, run, held, attempt.signal),
          ),
        ),
      isInterrupted,
    );
    return { kind: 'done' };
  } catch (thrown) {
    if (wasAskedToStop() && !job.isStopping) return undefined;
    if (isInterrupted()) return { kind: 'interrupted', retryAfterMs: Math.ceil(requestedDelayMs(thrown)) };
    const error =
      uncaughtError !== undefined && wasAskedToStop()
        ? new Error(`the process shut down after an uncaught error: ${uncaughtError}`, { cause: thrown })
        : thrown;
    const delayMs = (): number => job.retryDelayMs(run.attempts, error);
    const decision = decideRetry(error, { hasAttemptsLeft: run.attempts < rules.attemptsMax, delayMs });
    return { kind: 'failed', error, retryAfterMs: decision.kind === 'retry' ? decision.delayMs : undefined };
  } finally {
    group.handlersRunning -= 1;
    offAbort(stopped, onStopped);
    offAbort(signal, onAborted);
    stall[Symbol.dispose]();
    crashWatch[Symbol.dispose]();
  }
}

function callHandler<Tx>(
  { context, handler }: JobDefinition<Tx>,
  run: StoredRun,
  held: LockHandle<Tx>,
  signal: AbortSignal,
): Promise<void> {
  const argument = { scheduledAt: new Date(run.scheduledAt), attempt: run.attempts, signal, held };
  return runWithin(context, held, async () => {
    await awaitOutcome(context.env, 'the handler', await handler(argument));
  });
}

/** Aborts the handler's signal after `runMaxMs`. If it has not ended after another TTL, stops waiting for it. */
async function withRunTimeout<Tx>(
  job: JobDefinition<Tx>,
  held: LockHandle<Tx>,
  call: () => Promise<void>,
): Promise<void> {
  const { runMaxMs, ttlMs } = job.settings;
  if (runMaxMs === undefined) return call();
  const { clock, timers } = job.context.env;
  const timeout = new EngineError('timed-out', `cron job ${job.name} exceeded its runMaxMs of ${runMaxMs}`);
  let timer: Disposable | undefined;
  const abandoned = new Promise<never>((_, reject) => {
    timer = timers.at(Instant.add(clock.monotonic(), runMaxMs), () => {
      held.interrupt(timeout);
      timer = timers.at(Instant.add(clock.monotonic(), ttlMs), () => reject(timeout));
    });
  });
  try {
    await Promise.race([call(), abandoned]);
  } catch (error) {
    if (held.signal.reason !== timeout) throw error;
    // Report the timeout, whichever error the handler made of its aborted signal.
    if (error === timeout || fieldOf(error, 'cause') === timeout) throw timeout;
    const retryAfterMs = fieldOf(error, 'retryAfterMs') as number;
    throw new EngineError(timeout.code, timeout.message, { cause: error, retryAfterMs });
  } finally {
    timer?.[Symbol.dispose]();
  }
}
