import type { BackendUse } from '../ports/backend.ts';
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

/** Throws if `prepare()` has found that the server cannot hold work, so that a worker does not start in vain. */
export function expectUsable({ backend }: Context<unknown>, use: BackendUse): void {
  const refusal = backend.declareUse?.('work') ?? backend.declareUse?.(use);
  if (refusal !== undefined) throw refusal;
}
