/** Converts between the bytes of the `KvStore` port and the binary strings of the ranges' protocol. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { KvCheck, KvMutation, KvScan, KvSpan, KvStoredEntry, KvWrite } from '../../kv/store.ts';
import type { Entry, Scan } from '../protocol/messages.ts';
import type { Span } from '../protocol/spans.ts';
import {
  type Check,
  type Mutation,
  TIMESTAMP_DIGITS,
  type Transaction,
  versionstampOf,
} from '../protocol/transactions.ts';

const NO_BYTES = new Uint8Array(0);

/** Returns undefined for an empty span. */
export function spanOf(span: KvSpan): Span | undefined {
  const start = binaryFromBytes(span.start);
  if (isOneKey(span)) return { start, end: '' };
  const end = binaryFromBytes(span.end);
  return start < end ? { start, end } : undefined;
}

export function scanOf(scan: KvScan): Scan | undefined {
  const span = spanOf(scan);
  const { limit, reverse, keysOnly } = scan;
  return span && { start: span.start, end: span.end, limit, reverse, returns: keysOnly ? 'keys' : 'entries' };
}

export function entryOf(entry: Entry): KvStoredEntry {
  const { key, encoding, data } = entry;
  return {
    key: bytesFromBinary(key),
    versionstamp: versionstampOf(entry),
    encoding,
    data,
    expireAtMs: entry.expireAtMs || undefined,
  };
}

export function checkOf({ key, versionstamp }: KvCheck, index: number): Check {
  if (versionstamp === undefined) return { index, key: binaryFromBytes(key), timestamp: 0, position: 0 };
  const timestamp = Number.parseInt(versionstamp.slice(0, TIMESTAMP_DIGITS), 16);
  const position = Number.parseInt(versionstamp.slice(TIMESTAMP_DIGITS), 16);
  // A versionstamp that this store cannot have issued becomes one that matches nothing.
  const isPossible = Number.isSafeInteger(timestamp) && timestamp > 0;
  return {
    index,
    key: binaryFromBytes(key),
    timestamp: isPossible ? timestamp : 1,
    position: isPossible ? position : 0,
  };
}

export function transactionOf(readAt: number, spans: readonly KvSpan[], write: KvWrite): Transaction {
  const reads: Span[] = [];
  for (const each of spans) {
    const span = spanOf(each);
    if (span !== undefined) reads.push(span);
  }
  return { readAt, reads, checks: write.checks.map(checkOf), mutations: write.mutations.map(mutationOf) };
}

function mutationOf(mutation: KvMutation): Mutation {
  const { kind } = mutation;
  const start = binaryFromBytes(mutation.key);
  if ('value' in mutation) {
    const { encoding, data } = mutation.value;
    const { expireAtMs } = mutation;
    const expiry = expireAtMs === undefined ? 0 : Math.min(Math.max(1, Math.ceil(expireAtMs)), Number.MAX_SAFE_INTEGER);
    return { kind, start, end: '', encoding, data, expireAtMs: expiry };
  }
  if (!('operand' in mutation)) return { kind, start, end: '', encoding: 0, data: NO_BYTES, expireAtMs: 0 };
  const data = new Uint8Array(8);
  new DataView(data.buffer).setBigUint64(0, mutation.operand, true);
  return { kind, start, end: '', encoding: 0, data, expireAtMs: 0 };
}

function isOneKey({ start, end }: KvSpan): boolean {
  if (end.length !== start.length + 1 || end[start.length] !== 0) return false;
  for (let i = 0; i < start.length; i++) if (start[i] !== end[i]) return false;
  return true;
}
