import { retryAfterMs } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { isFailedResponse } from '../../runtime/validation/results.ts';

/**
 * Returns the result of a delivery, or throws a retryable error if it is a `Response` that is not `ok`. `fetch`
 * resolves
 * for every HTTP status, so without this check the relay would delete a message that the receiver has refused.
 */
export function rejectFailedResponse<T>({ clock }: EngineEnv, result: T): T {
  if (!isFailedResponse(result)) return result;
  const delayMs = retryAfterMs(result, () => clock.wall());
  void discardBody(result);
  const details = delayMs === undefined ? {} : { retryAfterMs: delayMs };
  throw new EngineError('unavailable', `the receiver responded with HTTP status ${result.status}`, details);
}

/** Frees the connection of a response. Never rejects: the body may already have been read, or be a Node.js stream. */
export async function discardBody({ body }: { readonly body?: unknown }): Promise<void> {
  const stream = body as { destroy?(): void; cancel(): Promise<void> } | null | undefined;
  try {
    if (stream?.destroy === undefined) await stream?.cancel();
    else stream.destroy();
  } catch {}
}
