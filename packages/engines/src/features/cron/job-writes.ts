/** The writes of a scheduler that must survive an outage: registering the job, claiming a run, recording its result. */
import { type Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { retry } from '../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isDenied, isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { JobDefinition } from './job-definition.ts';
import { JobGroup } from './job-group.ts';
import {
  type AttemptResult,
  type Claim,
  claim,
  declare,
  finish,
  type JobRecord,
  register,
  type StoredRun,
} from './job-record.ts';
import type { Snapshot } from './job-store.ts';

/** A reading of the server's clock, and the moment at which it was received. */
export interface ServerTime {
  readonly now: number;
  readonly at: Instant;
}

/** The record, as it was read or written at `at`. */
export interface Recent {
  readonly snapshot: Snapshot;
  readonly at: Instant;
}

/** How long a record is reused instead of being read again. After a failover, another may have its revision. */
const RECORD_FRESH_MS = 3000;
/** How long a reading of the server's clock is reused. */
const TIME_FRESH_MS = 200;
/** A request is tried this often even while the instance is shutting down. */
const ATTEMPTS_MIN = 4;
/** Until a result is recorded, another instance may take the run for crashed. So the retries stay frequent. */
const RECORD_DELAY_MAX_MS = 400;
/** Permission errors are retried for about a minute, because privileges may be revoked and granted again. */
const DENIALS_MAX = 150;

export const isFresh = (recent: Recent | undefined, now: Instant): recent is Recent =>
  recent !== undefined && now - recent.at < RECORD_FRESH_MS;

/** Stores the job's schedule and options, retrying until the coordinator closes. Returns the server's time. */
export function registerJob<Tx>(job: JobDefinition<Tx>): Promise<number> {
  const { context, store } = job;
  const write = async (): Promise<number> => {
    const now = await store.now();
    await store.update((record) => declare(record, job.rules, now));
    return now;
  };
  const { closing } = context.shutdown;
  return retry(context.env, () => context.state(JobGroup).requests.run(write), {
    delayMs: job.requestDelayMs,
    retryIf: (error) => isTransient(error) && !closing.aborted,
    signals: [closing],
  });
}

interface Claimed extends Claim {
  readonly time: ServerTime;
  /** The earlier state of `run`, if this is not its first start. */
  readonly previous?: StoredRun | undefined;
}

export interface ClaimedRun extends Claimed {
  readonly written: Recent;
}

/**
 * Claims what is due. It retries for as long as the lease lasts, because a claim with an unknown outcome would later
 * count as a crashed attempt.
 *
 * @param seen What the scheduler read when it found the job due.
 * @param queuedSince When this instance began to wait for the lease.
 */
export async function claimRun<Tx>(
  job: JobDefinition<Tx>,
  held: LockHandle<Tx>,
  seen: ServerTime & { readonly snapshot: Snapshot },
  queuedSince: number,
): Promise<ClaimedRun> {
  const { context, rules, store } = job;
  const { env } = context;
  const token = String(held.token);
  const ageMs = env.clock.monotonic() - seen.at;
  const now = ageMs < TIME_FRESH_MS ? seen.now + ageMs : await store.now();
  const time = { now, at: env.clock.monotonic() };
  let claimed: Claimed | undefined;
  const write = async (attempt: number): Promise<Snapshot> => {
    // Asking the holder to stop does not end the lease, so the delay ends early only for a signal that aborts during
    // it.
    if (attempt > 1) {
      await sleepUnlessAborted(env, job.requestDelayMs(attempt - 1), held.signal.aborted ? undefined : held.signal);
      if (held.hasEnded) held.signal.throwIfAborted();
    }
    // Use the cached record only once. If it is stale, every write with it conflicts, and may time out doing so.
    const cached = claimed === undefined ? seen.snapshot : undefined;
    return store.update(
      (record) => {
        // An earlier write may have taken effect although its response was lost.
        const exhausted =
          claimed?.exhausted && record?.runs.find(({ outcome, endedAt }) => outcome === 'failed' && endedAt === now);
        const last = record?.runs.at(-1);
        const next = claim(register(record, rules, now), rules, now, token, time.at - queuedSince);
        const isRestart = last !== undefined && last.scheduledAt === next.run?.scheduledAt;
        const previous = last?.token === token ? claimed?.previous : isRestart ? last : undefined;
        claimed = { ...(exhausted && { exhausted }), ...next, time, previous };
        return next.record;
      },
      held,
      cached,
    );
  };
  const snapshot = await retry(env, write, {
    delayMs: 0,
    retryIf: (error, failures) => isTransient(error) && !held.hasEnded && !(job.isStopping && failures >= ATTEMPTS_MIN),
  });
  return { ...claimed!, written: { snapshot, at: time.at } };
}

/**
 * Records the result of an attempt. This needs no lease: an instance that takes over changes the record's token first.
 * During a shutdown, a completed run is retried for one TTL, and any other result only briefly.
 *
 * Returns the record as it was written, unless the result could not be recorded.
 */
export async function recordResult<Tx>(
  job: JobDefinition<Tx>,
  token: bigint,
  result: AttemptResult,
  endedAt: number,
  claimed?: Recent,
): Promise<Recent | undefined> {
  const { env, limiters, shutdown } = job.context;
  const { closed } = shutdown;
  const deadline = env.clock.monotonic() + (result.kind === 'done' ? job.settings.ttlMs : 0);
  const finished = (record: JobRecord | undefined) =>
    record && finish(record, String(token), result, endedAt, job.rules);
  const write = async (earlier?: Recent): Promise<Recent> => {
    const at = env.clock.monotonic();
    const snapshot = await job.store.update(finished, undefined, isFresh(earlier, at) ? earlier.snapshot : undefined);
    return { snapshot, at };
  };
  let lastError: EngineError | undefined;
  let denials = 0;
  let mustReport = result.kind === 'done';
  // It also listens to `closed`, because the process may exit right after that event.
  const unrecorded = {
    handleEvent(): void {
      if (!mustReport) return;
      mustReport = false;
      const cause = lastError ?? new EngineError('timed-out', 'the backend did not respond before close() ended');
      const message = `cron job ${job.name} completed, but may run again because its result could not be recorded: ${cause.message}`;
      job.reporter.error(new EngineError(cause.code, message, { reason: cause.reason, cause }));
    },
  };
  const retryIf = (error: unknown, failures: number): boolean => {
    const mayRecover = isTransient(error) || (isDenied(error) && ++denials < DENIALS_MAX);
    lastError = mayRecover ? (error as EngineError) : undefined;
    const isOutOfTime = closed.aborted || (job.isStopping && env.clock.monotonic() > deadline);
    return mayRecover && !(isOutOfTime && failures >= ATTEMPTS_MIN);
  };
  if (!closed.aborted) onAbort(closed, unrecorded);
  try {
    return await retry(env, (attempt) => (attempt === 1 ? write(claimed) : limiters.retries.run(() => write())), {
      delayMs: (failures) => Math.min(job.requestDelayMs(failures), RECORD_DELAY_MAX_MS),
      retryIf,
    });
  } catch (error) {
    if (error !== lastError) throw error;
    unrecorded.handleEvent();
    return undefined;
  } finally {
    offAbort(closed, unrecorded);
  }
}
