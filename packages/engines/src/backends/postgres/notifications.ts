/**
 * The payload of a notification is a name, or a detail and a name. PostgreSQL rejects a NUL, and a name may contain any
 * other character, so the detail goes first, between two markers.
 */
import type { Tables } from './schema.ts';

const MARKER = '\u0002';

/** @param detail Must not contain the marker. */
export const notificationOf = (name: string, detail: string | undefined): string =>
  detail === undefined ? name : MARKER + detail + MARKER + name;

/** The same in SQL. `detail` may be null. */
export const notificationSql = (name: string, detail: string): string =>
  `coalesce(chr(2) || ${detail} || chr(2), '') || ${name}`;

/** Returns the message that a `ReleaseSubscription` expects. */
export function messageIn(payload: string): string {
  const end = payload.startsWith(MARKER) ? payload.indexOf(MARKER, 1) : -1;
  return end < 0 ? payload : `${payload.slice(end + 1)}\0${payload.slice(1, end)}`;
}

/**
 * A transaction that notifies holds a server-wide lock while it waits for the disk, so such commits cannot share a
 * sync. An advisory lock therefore lets only one write at a time notify, and the others do not wait for it. A listener
 * that has stopped reading fills the server's queue of notifications, which must not fail a write.
 */
export const mayNotify = (lock: string): string =>
  `pg_notification_queue_usage() < 0.5 and pg_try_advisory_xact_lock(hashtextextended('${lock}', 0))`;

/** Each field but `at` is an SQL expression. */
export interface CommitNotification {
  readonly topic: string;
  /** The number of the first of the two parameters from `Wakeups.parametersFor`. */
  readonly at: number;
  /** Whether the write concerns the listeners. */
  readonly when?: string;
  /** Unless this holds, the notification is left to a statement of its own. */
  readonly isReady?: string;
  /** Replaces the second parameter as the payload, and must refer to it. */
  readonly payload?: string;
}

/**
 * The column `notified` for `Wakeups.wrote`. It notifies at the commit if it may. Its value is null if the write
 * concerns no listener, and false if a notification must still be sent.
 */
export function notifiedColumn(tables: Tables, notification: CommitNotification): string {
  const { topic, at, when = 'true', isReady = 'true', payload = `$${at + 1}::text` } = notification;
  return `case when ${when} then (
    select bool_and(case when $${at}::text is null or not (${isReady}) then false
      when ${mayNotify('quorate notify write')} then pg_notify(listener.channel, ${payload})::text = '' else false end)
    from ${tables.queueListener} listener
    where listener.queue = ${topic} and listener.until > now() and listener.channel is distinct from $${at}::text
  ) is not false end as notified`;
}
