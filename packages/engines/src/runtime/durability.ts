import { withTimeout } from './async/time.ts';
import type { Context } from './context.ts';
import { REQUEST_TIMEOUT_MS } from './intercept.ts';

/** Rejects if the backend would lose accepted work in a restart. Undefined if there is nothing to check. */
export function checkDurable(
  { env, backend }: Context<unknown>,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<void> | undefined {
  const checking = backend.checkDurable?.();
  return checking && withTimeout(env, timeoutMs, 'checking the server', () => checking);
}
