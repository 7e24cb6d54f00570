/** Receives the messages of `self.send`, and removes those of a sender that have been acknowledged. */
import { backoffSeconds } from '@quorate/engines/internal';
import { deferredKey, messageId, senderKey } from '../../runtime/keys.ts';
import { type DeliverRequest, done, OK, type Origin, type Response, success } from '../../runtime/messages.ts';
import type { Effects } from '../invocation.ts';
import type { DeferredMessage, LastFailure, SideRow } from '../record.ts';
import { DAY_MS, RETRY_MAX_MS, type Turn } from './turn.ts';

/** How long a receiver remembers a sender's last message. An acknowledged message is never resent. */
const SENDER_RETENTION_MS = 30 * DAY_MS;
/** The attempts of a deferred message are numbered from here, so that they follow its earlier ones. */
const FIRST_DEFERRED_ATTEMPT = 2 ** 32;

/**
 * Stops at a message whose handler fails. The sender resends that one and those behind it. After repeated failures, the
 * message is deferred in the same commit that acknowledges it, so that it no longer blocks the sender.
 */
export async function deliver(turn: Turn, { actor, sender, messages }: DeliverRequest): Promise<Response> {
  const { now, settings } = turn.scope;
  const rowKey = senderKey(actor, sender);
  let last = await turn.readSideRow(rowKey);
  for (const sent of messages) {
    const handled = last?.value ?? '';
    if (sent.position <= handled) continue;
    if (!turn.hasTimeLeft()) break;
    const message = { ...sent, sender };
    const { effects, failure } = await receive(turn, message, last?.failures ?? 0);
    turn.apply(effects);
    const failures = failure === undefined ? 0 : (last?.failures ?? 0) + 1;
    const isDeferred = failures >= settings.deferAfterFailures;
    if (isDeferred) defer(turn, message, failure, undefined);
    const isBlocking = failure !== undefined && !isDeferred;
    const until = now() + SENDER_RETENTION_MS;
    const row: SideRow = isBlocking
      ? { until, value: handled, failures, failed: sent.position, ...failure }
      : { until, value: sent.position, failures };
    turn.setSideRow(rowKey, row, last);
    last = row;
    if (failure !== undefined) break;
  }
  return done(success(JSON.stringify(last?.value ?? '')));
}

export async function retryDeferred(turn: Turn, message: DeferredMessage, row: SideRow): Promise<void> {
  const { effects, failure } = await receive(turn, message, FIRST_DEFERRED_ATTEMPT + (row.failures ?? 0));
  turn.apply(effects);
  if (failure === undefined) turn.setSideRow(rowKeyOf(turn, message), undefined, row);
  else defer(turn, message, failure, row);
}

export function acknowledge(turn: Turn, receiver: string, position: string): Response {
  const { record } = turn.activation;
  record.outbox = record.outbox.filter((message) => message.to !== receiver || message.position > position);
  turn.commit();
  return OK;
}

async function receive(
  turn: Turn,
  message: DeferredMessage,
  attempt: number,
): Promise<{ readonly effects?: Effects; readonly failure?: LastFailure }> {
  const { sender, method, position } = message;
  const origin = (): Origin => ({ id: messageId(sender, position), attempt, until: turn.scope.now() + DAY_MS });
  // A deferred message has failed at least `deferAfterFailures` times, of which its row counts the last.
  const earlier =
    attempt < FIRST_DEFERRED_ATTEMPT
      ? attempt
      : attempt - FIRST_DEFERRED_ATTEMPT + turn.scope.settings.deferAfterFailures - 1;
  const run = await turn.run({ kind: 'calls', call: message, origin, attempt: earlier + 1 });
  const { outcome, effects } = run;
  const { failing } = turn.scope;
  const { key } = turn.activation;
  if (effects !== undefined) {
    // The id is a digest, which a healthy actor need not compute.
    if (failing.has(key)) failing.resolved(key, messageId(sender, position));
    return { effects };
  }
  const failure = turn.reportFailure(message, earlier + 1, `the message ${method}() from ${sender} to ${key}`, outcome);
  turn.countFailure(messageId(sender, position), message, earlier + 1, run, failure.error!);
  return { failure };
}

/** Schedules the next attempt of a message in a row of its own. */
function defer(
  turn: Turn,
  deferred: DeferredMessage,
  failure: LastFailure | undefined,
  previous: SideRow | undefined,
): void {
  const { env, now } = turn.scope;
  const failures = (previous?.failures ?? 0) + 1;
  const until = now() + backoffSeconds(env, failures, RETRY_MAX_MS);
  turn.setSideRow(rowKeyOf(turn, deferred), { until, value: '', failures, deferred, ...failure }, previous);
}

const rowKeyOf = ({ activation }: Turn, { sender, position }: DeferredMessage): string =>
  deferredKey(activation.key, messageId(sender, position));
