/**
 * Retries the requests of a claimed run. If a request is unlikely to succeed soon, the error is thrown instead, so that
 * the run frees its slot in the worker.
 */
import { reasonOf } from '@quorate/patterns/base';
import { backoff, retry } from '../../../../runtime/async/retry.ts';
import { DENIED_MS, isDenied, isOutage, isTooLarge, LARGE_BYTES } from '../../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../../runtime/errors/engine-error.ts';
import type { Definition } from '../../options.ts';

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
 * Retries a request until this worker stops executing the run, or `isLasting` holds for the error. Giving up sooner
 * would only make another claim repeat the steps that have not been recorded.
 */
export function persist<T>(run: Run, send: () => Promise<T>, sizeBytes: number = 0): Promise<T> {
  const { context, name } = run.definition;
  let refusedAt: number | undefined;
  return retry(context.env, send, {
    delayMs: (failures) => backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } })(failures),
    retryIf: (error) => {
      if (run.isOver || context.shutdown.closed.aborted || error instanceof Postponed) return false;
      if (isLasting(error)) {
        // `isDenied` holds for a small write that was refused without a known reason. The database user's privileges
        // may be changing just now, so retry such a write for `DENIED_MS` before giving up.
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
 * That frees the slot for the worker's other runs, which may not need the refused kind of write.
 */
export const persistOrPostpone = <T>(run: Run, send: () => Promise<T>): Promise<T> =>
  persist(run, () =>
    send().catch((error: unknown) => {
      throw isFull(error) || isDenied(error, LARGE_BYTES) ? new Postponed(reasonOf(error), { cause: error }) : error;
    }),
  );
