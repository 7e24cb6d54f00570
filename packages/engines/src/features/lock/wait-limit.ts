/** Implements `waitMaxMs`, and the cancellation of locks that consist of several leases. */
import { after } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { Context } from '../../runtime/context.ts';
import { asUnknown, EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';

import { WaitQueues } from './wait-queues.ts';

const RELEASE_WAIT_MS = 250;
const LOSSES_MAX = 10;

/** Options of a call that waits for the backend. */
export interface AcquireOptions {
  /** Cancels the call, which then rejects with the signal's reason and leaves the wait queue. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of a call that waits for a lock or a permit. */
export interface LockAcquireOptions extends AcquireOptions {
  /**
   * Maximum wait in milliseconds, after which the call rejects with `timed-out`. The message says whether this process
   * holds the lock, another one does, or the backend did not respond. Unlimited by default.
   *
   * Under heavy contention, prefer it to a timeout signal. If the queue takes longer than this, a backend that keeps
   * the order grants the lock to waiters that are about to time out, and throughput drops. Raise it, or use
   * `tryAcquire()`.
   */
  readonly waitMaxMs?: number | undefined;
}

export interface Wanted {
  /** The name that the caller used. */
  readonly name: string;
  /** The names of the leases that it consists of. */
  readonly locks: readonly string[];
  /** Whether this process holds it. */
  isOurs(): boolean;
  /** Quorate's own waits are never refused for lack of memory. */
  readonly isInternal?: boolean;
}

/** An acquisition holds about as much as a plain call with a value of this length. */
export const LOCK_CALL_LENGTH = 1000;

/** Calls `work` with a signal that aborts when the caller's does, or when `waitMaxMs` has passed. */
export function withWaitLimit<Tx, T>(
  context: Context<Tx>,
  { signal, waitMaxMs }: LockAcquireOptions,
  wanted: Wanted,
  work: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  const wait = (): Promise<T> =>
    waitMaxMs === undefined ? promiseOf(() => work(signal)) : waitWithin(context, signal, waitMaxMs, wanted, work);
  return wanted.isInternal === true ? wait() : context.pendingCalls.run(LOCK_CALL_LENGTH, wait);
}

async function waitWithin<Tx, T>(
  context: Context<Tx>,
  signal: AbortSignal | undefined,
  waitMaxMs: number,
  wanted: Wanted,
  work: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (waitMaxMs === 0)
    throw invalid(
      'waitMaxMs must be > 0, because acquiring needs a request to the backend: use tryAcquire() of a lock or semaphore to avoid waiting',
    );
  checkAbove('waitMaxMs', waitMaxMs, 0);
  signal?.throwIfAborted();
  const either = new AbortController();
  const abort = { handleEvent: () => either.abort(signal?.reason) };
  onAbort(signal, abort);
  const { env } = context;
  const queues = context.state(WaitQueues);
  const began = { progress: queues.progress, isBehind: wanted.locks.some((lock) => !queues.isEmpty(lock)) };
  const end = Instant.add(env.clock.monotonic(), waitMaxMs);
  queues.noteDeadline(either.signal, () => end - env.clock.monotonic());
  const timer = env.timers.at(end, () => either.abort(timeoutError(context, wanted, waitMaxMs, began)));
  try {
    return await work(either.signal);
  } finally {
    timer[Symbol.dispose]();
    offAbort(signal, abort);
  }
}

function timeoutError<Tx>(
  context: Context<Tx>,
  wanted: Wanted,
  waitMaxMs: number,
  began: { readonly progress: number; readonly isBehind: boolean },
): EngineError {
  const { name, locks } = wanted;
  const { holdings, backend } = context;
  const queues = context.state(WaitQueues);
  const notFree = (why: string): EngineError =>
    new EngineError('timed-out', `${name} was not free within ${waitMaxMs} ms: ${why}`, { outcome: 'not-applied' });
  if (wanted.isOurs()) return notFree('this process already holds it; release it, or pass its handle along');
  const isBehindHolder = holdings.named(locks).some((held) => queues.hasWaiters(held.name));
  const failure = locks.map((lock) => queues.failureOf(lock)).find(Boolean);
  if (locks.some((lock) => queues.isHeldElsewhere(lock)))
    return notFree(
      failure ? `another process held it, and then the backend failed: ${failure.message}` : 'another process holds it',
    );
  // Locks are also lost during an outage, so progress alone does not show that the backend is responding.
  const hasMoved = queues.progress > began.progress && Object(failure).code !== 'unavailable';
  if (isBehindHolder || (hasMoved && began.isBehind))
    return notFree('other callers in this process were ahead in the queue');
  const why = backend.leases.unavailableReason ?? failure?.message ?? 'it is slow or unreachable';
  const message = `${name} was not acquired within ${waitMaxMs} ms, and may be free: the backend did not respond in time: ${why}`;
  return new EngineError('timed-out', message, {
    outcome: 'not-applied',
    cause: hasMoved ? undefined : new EngineError('unavailable', 'no response', { cause: failure }),
  });
}

/**
 * Bounds the restarts of a lock with several leases. It starts over when one is lost, and a TTL shorter than two round
 * trips is lost every time.
 *
 * @param losses Counted since a lease was last renewed, so that separate outages do not add up.
 */
export function checkLosses(name: string, losses: number): void {
  if (losses < LOSSES_MAX) return;
  const message = `${name}: one of its leases expired before its first renewal, ${losses} times in a row: the backend is too slow or often unreachable; use a longer ttlMs`;
  throw new EngineError('unavailable', message, { outcome: 'not-applied' });
}

/**
 * Releases the other leases of a lock after one failed with `error`, and returns the error for the caller. If a release
 * fails too, the outcome becomes `unknown`.
 */
export async function releaseAfterError(
  parts: { release(): Promise<void> },
  error: unknown,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  try {
    await parts.release();
    return error;
  } catch {
    return error instanceof EngineError && error !== signal?.reason ? asUnknown(error) : error;
  }
}

/** When `signal` aborts, waits briefly for the acquired leases to be released, but not for a silent backend. */
export function withPromptCancel<Tx, T extends AsyncDisposable>(
  { env, shutdown }: Context<Tx>,
  signal: AbortSignal | undefined,
  acquiring: Promise<T>,
): Promise<T> {
  if (signal === undefined) return acquiring;
  return new Promise((resolve, reject) => {
    let timer: Disposable | undefined;
    const leave = (): void => {
      reject(signal.reason);
      void shutdown.track(acquiring.then((held) => held[Symbol.asyncDispose]()));
    };
    const abort = {
      handleEvent(): void {
        timer = after(env, RELEASE_WAIT_MS, leave);
      },
    };
    const end = (): void => {
      timer?.[Symbol.dispose]();
      offAbort(signal, abort);
    };
    onAbort(signal, abort);
    acquiring.then(end, end);
    acquiring.then(resolve, reject);
  });
}
