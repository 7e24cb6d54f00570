/** What inspection shows of an actor, and how it is read from the actor's rows. */
import type { ErrorDetails } from '@quorate/engines';
import { BATCH_MAX_BYTES, readableError, readableText } from '@quorate/engines/internal';
import { type ActorRecord, type Alarm, firstMessages, handlerOf, type SideRow } from '../host/record.ts';
import { decodeRecord, decodeSideRow } from '../host/rows.ts';
import { deferredKey, idOf, messageId, senderKey, typeOf } from '../runtime/keys.ts';
import type { SentMessage } from '../runtime/messages.ts';
import { deserialiseArguments, sizeInBytes } from '../runtime/values.ts';
import type { StoredGroup } from './stored-group.ts';

/** Identifies an actor. */
export interface ActorAddress {
  /** The name of its type. */
  readonly type: string;
  /** Its id. */
  readonly id: string;
}

/** An actor in a listing. */
export interface ActorSummary extends ActorAddress {
  /** The number of its shard. */
  readonly shard: number;
  /** The version of its stored state. Undefined if it has none. */
  readonly version: number | undefined;
  /** The size of its state as JSON. */
  readonly sizeBytes: number;
  /** The number of its alarms. */
  readonly alarmCount: number;
  /** The number of messages that it has sent and that are not delivered yet. */
  readonly outboxCount: number;
  /** The number of messages that it has received and deferred, because their handler keeps failing. */
  readonly deferredCount: number;
}

/** The failures of an alarm or a message that is being retried. */
export interface ActorFailures {
  /** How often its handler has failed. The count starts again when a message is deferred. */
  readonly failures: number;
  /** The message of the last error, shortened. */
  readonly error: string | undefined;
  /** The last error with its stack and causes. Only the first few failing alarms of an actor have it. */
  readonly errorDetails: ErrorDetails | undefined;
}

/** An alarm that is set. */
export interface ActorAlarm extends ActorFailures {
  /** The name of its handler. */
  readonly name: string;
  /** The `id` that it was set with. */
  readonly id: string | undefined;
  /** The `argument` that it was set with. */
  readonly argument: unknown;
  /** When it fires, or is retried. */
  readonly runAt: Date;
}

/** A message of `self.send` whose handler has not succeeded yet. */
export interface ActorMessage extends ActorFailures {
  /** Its id, which is also its handler's `self.callId`. */
  readonly id: string;
  /**
   * `pending` and `failing` messages are with their sender, and a failing one blocks those behind it. A `deferred` one
   * is with its receiver, which retries it separately.
   */
  readonly status: 'pending' | 'failing' | 'deferred';
  /** The sender. */
  readonly from: ActorAddress;
  /** The receiver. */
  readonly to: ActorAddress;
  /** The receiver's method. */
  readonly method: string;
  /** Its arguments. */
  readonly args: readonly unknown[];
  /** When it is next tried. Undefined while it waits behind another message. */
  readonly retryAt: Date | undefined;
}

/** The committed data of an actor. */
export interface ActorDetails extends ActorSummary {
  /** Its state as stored, without migration. Undefined if it has none. */
  readonly state: unknown;
  /** Its alarms, the earliest first. */
  readonly alarms: readonly ActorAlarm[];
  /**
   * The undelivered messages that it has sent, in order, and then those that it has deferred, up to 1,000 or 16 MiB.
   */
  readonly messages: readonly ActorMessage[];
}

const DEFERRED_MAX = 1000;
/** A row may have several times `valueBytesMax`, which may be 4 MiB. */
export const ROWS_PER_LOAD = 8;

const addressOf = (actor: string): ActorAddress => ({ type: typeOf(actor), id: idOf(actor) });

/** The row of a removed actor stays for a while, with only receipts. */
export const isEmpty = ({ state, alarms, outbox }: ActorRecord): boolean =>
  state === undefined && alarms.length === 0 && outbox.length === 0;

export const summaryOf = (
  group: StoredGroup,
  actor: string,
  { state, alarms, outbox }: ActorRecord,
  deferredCount: number,
): ActorSummary => ({
  ...addressOf(actor),
  shard: group.shardOf(actor),
  version: state?.version,
  sizeBytes: sizeInBytes(state?.json ?? ''),
  alarmCount: alarms.length,
  outboxCount: outbox.length,
  deferredCount,
});

