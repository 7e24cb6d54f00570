/** Repeats the requests of a claimed run while that can help. A run that cannot proceed must free its worker's slot. */
import { reasonOf } from '@quorate/patterns/base';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { DENIED_MS, isDenied, isOutage, isTooLarge, LARGE_BYTES } from '../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../runtime/errors/engine-error.ts';
import type { Definition } from '../options.ts';

interface Run {
  readonly definition: Definition;
  readonly isOver: boolean;
}

/**
 * Thrown if the backend does not accept a write to another run for now. The run waits without a slot, and then tries
 * again.
 */
export class Postponed extends Error {}

const isFull = (error: unknown): boolean => isEngineError(error) && error.reason === 'no-space';

/** Whether the backend has refused the request itself, and not its user. That makes the run stuck. */
export const isLasting = (error: unknown): boolean =>
  !isFull(error) && (isTooLarge(error, LARGE_BYTES) || (isEngineError(error) && error.code === 'invalid-argument'));

/** Retries until the run is over, or the failure is lasting. Giving up sooner would only repeat the run's steps. */
export function persist<T>(run: Run, send: () => Promise<T>, sizeBytes: number = 0): Promise<T> {
  const { context, name } = run.definition;
  let refusedAt: number | undefined;
  return retry(context.env, send, {
    delayMs: (failures) => backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } })(failures),
    retryIf: (error) => {
      if (run.isOver || context.shutdown.closed.aborted || error instanceof Postponed) return false;
      if (isLasting(error)) {
        // A small write that is refused without a known reason may have met a change of privileges.
        const now = context.env.clock.monotonic();
        refusedAt ??= now;
        if (!isDenied(error, sizeBytes) || now - refusedAt >= DENIED_MS) return false;
      }
      // The health monitor reports outages.
      if (!isOutage(error))
        context.warnings.once('QUORATE_WORKFLOW', `workflow ${name} keeps retrying: ${reasonOf(error)}`);
      return true;
    },
  });
}

/** Like {@link persist}, for a write to another run. The worker's other runs may not need such a write. */
export const persistOrPostpone = <T>(run: Run, send: () => Promise<T>): Promise<T> =>
  persist(run, () =>
    send().catch((error: unknown) => {
      throw isFull(error) || isDenied(error, LARGE_BYTES) ? new Postponed(reasonOf(error), { cause: error }) : error;
    }),
  );
