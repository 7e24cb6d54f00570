/** Encodes and decodes transactions: comparisons and two branches of operations, which may be nested transactions. */
import { type ByteReader, BytesError, type ByteWriter, unreachable } from '@quorate/patterns/base';
import { isLong, readLeaseId, writeLeaseId } from '../lease-id.ts';
import type { Compare, TxnOperation, TxnRequest } from '../requests.ts';
import { readDeleteRange, readPut, readRange, writeDeleteRange, writePut, writeRange } from './key-requests.ts';
import { compareResults, compareTargets, Kind } from './kinds.ts';
import { nameAt } from './named.ts';

/** Each nesting level uses at least one of the 128 operations allowed, so a deeper transaction is invalid anyway. */
export const TXN_DEPTH_MAX: number = 129;

/** Receives the length of each list before the list is decoded, and may throw to stop decoding. */
type Counter = (length: number) => void;

const COMPARE_RANGE_END = 0x80;
/** The target code for a lease comparison whose operand is larger than a safe integer. */
const LONG_LEASE = 15;

function writeCompare(writer: ByteWriter, compare: Compare): void {
  const ranged = compare.rangeEnd !== undefined && compare.rangeEnd.length > 0;
  const isLongLease = compare.target === 'lease' && isLong(compare.operand);
  const target = isLongLease ? LONG_LEASE : compareTargets.indexOf(compare.target);
  writer.u8((ranged ? COMPARE_RANGE_END : 0) | (target << 3) | compareResults.indexOf(compare.result));
  writer.bytes(compare.key);
  if (ranged) writer.bytes(compare.rangeEnd!);
  if (compare.target === 'value') writer.bytes(compare.operand);
  else if (isLongLease) writeLeaseId(writer, compare.operand);
  else writer.int(compare.operand);
}

function readCompare(reader: ByteReader): Compare {
  const byte = reader.u8();
  const key = reader.bytes();
  const rangeEnd = (byte & COMPARE_RANGE_END) !== 0 ? reader.bytes() : undefined;
  const result = nameAt(reader, compareResults, byte & 7);
  const code = (byte >>> 3) & 15;
  if (code === LONG_LEASE && reader.takesLong)
    return { key, rangeEnd, result, target: 'lease', operand: readLeaseId(reader) };
  const target = nameAt(reader, compareTargets, code);
  if (target === 'value') return { key, rangeEnd, result, target, operand: reader.bytes() };
  return { key, rangeEnd, result, target, operand: reader.int() };
}

function writeOperation(writer: ByteWriter, operation: TxnOperation): void {
  switch (operation.kind) {
    case 'put':
      writer.u8(Kind.put);
      writePut(writer, operation);
      break;
    case 'range':
      writer.u8(Kind.range);
      writeRange(writer, operation);
      break;
    case 'delete-range':
      writer.u8(Kind.deleteRange);
      writeDeleteRange(writer, operation);
      break;
    case 'txn':
      writer.u8(Kind.txn);
      writeTxn(writer, operation);
      break;
    default:
      unreachable(operation);
  }
}

function readOperation(reader: ByteReader, depth: number, count: Counter | undefined): TxnOperation {
  const kind = reader.u8();
  switch (kind) {
    case Kind.put:
      return readPut(reader);
    case Kind.range:
      return readRange(reader);
    case Kind.deleteRange:
      return readDeleteRange(reader);
    case Kind.txn:
      return readTxn(reader, depth + 1, count);
    default:
      throw new BytesError(`${kind} is not an operation of a transaction`, reader.offset);
  }
}

function writeOperations(writer: ByteWriter, operations: readonly TxnOperation[]): void {
  writer.uint(operations.length);
  for (const operation of operations) writeOperation(writer, operation);
}

function readOperations(reader: ByteReader, depth: number, count: Counter | undefined): TxnOperation[] {
  const operations: TxnOperation[] = [];
  const length = reader.count();
  count?.(length);
  for (let left = length; left > 0; left--) operations.push(readOperation(reader, depth, count));
  return operations;
}

export function writeTxn(writer: ByteWriter, request: TxnRequest): void {
  writer.uint(request.compare.length);
  for (const compare of request.compare) writeCompare(writer, compare);
  writeOperations(writer, request.success);
  writeOperations(writer, request.failure);
}

export function readTxn(reader: ByteReader, depth: number = 1, count?: Counter): TxnRequest {
  if (depth > TXN_DEPTH_MAX) throw new BytesError('transactions are nested too deeply', reader.offset);
  const compare: Compare[] = [];
  const length = reader.count();
  count?.(length);
  for (let left = length; left > 0; left--) compare.push(readCompare(reader));
  const success = readOperations(reader, depth, count);
  return { kind: 'txn', compare, success, failure: readOperations(reader, depth, count) };
}
