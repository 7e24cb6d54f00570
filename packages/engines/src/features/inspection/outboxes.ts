import type { Backend } from '../../ports/backend.ts';
import type { OutboxEngine, OutboxStatus } from '../../ports/outbox-store.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** All messages may have to be counted. */
const ANSWER_MS = 30_000;

export async function listOutboxes(
  env: EngineEnv,
  engine: Backend<never>,
  timeoutMs: number = ANSWER_MS,
): Promise<readonly OutboxStatus[]> {
  const { outboxes } = engine as OutboxEngine<never>;
  if (outboxes?.list === undefined) throw new EngineError('unsupported', `${engine.name} does not support outboxes`);
  return withTimeout(env, timeoutMs, 'listing outboxes', () => outboxes.list!());
}
