/** Executes an operator's command. It needs none of the actor's code, so it also works for a type that is gone. */
import { deferredKey, messageId } from '../../runtime/keys.ts';
import { type CommandRequest, done, type Response, success } from '../../runtime/messages.ts';
import { NONE } from '../record.ts';
import { saveOutcome } from './calls.ts';
import { findOutcome } from './receipts.ts';
import type { Turn } from './turn.ts';

/** The result is whether anything has changed. The receipt keeps a retry from deleting what later calls have stored. */
export async function execute(turn: Turn, { actor, id, action, messages }: CommandRequest): Promise<Response> {
  const { record } = turn.activation;
  const earlier = findOutcome(record.receipts, id);
  if (earlier !== undefined) return done(earlier);
  let hasChanged = false;
  for (const message of messages) {
    const row = await turn.readSideRow(deferredKey(actor, message));
    if (row !== undefined) turn.setSideRow(deferredKey(actor, message), undefined, row);
    hasChanged ||= row !== undefined;
    turn.scope.failing.resolved(actor, message);
  }
  if (action === 'delete') turn.scope.failing.resolved(actor);
  const { state, alarms, outbox } = record;
  const after =
    action === 'delete'
      ? { state: undefined, alarms: NONE, outbox: NONE }
      : { state, alarms, outbox: outbox.filter(({ position }) => !messages.includes(messageId(actor, position))) };
  hasChanged ||= after.state !== state || after.alarms.length < alarms.length || after.outbox.length < outbox.length;
  const outcome = success(String(hasChanged));
  turn.apply(after);
  // Nothing would wake an actor of an unknown type to delete the receipt, and nothing can call it meanwhile.
  if (!turn.type.isUnknown) saveOutcome(turn, id, outcome);
  return done(outcome);
}
