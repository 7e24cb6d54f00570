/** The signatures of the public methods of outboxes. */
import { ANY, INTERNAL, REST, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Outbox, RELAY_OPTIONS } from './outbox.ts';

export const OUTBOX: ExposedClass = exposedClass<Outbox<unknown>>(Outbox, 'outbox', {
  send: rejects(ANY, REST),
  sendWithin: INTERNAL,
  relay: rejects(ANY, RELAY_OPTIONS),
  deadLetters: rejects({ limit: true, after: true, timeoutMs: true }),
  redrive: rejects(ANY),
  drop: rejects(ANY),
});
