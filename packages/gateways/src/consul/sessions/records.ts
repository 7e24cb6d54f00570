/**
 * The stored form of sessions and of their locks. docs/decisions/0038-service-tls-and-consul-sessions.md explains it.
 *
 * A lock is a record beside the value, which keeps its plain form. Every change of a lock also writes the value's key,
 * so a watch of that key is enough.
 */
import { toBytes, toText } from '@quorate/cluster/client';
import type { Compare, KeyValue, TxnOperation } from '@quorate/cluster/core';

export const VALUES = 'consul/kv/';
/** The prefix of `SESSIONS` and `LOCKS`, so that one watch sees both in order. */
export const SESSION_STATE = 'consul/session/';
export const SESSIONS: string = `${SESSION_STATE}id/`;
export const LOCKS: string = `${SESSION_STATE}lock/`;
/** A key here is attached to a lease, and exists during the lock delay. */
export const DELAYS = 'consul/lock-delay/';

const VERSION = 1;

/** What a lock must know of its session, whose own record is gone when the lock is released for it. */
export interface Holder {
  readonly id: string;
  /** What happens to the session's keys when it ends. */
  readonly behavior: 'release' | 'delete';
  readonly lockDelayMs: number;
}

export interface Session extends Holder {
  readonly name: string;
  readonly node: string;
  /** The TTL as the client wrote it, or empty. With a TTL, the record is attached to a lease. */
  readonly ttl: string;
  /** The ids of the checks that end the session when they become critical or are removed. */
  readonly nodeChecks: readonly string[];
  readonly serviceChecks: readonly string[];
}

export interface Lock {
  /** The number of times that the key has been acquired. */
  readonly index: number;
  readonly holder?: Holder | undefined;
}

export const UNLOCKED: Lock = { index: 0 };

export function putRecord(key: string, record: Session | Lock, lease = 0): TxnOperation {
  return { kind: 'put', key: toBytes(key), value: toBytes(JSON.stringify({ version: VERSION, ...record })), lease };
}

function decode(kv: KeyValue | undefined): Record<string, unknown> | undefined {
  try {
    const record = kv && JSON.parse(toText(kv.value));
    return record?.version === VERSION ? record : undefined;
  } catch {
    return undefined;
  }
}

function isHolder(value: unknown): boolean {
  const { id, lockDelayMs } = Object(value);
  return typeof id === 'string' && Number.isFinite(lockDelayMs);
}

/** Returns undefined for anything but a session, because any client with write permission can store a value. */
export function sessionIn(kv: KeyValue | undefined): Session | undefined {
  const record = decode(kv);
  const isValid = isHolder(record) && [record!['nodeChecks'], record!['serviceChecks']].every(Array.isArray);
  return isValid && typeof record!['node'] === 'string' ? (record as unknown as Session) : undefined;
}

export function lockIn(kv: KeyValue | undefined): Lock | undefined {
  const { index, holder } = decode(kv) ?? {};
  return typeof index === 'number' && (holder === undefined || isHolder(holder))
    ? ({ index, holder } as Lock)
    : undefined;
}

/** A record that is older than the value belongs to a key that has since been deleted, perhaps by another protocol. */
export function lockOf(value: KeyValue | undefined, record: KeyValue | undefined): Lock {
  const isCurrent = value !== undefined && record !== undefined && record.modRevision >= value.createRevision;
  return (isCurrent && lockIn(record)) || UNLOCKED;
}

export function created(key: string, result: Compare['result'], revision: number): Compare {
  return { key: toBytes(key), target: 'create', result, operand: revision };
}

export const exists = (key: string): Compare => created(key, 'greater', 0);
export const isAbsent = (key: string): Compare => created(key, 'equal', 0);
