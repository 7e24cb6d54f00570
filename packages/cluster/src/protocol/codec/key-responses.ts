/**
 * Encodes and decodes put, range, delete and txn responses, which have the same form inside a transaction's response.
 */
import { type ByteReader, BytesError, type ByteWriter } from '@quorate/patterns/base';
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnOperationResponse,
  TxnResponse,
} from '../requests.ts';
import { readKeyValues, readOptionalKeyValue, writeKeyValue, writeOptionalKeyValue } from './key-values.ts';
import { Kind } from './kinds.ts';
import { unknownKind } from './malformed.ts';
import { TXN_DEPTH_MAX } from './txn-requests.ts';

export function writeHead(writer: ByteWriter, kind: number, revision: number): void {
  writer.u8(kind);
  writer.uint(revision);
}

export function writeKeyResponse(writer: ByteWriter, response: TxnOperationResponse): void {
  if (response.kind === 'put') {
    writeHead(writer, Kind.put, response.revision);
    writeOptionalKeyValue(writer, response.prevKv);
    return;
  }
  writeKeyResponseHead(writer, response);
  if (response.kind === 'txn') for (const part of response.responses) writeKeyResponse(writer, part);
  else for (const kv of response.kind === 'range' ? response.kvs : response.prevKvs) writeKeyValue(writer, kv);
}

/** Writes everything that precedes a response's keys or nested responses, including their number. */
export function writeKeyResponseHead(writer: ByteWriter, response: Exclude<TxnOperationResponse, PutResponse>): void {
  switch (response.kind) {
    case 'delete-range':
      writeHead(writer, Kind.deleteRange, response.revision);
      writer.uint(response.deleted);
      writer.uint(response.prevKvs.length);
      break;
    case 'range':
      writeHead(writer, Kind.range, response.revision);
      writer.boolean(response.more);
      writer.uint(response.count);
      writer.uint(response.kvs.length);
      break;
    case 'txn':
      writeHead(writer, Kind.txn, response.revision);
      writer.boolean(response.succeeded);
      writer.uint(response.responses.length);
  }
}

export function readKeyResponse(reader: ByteReader, kind: number, depth: number): TxnOperationResponse {
  switch (kind) {
    case Kind.put:
      return readPutResponse(reader);
    case Kind.deleteRange:
      return readDeleteRangeResponse(reader);
    case Kind.range:
      return readRangeResponse(reader);
    case Kind.txn:
      return readTxnResponse(reader, depth);
    default:
      return unknownKind(reader, kind, 'answer');
  }
}

function readPutResponse(reader: ByteReader): PutResponse {
  return { kind: 'put', revision: reader.uint(), prevKv: readOptionalKeyValue(reader) };
}

function readDeleteRangeResponse(reader: ByteReader): DeleteRangeResponse {
  return {
    kind: 'delete-range',
    revision: reader.uint(),
    deleted: reader.uint(),
    prevKvs: readKeyValues(reader),
  };
}

function readRangeResponse(reader: ByteReader): RangeResponse {
  const revision = reader.uint();
  const more = reader.boolean();
  const count = reader.uint();
  return { kind: 'range', revision, kvs: readKeyValues(reader), more, count };
}

function readTxnResponse(reader: ByteReader, depth: number): TxnResponse {
  if (depth > TXN_DEPTH_MAX) throw new BytesError('transactions are nested too deeply', reader.offset);
  const revision = reader.uint();
  const succeeded = reader.boolean();
  const responses: TxnOperationResponse[] = [];
  for (let left = reader.count(2); left > 0; left--) responses.push(readKeyResponse(reader, reader.u8(), depth + 1));
  return { kind: 'txn', revision, succeeded, responses };
}
