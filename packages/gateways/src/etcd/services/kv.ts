import {
  type Core,
  CoreError,
  coreError,
  type DeleteRangeResponse,
  type PutResponse,
  type RangeResponse,
  type TxnResponse,
} from '@quorate/cluster/core';
import type { Method, UnaryMethod } from '../grpc/method.ts';
import * as pb from '../messages/kv.ts';
import type { MessageType } from '../protobuf/message.ts';
import { TooManyMessagesError } from '../protobuf/reader.ts';
import { safe, toCoreDeleteRange, toCorePut, toCoreRange, toCoreTxn } from '../translate/requests.ts';
import { fromCoreDeleteRange, fromCorePut, fromCoreRange, fromCoreTxn } from '../translate/responses.ts';
import { callOptions, type Headers } from './call-support.ts';

/** etcd's maximum size of a write request (1.5 MiB). */
const WRITE_BYTES_MAX = 1_572_864;

/** The core accepts 16,384 operations in a transaction, and each is two messages. */
const TXN_MESSAGES_MAX = 2 * 16_384;

/** Decodes a transaction, and stops early if the core would refuse it for its number of operations. */
const BoundedTxnRequest: MessageType<pb.TxnRequest> = {
  ...pb.TxnRequest,
  decode(bytes) {
    try {
      return pb.TxnRequest.decode(bytes, TXN_MESSAGES_MAX);
    } catch (error) {
      throw error instanceof TooManyMessagesError ? coreError('too-many-operations') : error;
    }
  },
};

function admitWrite(sizeBytes: number): void {
  if (sizeBytes <= WRITE_BYTES_MAX) return;
  throw new CoreError(
    'request-too-large',
    `the request has ${sizeBytes} bytes, more than the limit of ${WRITE_BYTES_MAX}`,
  );
}

/**
 * etcd's KV service. The frequent handlers are deliberately not `async`: an async function keeps its request alive
 * until the response, which makes garbage collection the main cost with many writes in flight.
 */
export function kvService(core: Core, headers: Headers): [path: string, method: Method][] {
  const answerRange = (response: RangeResponse): pb.RangeResponse =>
    fromCoreRange(response, headers.at(response.revision));
  const answerPut = (response: PutResponse): pb.PutResponse => fromCorePut(response, headers.at(response.revision));
  const answerDeleteRange = (response: DeleteRangeResponse): pb.DeleteRangeResponse =>
    fromCoreDeleteRange(response, headers.at(response.revision));
  const answerTxn = (response: TxnResponse): pb.TxnResponse => fromCoreTxn(response, headers.at(response.revision));
  const range: UnaryMethod<pb.RangeRequest, pb.RangeResponse> = {
    kind: 'unary',
    request: pb.RangeRequest,
    response: pb.RangeResponse,
    handle(request, context) {
      const { serializable } = request;
      const options = serializable ? { ...callOptions(context), serializable } : callOptions(context);
      return core.range(toCoreRange(request), options).then(answerRange);
    },
  };
  const put: UnaryMethod<pb.PutRequest, pb.PutResponse> = {
    kind: 'unary',
    request: pb.PutRequest,
    response: pb.PutResponse,
    admitSize: admitWrite,
    handle: (request, context) => core.write(toCorePut(request), callOptions(context)).then(answerPut),
  };
  const deleteRange: UnaryMethod<pb.DeleteRangeRequest, pb.DeleteRangeResponse> = {
    kind: 'unary',
    request: pb.DeleteRangeRequest,
    response: pb.DeleteRangeResponse,
    admitSize: admitWrite,
    handle: (request, context) => core.write(toCoreDeleteRange(request), callOptions(context)).then(answerDeleteRange),
  };
  const txn: UnaryMethod<pb.TxnRequest, pb.TxnResponse> = {
    kind: 'unary',
    request: BoundedTxnRequest,
    response: pb.TxnResponse,
    admitSize: admitWrite,
    handle: (request, context) => core.write(toCoreTxn(request), callOptions(context)).then(answerTxn),
  };
  const compact: UnaryMethod<pb.CompactionRequest, pb.HeaderOnly> = {
    kind: 'unary',
    request: pb.CompactionRequest,
    response: pb.CompactionResponse,
    async handle(request, context) {
      const revision = safe(request.revision);
      const response = await core.write({ kind: 'compact', revision }, callOptions(context));
      return { header: headers.at(response.revision) };
    },
  };
  return [
    ['/etcdserverpb.KV/Range', range],
    ['/etcdserverpb.KV/Put', put],
    ['/etcdserverpb.KV/DeleteRange', deleteRange],
    ['/etcdserverpb.KV/Txn', txn],
    ['/etcdserverpb.KV/Compact', compact],
  ];
}
