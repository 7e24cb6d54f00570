/**
 * Validates requests without reading the state. Each function returns the first error, with etcd's code and text, or
 * `undefined`. The state machine validates again, so gateways and clients call these only to fail early.
 */
import { binaryFromBytes, unreachable } from '@quorate/patterns/base';
import type { CoreError } from './errors.ts';
import { isLeaseId } from './lease-id.ts';
import { coreError } from './messages.ts';
import type {
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from './requests.ts';

/**
 * Maximum number of comparisons, or of operations in a branch. Nested transactions share the limit with their parent.
 */
export const TXN_OPERATIONS_MAX: number = 128;
/**
 * Maximum number of comparisons and operations in a transaction and all its nested ones, because they are decoded and
 * validated in one piece. It is checked only before the log, since old logs may have larger transactions.
 */
export const TXN_TOTAL_OPERATIONS_MAX: number = 16_384;
const LEASE_TTL_SECONDS_MAX: number = 9_000_000_000;

export function checkPut(request: PutRequest): CoreError | undefined {
  const rejection = checkKeyedPut(request, request.value.length);
  return rejection ?? (isLeaseId(request.lease ?? 0) ? undefined : outOfRange('lease', request.lease));
}

/** Like `checkPut`, for the state machine's form of a put. */
export function checkKeyedPut(
  put: Pick<PutRequest, 'lease' | 'ignoreValue' | 'ignoreLease'> & { readonly key: { readonly length: number } },
  valueBytes: number,
): CoreError | undefined {
  if (put.key.length === 0) return coreError('key-empty');
  if (put.ignoreValue === true && valueBytes > 0) return coreError('value-provided');
  if (put.ignoreLease === true && (put.lease ?? 0) !== 0) return coreError('lease-provided');
  return undefined;
}

export function checkRange(request: RangeRequest): CoreError | undefined {
  return request.key.length === 0 ? coreError('key-empty') : undefined;
}

export function checkDeleteRange(request: DeleteRangeRequest): CoreError | undefined {
  return request.key.length === 0 ? coreError('key-empty') : undefined;
}

export function checkTxn(request: TxnRequest): CoreError | undefined {
  return checkTxnSize(request, TXN_OPERATIONS_MAX) ?? checkBranch(request.success) ?? checkBranch(request.failure);
}

/** Checks `TXN_TOTAL_OPERATIONS_MAX`. The state machine does not. */
export function checkTxnTotal(request: TxnRequest): CoreError | undefined {
  return totalOperations(request) > TXN_TOTAL_OPERATIONS_MAX ? tooManyInTotal() : undefined;
}

export function tooManyInTotal(): CoreError {
  const detail = `at most ${TXN_TOTAL_OPERATIONS_MAX} are allowed in total, including nested transactions`;
  return coreError('too-many-operations', { detail });
}

function totalOperations({ compare, success, failure }: TxnRequest): number {
  let total = compare.length + success.length + failure.length;
  for (const operation of success) if (operation.kind === 'txn') total += totalOperations(operation);
  for (const operation of failure) if (operation.kind === 'txn') total += totalOperations(operation);
  return total;
}

export function checkLeaseGrant(request: LeaseGrantRequest): CoreError | undefined {
  if (!isLeaseId(request.id)) return outOfRange('id', request.id);
  return request.ttlSeconds > LEASE_TTL_SECONDS_MAX ? coreError('lease-ttl-too-large') : undefined;
}

function outOfRange(field: string, value: unknown): CoreError {
  return coreError('invalid-request', {
    detail: `${field} must be an integer from 0 to 2^53 − 1, not ${String(value)}`,
  });
}

function checkOperation(operation: TxnOperation, left: number): CoreError | undefined {
  switch (operation.kind) {
    case 'put':
      return checkPut(operation);
    case 'range':
      return checkRange(operation);
    case 'delete-range':
      return checkDeleteRange(operation);
    case 'txn':
      return checkTxnSize(operation, left);
    default:
      return unreachable(operation);
  }
}

/** A nested transaction's limit is its parent's limit minus the length of the parent's longest list. */
function checkTxnSize(request: TxnRequest, max: number): CoreError | undefined {
  const largest = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (largest > max) return coreError('too-many-operations');
  for (const compare of request.compare) if (compare.key.length === 0) return coreError('key-empty');
  for (const branch of [request.success, request.failure]) {
    for (const operation of branch) {
      const rejection = checkOperation(operation, max - largest);
      if (rejection !== undefined) return rejection;
    }
  }
  return undefined;
}

/** The keys from `low` up to but excluding `high`, as binary strings. */
interface Span {
  readonly low: string;
  readonly high: string;
}

function spanOf(request: DeleteRangeRequest): Span {
  const low = binaryFromBytes(request.key);
  const high = request.rangeEnd === undefined ? '' : binaryFromBytes(request.rangeEnd);
  return { low, high: high === '' ? `${low}\0` : high };
}

/** Merges two lists of spans. All three lists are sorted, and their spans do not overlap. */
function union(a: readonly Span[], b: readonly Span[]): readonly Span[] {
  if (a.length === 0 || b.length === 0) return a.length === 0 ? b : a;
  const merged: Span[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const next = j === b.length || (i < a.length && a[i]!.low <= b[j]!.low) ? a[i++]! : b[j++]!;
    const last = merged.at(-1);
    if (last === undefined || last.high < next.low) merged.push(next);
    else if (last.high < next.high) merged[merged.length - 1] = { low: last.low, high: next.high };
  }
  return merged;
}

function contains(spans: readonly Span[], key: string): boolean {
  let [from, to] = [0, spans.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (spans[middle]!.low <= key) from = middle + 1;
    else to = middle;
  }
  return from > 0 && key < spans[from - 1]!.high;
}

/** The keys that a branch, including its nested transactions, may write. */
interface Footprint {
  readonly puts: Set<string>;
  /** Sorted, so that checking a nested transaction with many puts and deletes is not quadratic. */
  readonly deletes: readonly Span[];
}

function checkBranch(operations: readonly TxnOperation[]): CoreError | undefined {
  if (operations.length < 2 && operations[0]?.kind !== 'txn') return undefined;
  if (writesDistinctKeys(operations, new Set())) return undefined;
  return footprint(operations) === undefined ? coreError('duplicate-key') : undefined;
}

/**
 * A quick test that most transactions pass: they write single keys whose hashes all differ, so they have no conflict.
 * It costs a fraction of `footprint`, which decides about the others.
 */
function writesDistinctKeys(operations: readonly TxnOperation[], hashes: Set<number>): boolean {
  for (const operation of operations) {
    if (operation.kind === 'range') continue;
    if (operation.kind === 'txn') {
      if (writesDistinctKeys(operation.success, hashes) && writesDistinctKeys(operation.failure, hashes)) continue;
      return false;
    }
    if (operation.kind === 'delete-range' && (operation.rangeEnd?.length ?? 0) > 0) return false;
    const { size } = hashes;
    if (hashes.add(hashOf(operation.key)).size === size) return false;
  }
  return true;
}

/** FNV-1a, cut to the 30 bits that V8 stores without allocating. */
function hashOf(key: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key[at]!, 0x01000193);
  return hash >>> 2;
}

