/** Checks a client's request before any range sees it. The ranges trust their input. */
import { bytesFromBinary } from '@quorate/patterns/base';
import type { CoreUsers } from '../../core/core.ts';
import { KV_LIMITS } from '../../kv/store.ts';
import { forKeys } from '../../protocol/denials.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { type ClientRequest, failed, type Reply } from '../protocol/messages.ts';
import { isEmptySpan, type Span } from '../protocol/spans.ts';
import type { Check, Mutation, Transaction } from '../protocol/transactions.ts';

const CLIENT_ID_BYTES_MAX = 16;
/** Far in the future, and low enough that arithmetic on a timestamp stays exact. */
const TIMESTAMP_MAX = 2 ** 53 - 2 ** 40;
/** What the versionstamp adds to a key. */
const STAMP_BYTES = 22;

const MALFORMED = failed('invalid-argument', 'the request is malformed, or exceeds the limits of the key-value store');

/** The API reports bad input in detail. This only protects the ranges from other clients. */
export function objectionToRequest(request: ClientRequest): Reply | undefined {
  return isValid(request) ? undefined : MALFORMED;
}

function isValid(request: ClientRequest): boolean {
  if ('id' in request && (request.id.client.length > CLIENT_ID_BYTES_MAX || request.id.birth > TIMESTAMP_MAX))
    return false;
  switch (request.kind) {
    case 'read':
      return request.scans.length <= KV_LIMITS.scans && request.scans.every((scan) => isSpan(scan) && scan.limit > 0);
    case 'commit':
      return isTransaction(request.transaction);
    case 'settle':
      return isKey(request.anchor, 1);
    case 'wait':
      return (
        request.checks.length > 0 && request.checks.length <= KV_LIMITS.watchedKeys && request.checks.every(isCheck)
      );
    case 'pin':
      return true;
    case 'administer':
      return !('key' in request.request) || isKey(request.request.key, 0);
  }
}

function isTransaction({ reads, checks, mutations }: Transaction): boolean {
  if (reads.length > KV_LIMITS.readSpans || checks.length > KV_LIMITS.checks) return false;
  return (
    mutations.length <= KV_LIMITS.mutations &&
    reads.every(isSpan) &&
    checks.every(isCheck) &&
    mutations.every(isMutation)
  );
}

function isMutation({ kind, start, end, encoding, data }: Mutation): boolean {
  if (end !== '' || !isKey(start, kind === 'set-versionstamped' ? -STAMP_BYTES : 0)) return false;
  if (kind === 'delete') return data.length === 0;
  if (kind !== 'set' && kind !== 'set-versionstamped') return data.length === 8;
  return encoding >= 1 && encoding <= 3 && data.length <= KV_LIMITS.valueBytes;
}

function isCheck({ key }: Check): boolean {
  return isKey(key, 1);
}

function isSpan(span: Span): boolean {
  return !isEmptySpan(span) && isKey(span.start, 2) && isKey(span.end, 2);
}

function isKey(key: string, extraBytes: number): boolean {
  return key.length <= KV_LIMITS.keyBytes + extraBytes;
}

/** The permissions of the core's keys that stand for this store. */
const ALL = { key: bytesFromBinary('kv/'), rangeEnd: bytesFromBinary('kv0') };

/**
 * Checks the caller's permissions. Keys whose first part is the string `accounts` need permission on the core's key
 * `kv/accounts`. All other keys, and spans across first parts, need it on the whole prefix `kv/`.
 */
export function objectionToCaller(users: CoreUsers, request: ClientRequest): CoreError | undefined {
  if (!users.enabled && users.isBehind !== true && users.isUnknown !== true) return undefined;
  const toReading = (span: Span): CoreError | undefined =>
    naming(users.objectionToReading(permissionFor(span)), 'reads', span);
  const toWriting = (span: Span): CoreError | undefined =>
    naming(users.objectionToWriting?.(permissionFor(span)), 'writes', span);
  const toChecking = ({ key }: Check): CoreError | undefined => toReading({ start: key, end: '' });
  switch (request.kind) {
    case 'read':
      return firstOf(request.scans, toReading);
    case 'wait':
      return firstOf(request.checks, toChecking);
    case 'commit': {
      const { reads, checks, mutations } = request.transaction;
      return firstOf(mutations, toWriting) ?? firstOf(checks, toChecking) ?? firstOf(reads, toReading);
    }
    case 'administer':
      return request.request.kind === 'status' ? users.objectionToReading(ALL) : users.objectionToAdministration?.();
    // These reveal no data, and the connection is already authenticated.
    case 'settle':
    case 'pin':
      return undefined;
  }
}

function permissionFor({ start, end }: Span): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
  const terminator = start.indexOf('\0');
  if (!start.startsWith('\x02') || terminator < 0) return ALL;
  // 0x00 0xff would be an escaped zero within a longer first part.
  const limit = `${start.slice(0, terminator + 1)}\xff`;
  return start < limit && end <= limit ? { key: bytesFromBinary(`kv/${start.slice(1, terminator)}`) } : ALL;
}

const naming = (error: CoreError | undefined, use: 'reads' | 'writes', span: Span): CoreError | undefined =>
  error && forKeys(error, use, [permissionFor(span)]);

function firstOf<T>(items: readonly T[], objectionTo: (item: T) => CoreError | undefined): CoreError | undefined {
  for (const item of items) {
    const objection = objectionTo(item);
    if (objection !== undefined) return objection;
  }
  return undefined;
}
