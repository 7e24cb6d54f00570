import type { CallContext } from '@quorate/patterns/resilience';
import {
  callable,
  checkFunction,
  checkOptions,
  count,
  positive,
  type Rules,
  surroundings,
} from '../platform/options.ts';
import { type OutboxMessages, sourceOf } from './outbox-messages.ts';
import type { OutboxOptions, OutboxSender } from './outbox-options.ts';
import { Sender } from './outbox-sender.ts';

export type { OutboxEvent, OutboxOptions, OutboxSender } from './outbox-options.ts';

const RULES: Rules<OutboxOptions<unknown>> = {
  env: surroundings,
  keyOf: callable,
  timeoutMs: positive,
  pollMs: positive,
  giveUp: callable,
  attemptsMax: count,
  onEvent: callable,
};

/**
 * Sends the messages that a program stored together with what they speak of, each at least once, in order, as long as this process runs; what is left then is sent when one begins
 * again. A message may come twice, so its receiver has to tell by its id. Run one sender for a table. It reads and sends in the asynchronous context of this call.
 */
export function outbox<M>(
  messages: M[] | OutboxMessages<M>,
  publish: (message: M, call: CallContext) => unknown,
  options: OutboxOptions<M> = {},
): OutboxSender {
  checkFunction('outbox', 'what publishes', publish);
  checkOptions('outbox', options, RULES as Rules<OutboxOptions<M>>);
  if (options.attemptsMax !== undefined && options.giveUp === undefined)
    throw new TypeError('outbox: attemptsMax needs giveUp, a function that takes a message which failed so often');
  return new Sender(sourceOf(messages), publish, options);
}
