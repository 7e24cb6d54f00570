/** The stored form of an actor: one row with its state, alarms, outgoing messages and receipts. */
import type { ErrorDetails } from '@quorate/engines';
import type { Origin, SentMessage } from '../runtime/messages.ts';
import type { CallerReceipts } from './turns/receipts.ts';

export interface StoredState {
  readonly version: number;
  readonly json: string;
}

/** Why a handler has failed most recently. */
export interface LastFailure {
  readonly error?: string | undefined;
  readonly errorDetails?: ErrorDetails | undefined;
}

export interface Alarm extends LastFailure {
  /** The name of the handler, and `#<id>` if there is an id. */
  readonly name: string;
  readonly id?: string | undefined;
  /** The handler's arguments, if it has an argument or an id. See `serialiseArguments`. */
  readonly args?: string | undefined;
  /** That of the call whose handler has set it. */
  readonly context?: string | undefined;
  /** Unique for each time that the alarm is set. */
  readonly position: string;
  readonly dueAt: number;
  readonly failures: number;
}

export interface OutboxMessage extends SentMessage {
  readonly to: string;
  /** When the delivery is repeated if it has not been acknowledged. Only the first message to a receiver counts. */
  dueAt: number;
  attempts: number;
  /** Whether it is to be delivered after the next commit. Not stored. */
  isReady?: boolean | undefined;
}

/** A message that its receiver has acknowledged although the handler has failed. The receiver retries it. */
export interface DeferredMessage extends SentMessage {
  readonly sender: string;
}

/** The lists of alarms and messages are replaced instead of changed, so that a snapshot can share them. */
export interface ActorRecord {
  /** Undefined until a handler that may change the actor has used its state. */
  state: StoredState | undefined;
  alarms: readonly Alarm[];
  outbox: readonly OutboxMessage[];
  receipts: readonly CallerReceipts[];
}

/**
 * A row that belongs to an actor and is read only on demand. Some time after `until`, it is deleted or, if it holds a
 * deferred message, that message is retried.
 */
export interface SideRow extends LastFailure {
  readonly until: number;
  readonly value: string;
  readonly fingerprint?: string;
  /** The consecutive failures of a sender's messages, or of the deferred message. */
  readonly failures?: number;
  /** The position of the sender's message that has failed last. */
  readonly failed?: string;
  readonly deferred?: DeferredMessage;
  /** Set if the row holds the outcome of a call that a handler has made. */
  readonly inner?: { readonly attempt: Origin['attempt']; readonly hasEffects: boolean } | undefined;
}

export const NONE: readonly never[] = [];

export const handlerOf = ({ name, id }: Alarm): string => (id === undefined ? name : name.slice(0, -id.length - 1));

/** The first message to each receiver. */
export function firstMessages(outbox: readonly OutboxMessage[]): Iterable<OutboxMessage> {
  if (outbox.length === 0) return NONE;
  const first = new Map<string, OutboxMessage>();
  for (const message of outbox) if (!first.has(message.to)) first.set(message.to, message);
  return first.values();
}

/** When the actor must be woken: for an alarm, to repeat a delivery, or to delete a row that has only receipts left. */
export function dueTimeOf({ state, alarms, outbox, receipts }: ActorRecord): number | undefined {
  let dueAt = Number.POSITIVE_INFINITY;
  for (const alarm of alarms) dueAt = Math.min(dueAt, alarm.dueAt);
  for (const message of firstMessages(outbox)) dueAt = Math.min(dueAt, message.dueAt);
  if (state === undefined && receipts.length > 0)
    dueAt = Math.min(dueAt, Math.max(...receipts.map(({ until }) => until)));
  return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt;
}
