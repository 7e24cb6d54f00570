import type { CallContext } from '@quorate/patterns/resilience';
import { callable, checkFunction, checkOptions, count, positive, type Rules, runtime } from '../platform/options.ts';
import { type OutboxMessages, sourceOf } from './outbox-messages.ts';
import type { OutboxOptions, OutboxRelay } from './outbox-options.ts';
import { Relay } from './outbox-relay.ts';

export type { OutboxEvent, OutboxOptions, OutboxRelay } from './outbox-options.ts';

const RULES: Rules<OutboxOptions<unknown>> = {
  env: runtime,
  keyOf: callable,
  timeoutMs: positive,
  pollMs: positive,
  giveUp: callable,
  attemptsMax: count,
  onEvent: callable,
};

/**
 * Starts the relay of a transactional outbox. It publishes stored messages in order and at least once, so receivers
 * should deduplicate by id. Messages that remain when the process exits are published by the next relay.
 *
 * Run only one relay per store. It reads and publishes in the async context of this call.
 *
 * @example
 * const relay = outbox(
 *   { read: (limit) => oldestRows(limit), sent: (row) => deleteRow(row.id) },
 *   (row) => fetch(url, { method: 'POST', body: row.body }),
 * );
 */
export function outbox<M>(
  messages: M[] | OutboxMessages<M>,
  publish: (message: M, call: CallContext) => unknown,
  options: OutboxOptions<M> = {},
): OutboxRelay {
  checkFunction('outbox', 'publish', publish);
  checkOptions('outbox', options, RULES as Rules<OutboxOptions<M>>);
  if (options.attemptsMax !== undefined && options.giveUp === undefined)
    throw new TypeError(
      'outbox: attemptsMax needs giveUp, the function that receives a message after its last attempt',
    );
  return new Relay(sourceOf(messages), publish, options);
}
