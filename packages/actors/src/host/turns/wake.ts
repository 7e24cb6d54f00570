/** Does what is due in a row: fires alarms, resends messages, retries a deferred message, or deletes the row. */
import { backoffSeconds } from '@quorate/engines/internal';
import { digestOf } from '../../runtime/keys.ts';
import { OK, type Origin, type Response, retryLater } from '../../runtime/messages.ts';
import { type Alarm, dueTimeOf, firstMessages, handlerOf } from '../record.ts';
import { retryDeferred } from './messages.ts';
import { DAY_MS, RETRY_MAX_MS, type Turn } from './turn.ts';

/** After a long downtime, an alarm or a message has this time to repeat its inner calls before their receipts go. */
const RECEIPT_GRACE_MS = 2 * RETRY_MAX_MS;
/** Each commit writes all alarms, so only a few of them keep the stack of their error. */
const DETAILED_FAILURES_MAX = 4;

const NOT_DUE = retryLater('it is not due yet');

export async function wakeActor(turn: Turn): Promise<Response> {
  const { scope } = turn;
  const { record } = turn.activation;
  const [now, dueAt] = [scope.now(), dueTimeOf(record)];
  if (dueAt === undefined) return OK;
  if (dueAt > now) return NOT_DUE;
  for (const message of firstMessages(record.outbox)) {
    if (message.dueAt > now) continue;
    message.attempts += 1;
    message.dueAt = now + backoffSeconds(scope.env, message.attempts, RETRY_MAX_MS);
    message.isReady = true;
  }
  // The commit drops expired receipts, and with them a row that has nothing else. It also schedules the next wake-up.
  turn.commit();
  for (const alarm of record.alarms.filter((each) => each.dueAt <= now).sort((a, b) => a.dueAt - b.dueAt))
    if (record.alarms.includes(alarm) && turn.hasTimeLeft()) await fire(turn, alarm);
  return OK;
}

export async function wakeSideRow(turn: Turn, rowKey: string): Promise<Response> {
  const row = await turn.readSideRow(rowKey);
  if (row === undefined) return OK;
  const now = turn.scope.now();
  if (row.until > now) return NOT_DUE;
  // A generation is the server's time at which the shard got its owner.
  const until = turn.activation.shard.generation + RECEIPT_GRACE_MS;
  if (row.deferred !== undefined) await retryDeferred(turn, row.deferred, row);
  else if (typeof row.inner?.attempt === 'number' && now < until) turn.setSideRow(rowKey, { ...row, until }, row);
  else turn.setSideRow(rowKey, undefined, row);
  return OK;
}

/** The handler starts without the alarm, so that it can set it again. */
async function fire(turn: Turn, alarm: Alarm): Promise<void> {
  const { scope } = turn;
  const { record, key } = turn.activation;
  const others = record.alarms.filter((other) => other !== alarm);
  const call = { method: handlerOf(alarm), args: alarm.args ?? '[]', context: alarm.context };
  const before = { state: record.state, outbox: record.outbox, alarms: others };
  const origin = (): Origin => ({
    id: digestOf(key, alarm.position),
    attempt: alarm.failures,
    until: scope.now() + DAY_MS,
  });
  const run = await turn.run({ kind: 'alarms', call, origin, attempt: alarm.failures + 1, before });
  const { outcome, effects } = run;
  if (effects !== undefined) {
    scope.failing.resolved(key, alarm.position);
    return turn.apply(effects);
  }
  const failures = alarm.failures + 1;
  const dueAt = scope.now() + backoffSeconds(scope.env, failures, RETRY_MAX_MS);
  const { error, errorDetails } = turn.reportFailure(call, failures, `the alarm ${alarm.name} of ${key}`, outcome);
  turn.countFailure(alarm.position, call, failures, run, error!);
  const isDetailed = others.filter((other) => other.errorDetails !== undefined).length < DETAILED_FAILURES_MAX;
  const failed = { ...alarm, dueAt, failures, error, errorDetails: isDetailed ? errorDetails : undefined };
  turn.apply({ ...before, alarms: [...others, failed] });
}