/**
 * Returns `undefined` if a key would be put twice, or both put and deleted. The two branches of a nested transaction
 * may put the same key, because only one runs.
 *
 * As in etcd, a delete conflicts with puts at its own level and below, but not with those of earlier nested
 * transactions, and an unbounded range (`[0]`) counts as empty.
 */
function footprint(operations: readonly TxnOperation[]): Footprint | undefined {
  let deletes: readonly Span[] = [];
  const puts = new Set<string>();
  for (const operation of operations) {
    const span = operation.kind === 'delete-range' ? spanOf(operation) : undefined;
    if (span !== undefined && span.low < span.high) deletes = union(deletes, [span]);
  }
  const add = (key: string): boolean => {
    if (puts.has(key) || contains(deletes, key)) return false;
    puts.add(key);
    return true;
  };
  for (const operation of operations) {
    if (operation.kind !== 'txn') continue;
    const success = footprint(operation.success);
    const failure = footprint(operation.failure);
    if (success === undefined || failure === undefined) return undefined;
    for (const key of success.puts) if (!add(key)) return undefined;
    for (const key of failure.puts) if (!success.puts.has(key) && !add(key)) return undefined;
    deletes = union(deletes, union(success.deletes, failure.deletes));
  }
  for (const operation of operations) {
    if (operation.kind === 'put' && !add(binaryFromBytes(operation.key))) return undefined;
  }
  return { puts, deletes };
}
