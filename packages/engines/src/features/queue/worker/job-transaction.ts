/** Completes a job in a transaction of the application, and protects that transaction from the worker's renewals. */
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { ClaimedQueueJob, QueueClaim, QueueStore } from '../../../ports/queue-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { awaitOutcome, checkOutcome } from '../../../runtime/handlers/outcome.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { acquireTransactionSlot } from '../../../runtime/limiter/transaction-slots.ts';
import { callSynchronously, syncStoresOf } from '../../../runtime/sync-stores.ts';
import { checkFunction, clampDuration } from '../../../runtime/validation/arguments.ts';
import { type QueueSchema, validated, validateSynchronously } from '../../queue-jobs/schema.ts';
import { noTransactions } from '../../queue-jobs/store.ts';
import type { WorkSettings } from '../options.ts';

const CALLBACK = 'the callback of job.transaction()';

/**
 * Determines when a worker pins its claims. A worker starts with `if-needed`. It switches to one of the other policies
 * when a serialization failure shows that the application's transactions use a snapshot.
 *
 * - `if-needed`: before `job.transaction()`, if the store considers it necessary.
 * - `transactions`: before every `job.transaction()`.
 * - `handlers`: before the handler starts, because the failure was in a transaction that a handler began itself.
 */
export type PinPolicy = 'if-needed' | 'transactions' | 'handlers';

/** The part of an attempt that its transactions use. */
interface Attempt<Tx> {
  readonly config: {
    readonly context: Context<Tx>;
    readonly name: string;
    readonly store: QueueStore<Tx>;
    readonly resultSchema?: QueueSchema | undefined;
    readonly settings: WorkSettings;
  };
  readonly shared: { pins: PinPolicy };
  readonly id: string;
  readonly job: ClaimedQueueJob;
  readonly claim: QueueClaim;
  readonly lastClaim: QueueClaim;
  readonly signal: AbortSignal;
  readonly since: Instant;
  readonly runMaxMs: number;
  readonly renewal: Promise<void> | undefined;
  pin: 'none' | 'pinning' | 'pinned';
  mayBeCompleted: boolean;
  resultText(result: unknown): string | undefined;
}

/** Runs `work` and completes the job in one transaction. */
export async function runTransaction<Tx>(attempt: Attempt<Tx>, work: (tx: Tx) => unknown): Promise<unknown> {
  checkFunction('work', work);
  const { context, store } = attempt.config;
  const { transactions, syncTransactions, meters } = context.backend;
  if (syncTransactions !== undefined)
    return syncTransactions.run((tx) => {
      const result = checkOutcome(context.env, CALLBACK, callSynchronously(CALLBACK, work, tx));
      completeSynchronously(attempt, tx, result);
      return result;
    }, attempt.signal);
  if (transactions === undefined || store.completeWithin === undefined) throw noTransactions(context);
  const slot = await acquireTransactionSlot(context.env, meters?.pool, Instant.add(attempt.since, attempt.runMaxMs));
  if (slot === undefined)
    throw new EngineError('timed-out', 'no connection became free for the transaction', { outcome: 'not-applied' });
  try {
    await pinClaim(attempt);
    attempt.signal.throwIfAborted();
    return await transactions.run(async (tx) => {
      const result = await slot.run(async () => awaitOutcome(context.env, CALLBACK, await work(tx)));
      await completeWithin(attempt, tx, result, attempt.config.settings.ttlMs);
      return result;
    });
  } finally {
    slot[Symbol.dispose]();
  }
}

export async function completeWithin<Tx>(
  attempt: Attempt<Tx>,
  tx: Tx,
  result: unknown,
  idleMaxMs?: number,
): Promise<void> {
  const { context, name, store, resultSchema } = attempt.config;
  if (store.completeWithin === undefined) throw noTransactions(context);
  const output = resultSchema ? await validated(resultSchema, result, 'the result') : result;
  attempt.mayBeCompleted = true;
  try {
    if (await store.completeWithin(tx, name, attempt.lastClaim, attempt.resultText(output), idleMaxMs)) return;
  } catch (error) {
    if (error instanceof EngineError && error.reason === 'serialization-failure' && attempt.shared.pins !== 'handlers')
      attempt.shared.pins = idleMaxMs === undefined ? 'handlers' : 'transactions';
    throw error;
  }
  throw claimLost(attempt);
}

export function completeSynchronously<Tx>(attempt: Attempt<Tx>, tx: Tx, result: unknown): void {
  const { context, name, resultSchema } = attempt.config;
  const output = resultSchema ? validateSynchronously(resultSchema, result, 'the result') : result;
  attempt.mayBeCompleted = true;
  if (!syncStoresOf(context, tx).queues.complete(name, attempt.lastClaim, attempt.resultText(output)))
    throw claimLost(attempt);
}

function claimLost<Tx>(attempt: Attempt<Tx>): EngineError {
  const message = `job ${attempt.id} of queue ${attempt.config.name} is no longer claimed by this attempt: roll back this transaction`;
  return new EngineError('lease-lost', message);
}

/**
 * Pins the attempt's claim if the store needs that: later renewals then leave the job's row unchanged. Call it before
 * beginning a transaction that completes the job. A transaction with a snapshot fails if the row changes meanwhile.
 */
export async function pinClaim<Tx>(attempt: Attempt<Tx>): Promise<void> {
  const { context, name, store, settings } = attempt.config;
  if (store.pin === undefined || attempt.pin !== 'none') return;
  const terms = {
    ttlMs: settings.ttlMs,
    maxMs: clampDuration(attempt.runMaxMs + settings.ttlMs),
    isForced: attempt.shared.pins !== 'if-needed',
  };
  let isPinned = false;
  attempt.pin = 'pinning';
  try {
    await attempt.renewal;
    isPinned = await withTimeout(context.env, REQUEST_TIMEOUT_MS, `request for queue ${name}`, () =>
      store.pin!(name, attempt.claim, terms),
    );
  } finally {
    attempt.pin = isPinned ? 'pinned' : 'none';
  }
}

/**
 * Checks that the handler has committed the transaction in which it completed the job, and throws if not. A commit
 * after this check is harmless: it ends the claim, so the store rejects the worker's report of the failed attempt.
 */
export async function checkCommitted<Tx>(attempt: Attempt<Tx>): Promise<void> {
  const { context, name, store } = attempt.config;
  const [stored] = await withTimeout(context.env, REQUEST_TIMEOUT_MS, `request for queue ${name}`, () =>
    store.get(name, [attempt.job.id], 0),
  ).catch((cause: unknown) => {
    // The error is wrapped so that the attempt is retried. A non-retryable read error would dead-letter the job.
    throw new Error(`could not check whether the job's transaction has committed: ${reasonOf(cause)}`, { cause });
  });
  if (stored === undefined || stored.state === 'completed') return;
  throw new Error('the handler returned, but the transaction that completes the job has not been committed');
}
