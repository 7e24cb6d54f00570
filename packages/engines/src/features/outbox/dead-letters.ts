import type { OutboxStore } from '../../ports/outbox-store.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import { prepareToForget } from './dead-letter-errors.ts';
import { NewMessages } from './relay-config.ts';

/** Throws `unsupported` if the backend has no outboxes. */
export function outboxStoreOf<Tx>({ backend }: Context<Tx>): OutboxStore<Tx> {
  const { outboxes } = backend;
  if (outboxes !== undefined) return outboxes;
  const message = `${backend.name} does not support outboxes, which need transactions: use the PostgreSQL, MySQL or SQLite database that holds your data`;
  throw new EngineError('unsupported', message);
}

/**
 * Requeues or deletes the dead letters of `key`, and unblocks the messages behind them. Returns their number.
 *
 * @param through Does nothing if one of them has a greater position.
 */
export async function unblockKey(
  context: Context<unknown>,
  outbox: string,
  key: string,
  action: 'retry' | 'drop',
  timeoutMs: number = REQUEST_TIMEOUT_MS,
  through?: number,
): Promise<number> {
  checkName(key, 'key');
  const store = withTimeouts(context.env, outboxStoreOf(context), timeoutMs);
  const unpark = async (): Promise<number> => {
    const forgetErrors = await prepareToForget(context, outbox, key, timeoutMs);
    const count = await store.unpark(outbox, key, action === 'drop', through);
    if (count > 0 || through === undefined) await forgetErrors();
    return count;
  };
  const count = await context.limiters
    .calls('outbox')
    .run(unpark, { what: `${key} of ${outbox}`, shedAfterMs: timeoutMs });
  context.state(NewMessages).notify(outbox);
  return count;
}
