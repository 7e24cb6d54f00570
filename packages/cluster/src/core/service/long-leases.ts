import { type DecodedCommand, decodeCommand, encodeCommand } from '../../commands/encoding.ts';
import { Kind, SESSION_FLAG } from '../../protocol/codec/kinds.ts';
import { isLong, LONG_LEASES_SINCE, NONEXISTENT_LEASE } from '../../protocol/lease-id.ts';
import type { Compare, TxnOperation, TxnRequest, WriteRequest } from '../../protocol/requests.ts';

/** A request that all members can decode once the common version is at least `since`. */
interface Readable {
  readonly request: WriteRequest;
  readonly since?: number;
}

/**
 * Adapts a request with a long lease id (above 2^53 − 1) while not all members are known to support such ids.
 *
 * No such lease can exist, so a put or revocation gets a short id that does not exist either. It then fails in the same
 * way, without raising the common version and locking out earlier releases.
 */
export function readableByAll(request: WriteRequest): Readable {
  if (!namesLongLease(request)) return { request };
  if (request.kind === 'put') return { request: { ...request, lease: NONEXISTENT_LEASE } };
  if (request.kind === 'lease-revoke') return { request: { ...request, id: NONEXISTENT_LEASE } };
  return { request, since: LONG_LEASES_SINCE };
}

/** Commands that may name a lease. */
const KINDS: ReadonlySet<number> = new Set([Kind.put, Kind.txn, Kind.leaseGrant, Kind.leaseRevoke]);

/** Like `readableByAll`, for an encoded command. Returns `undefined` if it has no long id or is malformed. */
export function encodedReadableByAll(encoded: Uint8Array): { command: Uint8Array; since?: number } | undefined {
  if (!KINDS.has(encoded[0]! & ~SESSION_FLAG)) return undefined;
  let decoded: DecodedCommand;
  try {
    decoded = decodeCommand(encoded);
  } catch {
    return undefined;
  }
  const asked = decoded.command as WriteRequest;
  const { request, since } = readableByAll(asked);
  if (since !== undefined) return { command: encoded, since };
  return request === asked ? undefined : { command: encodeCommand(request, decoded.header) };
}

/** Whether the request contains a lease id that earlier releases cannot decode. */
export function namesLongLease(request: WriteRequest): boolean {
  switch (request.kind) {
    case 'put':
      return isLong(request.lease ?? 0);
    case 'lease-grant':
    case 'lease-revoke':
      return isLong(request.id);
    case 'txn':
      return request.compare.some(compares) || hasAny(request.success) || hasAny(request.failure);
    default:
      return false;
  }
}

const compares = (compare: Compare): boolean => compare.target === 'lease' && isLong(compare.operand);

function hasAny(operations: TxnRequest['success']): boolean {
  return operations.some((operation: TxnOperation) => operation.kind !== 'range' && namesLongLease(operation));
}
