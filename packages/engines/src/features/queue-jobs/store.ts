import type { QueueStore } from '../../ports/queue-store.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { checkInteger } from '../../runtime/validation/arguments.ts';

export function queueStoreOf<Tx>({ backend }: Context<Tx>): QueueStore<Tx> {
  if (backend.queues !== undefined) return backend.queues;
  const message = `${backend.name} does not support job queues: use postgres(), mysql(), sqlite(), redis(), quorate() or memory()`;
  throw new EngineError('unsupported', message);
}

const SHARDS_MAX = 256;

/**
 * Validates a queue's `shards` option, and returns whether it is above 1. If so, it declares the number to the store.
 */
export function declareShards<Tx>(context: Context<Tx>, queue: string, shards: number | undefined): boolean {
  if (checkInteger('shards', shards ?? 1, 1, SHARDS_MAX) === 1) return false;
  queueStoreOf(context).declareShards?.(queue, shards!);
  return true;
}

export const noTransactions = <Tx>({ backend }: Context<Tx>): EngineError =>
  new EngineError('unsupported', `queues on ${backend.name} cannot take part in a transaction`);
