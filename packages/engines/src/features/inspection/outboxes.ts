import type { Backend } from '../../ports/backend.ts';
import type { OutboxStatus } from '../../ports/outbox-store.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Longer than usual, because the query may have to count every message. */
const TIMEOUT_MS = 30_000;

export async function listOutboxes(
  env: EngineEnv,
  backend: Backend<never>,
  timeoutMs: number = TIMEOUT_MS,
): Promise<readonly OutboxStatus[]> {
  const { outboxes } = backend;
  if (outboxes === undefined) throw new EngineError('unsupported', `${backend.name} does not support outboxes`);
  return withTimeout(env, timeoutMs, 'listing outboxes', () => outboxes.list());
}
