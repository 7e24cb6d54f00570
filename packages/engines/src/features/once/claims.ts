/** Claims a key without a transaction: a lease marks the work as in progress, and a record then holds its result. */
import { Instant } from '@quorate/patterns/base';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { checkDurable } from '../../runtime/durability.ts';
import { EngineError, inProgress } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { OpenWork } from './open-work.ts';
import { type Fingerprint, recordName, replyIn } from './record.ts';
import { getUnexpired, type Retention } from './retention.ts';
import { StartMarker } from './start-marker.ts';
import { START_TIMEOUT_MS } from './start-timeout.ts';
import { storeResult, writeWithFallback } from './store-result.ts';

/** How long a caller waits for its result to be stored, unless `ttlMs` is longer. A full server still renews leases. */
const STORE_TIMEOUT_MS = 10_000;

/** The right to run the work for a key. End it with `keep` or `drop`. */
export interface Claim {
  /** The lease that protects the work. */
  readonly lease?: { readonly signal: AbortSignal };
  /**
   * Stores the result, which every later call with the key receives. If the backend refuses it, usually because of its
   * size, this stores `instead` and rejects with the refusal.
   */
  keep(reply: string, instead?: string): Promise<void>;
  /** Frees the key, so that the next call runs the work. `error` is its failure; without one, it was only postponed. */
  drop(error?: unknown): Promise<void>;
}

export interface KeyRequest {
  readonly key: string;
  readonly fingerprint: Fingerprint;
  readonly retention?: Retention | undefined;
  /** The reply for later calls if the work starts but never ends. Without it, the next call runs the work again. */
  readonly replyIfUnfinished?: string | undefined;
}

type ReplyOrClaim<Tx> = string | (Claim & { readonly lease: LockHandle<Tx> });

/** Returns the stored reply, or a claim if the key is new. Rejects with `in-progress` or `mismatch`. */
export async function claimKey<Tx>(
  context: Context<Tx>,
  request: KeyRequest,
  options: LockOptions,
): Promise<ReplyOrClaim<Tx>> {
  const checking = checkDurable(context, options.timeoutMs);
  if (checking !== undefined) await checking;
  // A claim takes several requests. If a burst sent all its first ones to a pool, the later ones would time out behind
  // them, and so would lease renewals.
  const limiter = context.limiters.pool('claim');
  if (limiter === undefined) return claimNow(context, request, options);
  let hasStarted = false;
  const start = (): Promise<ReplyOrClaim<Tx>> => {
    hasStarted = true;
    return claimNow(context, request, options);
  };
  const deadline = Instant.add(context.env.clock.monotonic(), options.timeoutMs ?? START_TIMEOUT_MS);
  return limiter.run(start, { deadline }).catch((error: unknown) => {
    if (hasStarted) throw error;
    // The limiter's error may name the key of another request.
    const message = `${request.key} timed out in the queue behind other keys: the server is not responding, or the pool is too small`;
    throw new EngineError('timed-out', message, { outcome: 'not-applied' });
  });
}

async function claimNow<Tx>(
  context: Context<Tx>,
  request: KeyRequest,
  options: LockOptions,
): Promise<ReplyOrClaim<Tx>> {
  const { key, fingerprint, retention, replyIfUnfinished } = request;
  const { records } = context.backend;
  const name = recordName(key);
  const inTime = <T>(call: () => Promise<T>): Promise<T> =>
    withTimeout(context.env, options.timeoutMs ?? REQUEST_TIMEOUT_MS, `reading the result of ${key}`, call);
  const lookUp = async (held?: LockHandle<Tx>) => {
    const stored = await inTime(() => getUnexpired(records, name, retention, 'removeIfOver', held));
    return stored && { revision: stored.revision, ...replyIn(context.values, stored, key, fingerprint)! };
  };
  const before = await lookUp();
  if (before !== undefined && before.startedBy === undefined) return before.reply;
  if (context.state(OpenWork).has(name)) {
    await context.shutdown.throttleRefusal();
    throw inProgress(key);
  }
  const admitting = context.state(CodecUse).admitWork(fingerprint.print !== '');
  if (admitting !== undefined) await admitting;
  // The steps of a saga that has started must be able to finish on a full backend.
  const held = await new Lock(context, name, options, { isNewWork: !key.startsWith('saga/') }).tryAcquire();
  if (held === undefined) {
    const finished = await lookUp();
    if (finished === undefined || finished.startedBy !== undefined) throw inProgress(key);
    return finished.reply;
  }
  // The work may have finished before we got the lease. A marker that is found now belongs to work that has died.
  let claim: Claim | undefined;
  try {
    let marker: StartMarker<Tx> | undefined;
    if (replyIfUnfinished !== undefined) {
      marker = new StartMarker(context, held, retention);
      const existing = await marker.write(fingerprint, replyIfUnfinished);
      if (existing !== undefined) return replyIn(context.values, existing, key, fingerprint)!.reply;
    } else {
      const found = await lookUp(held);
      if (found !== undefined && found.startedBy === undefined) return found.reply;
      if (found !== undefined && !(await inTime(() => records.put(name, undefined, found.revision, held))).stored)
        throw inProgress(key);
    }
    claim = claimUnder(context, held, marker, request, Math.max(STORE_TIMEOUT_MS, options.ttlMs ?? 0));
    return { ...claim, lease: held };
  } finally {
    if (claim === undefined) await held[Symbol.asyncDispose]();
  }
}

function claimUnder<Tx>(
  context: Context<Tx>,
  held: LockHandle<Tx>,
  marker: StartMarker<Tx> | undefined,
  { key, fingerprint, retention }: KeyRequest,
  timeoutMs: number,
): Claim {
  const { name } = held;
  const { running } = context.state(OpenWork);
  running.add(name);
  const write = (record: Uint8Array): Promise<void> =>
    marker?.replace(record) ??
    storeResult(context, { name, retention, under: held, isOverdue: () => held.hasEnded }, record);
  // After the timeout the write continues, and the key stays in progress meanwhile.
  const end = (writing: Promise<void> | undefined): Promise<void> => {
    const release = async (): Promise<void> => {
      try {
        await writing;
      } finally {
        running.delete(name);
        await held[Symbol.asyncDispose]();
      }
    };
    const why = 'the backend is full or unreachable, or this process was paused; retrying in the background';
    return withTimeout(context.env, timeoutMs, `storing the result of ${key}`, release, why);
  };
  return {
    keep: (reply, fallback) => end(writeWithFallback(fingerprint, { reply, fallback }, write)),
    drop: () => end(marker?.replace(undefined)),
  };
}