export async function readDetails(group: StoredGroup, actor: string): Promise<ActorDetails | undefined> {
  const record = decodeRecord(group.values, 'inspect', actor, (await group.load([actor]))[0]);
  const messages = (await Promise.all([outgoing(group, actor, record), deferred(group, actor)])).flat();
  if (isEmpty(record) && messages.length === 0) return undefined;
  const alarms = record.alarms.toSorted((a, b) => a.dueAt - b.dueAt).map(alarmOf);
  const deferredCount = messages.filter(({ status }) => status === 'deferred').length;
  return {
    ...summaryOf(group, actor, record, deferredCount),
    state: group.values.inspect(record.state?.json),
    alarms,
    messages,
  };
}

/** Yields the keys of the messages that an actor has deferred. */
export function deferredKeys(group: StoredGroup, actor: string): AsyncGenerator<string[], void> {
  return group.keys(deferredKey(actor, ''), DEFERRED_MAX, group.shardOf(actor));
}

const failuresOf = (source: Alarm | SideRow | undefined): ActorFailures => ({
  failures: source?.failures ?? 0,
  error: readableText(source?.error),
  errorDetails: source?.errorDetails && readableError(source.errorDetails),
});

/** Arguments that cannot be decoded are shown as one `EncodedValue`. */
const argumentsIn = (args: unknown): unknown[] => (typeof args === 'string' ? deserialiseArguments(args) : [args]);

const alarmOf = (alarm: Alarm): ActorAlarm => ({
  name: handlerOf(alarm),
  id: alarm.id,
  argument: argumentsIn(alarm.args ?? '[]')[0],
  runAt: new Date(alarm.dueAt),
  ...failuresOf(alarm),
});

const envelopeOf = (sender: string, receiver: string, { method, args, position }: SentMessage) => ({
  id: messageId(sender, position),
  from: addressOf(sender),
  to: addressOf(receiver),
  method,
  args: argumentsIn(args),
});

/** The receivers know which messages have failed, and which they have handled without the sender hearing of it. */
async function outgoing(group: StoredGroup, actor: string, { outbox }: ActorRecord): Promise<ActorMessage[]> {
  const first = [...firstMessages(outbox)];
  const rows = await loadSideRows(
    group,
    first.map(({ to }) => senderKey(to, actor)),
  );
  const receivers = new Map(first.map(({ to }, index) => [to, rows[index]]));
  return outbox.flatMap((message): ActorMessage[] => {
    const row = receivers.get(message.to);
    if (message.position <= (row?.value ?? '')) return [];
    const failed = row?.failed === message.position ? row : undefined;
    const status = failed === undefined ? 'pending' : 'failing';
    const retryAt = first.includes(message) ? new Date(message.dueAt) : undefined;
    return [{ ...envelopeOf(actor, message.to, message), status, retryAt, ...failuresOf(failed) }];
  });
}

async function deferred(group: StoredGroup, actor: string): Promise<ActorMessage[]> {
  const { value: keys = [] } = await deferredKeys(group, actor).next();
  const rows = await loadSideRows(group, (keys as string[]).slice(0, DEFERRED_MAX));
  return rows.flatMap((row): ActorMessage[] => {
    if (row?.deferred === undefined) return [];
    const envelope = envelopeOf(row.deferred.sender, actor, row.deferred);
    return [{ ...envelope, status: 'deferred', retryAt: new Date(row.until), ...failuresOf(row) }];
  });
}

/** Stops early once it has read 16 MiB. */
async function loadSideRows(group: StoredGroup, keys: readonly string[]): Promise<(SideRow | undefined)[]> {
  const rows: (SideRow | undefined)[] = [];
  let length = 0;
  for (let start = 0; start < keys.length && length < BATCH_MAX_BYTES; start += ROWS_PER_LOAD)
    for (const row of await group.load(keys.slice(start, start + ROWS_PER_LOAD))) {
      length += row?.length ?? 0;
      rows.push(row === undefined ? undefined : decodeSideRow(group.values, 'inspect', row));
    }
  return rows;
}
