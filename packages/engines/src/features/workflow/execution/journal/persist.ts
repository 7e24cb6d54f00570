/**
 * Retries the requests of a claimed run. If a request is unlikely to succeed soon, the error is thrown instead, so that
 * the run frees its slot in the worker.
 */
import { reasonOf } from '@quorate/patterns/base';
import { promiseOf } from '../../../../runtime/async/promise-of.ts';
import { backoff, retry } from '../../../../runtime/async/retry.ts';
import { DENIED_MS, isDenied, isOutage, isTooLarge, LARGE_BYTES } from '../../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../../runtime/errors/engine-error.ts';
import type { Definition } from '../../definition/options.ts';

interface Run {
  readonly definition: Definition;
  readonly isOver: boolean;
}

/**
 * Thrown if the backend refuses a write to another run for now, because it is full or denies access. The writing run is
 * released, which frees its worker's slot, and tries again later.
 */
export class Postponed extends Error {}

const isFull = (error: unknown): boolean => isEngineError(error) && error.reason === 'no-space';

/**
 * Whether the backend has refused a request as invalid or too large, so that a retry cannot help. That makes the run
 * stuck. A lack of privileges or of space does not count.
 */
export const isLasting = (error: unknown): boolean =>
  !isFull(error) && (isTooLarge(error, LARGE_BYTES) || (isEngineError(error) && error.code === 'invalid-argument'));

/**
 * Retries a request until it succeeds, this worker stops executing the run, or the error is permanent (`isLasting`).
 * Giving up sooner would not help: the next worker to claim the run would repeat the steps that have not been recorded.
 */
export function persist<T>(run: Run, send: () => Promise<T>, sizeBytes: number = 0): Promise<T> {
  // Nearly every request succeeds, so the retries are set up only after a failure.
  return promiseOf(send).catch((error: unknown) => retryAfter(error, run, send, sizeBytes));
}

/** Like {@link persist}, for a request whose first attempt has ended with `failure`. */
export function retryAfter<T>(failure: unknown, run: Run, send: () => Promise<T>, sizeBytes: number): Promise<T> {
  const { context, name } = run.definition;
  let refusedAt: number | undefined;
  return retry(context.env, (number) => (number === 1 ? Promise.reject(failure) : send()), {
    delayMs: (failures) => backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } })(failures),
    retryIf: (error) => {
      if (run.isOver || context.shutdown.closed.aborted || error instanceof Postponed) return false;
      if (isLasting(error)) {
        // `isLasting` counts a refusal without a known reason as "too large". If the write is small (`isDenied`), the
        // cause may instead be a brief change of the database user's privileges. So retry such a write for `DENIED_MS`.
        const now = context.env.clock.monotonic();
        refusedAt ??= now;
        if (!isDenied(error, sizeBytes) || now - refusedAt >= DENIED_MS) return false;
      }
      // An outage needs no warning here, because the health monitor reports it.
      if (!isOutage(error))
        context.warnings.once('QUORATE_WORKFLOW', `workflow ${name} keeps retrying: ${reasonOf(error)}`);
      return true;
    },
  });
}

/**
 * Like {@link persist}, for a write to a parent or a child. Throws `Postponed` if the backend is full or denies access.
 * The worker then releases this run and has room for other runs, whose writes the backend may still accept.
 */
export const persistOrPostpone = <T>(run: Run, send: () => Promise<T>): Promise<T> =>
  persist(run, () =>
    send().catch((error: unknown) => {
      throw isFull(error) || isDenied(error, LARGE_BYTES) ? new Postponed(reasonOf(error), { cause: error }) : error;
    }),
  );
