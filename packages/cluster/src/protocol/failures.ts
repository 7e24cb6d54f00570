import type { Address } from '@quorate/env';
import { type ByteReader, BytesError, type ByteWriter, withoutStack } from '@quorate/patterns/base';
import { readError, writeError } from './codec/errors.ts';
import { Kind } from './codec/kinds.ts';
import { CoreError } from './errors.ts';

const HOST_BYTES_MAX = 255;

/** An error from a server, with the leader's address if the server knows it. */
export interface Failure {
  readonly error: CoreError;
  readonly leader: Address | undefined;
}

export function writeFailure(writer: ByteWriter, error: CoreError, leader?: Address): void {
  writeError(writer, error);
  writer.text(leader?.host ?? '');
  writer.uint(leader?.port ?? 0);
}

export function readFailure(reader: ByteReader): Failure {
  if (reader.u8() !== Kind.error) throw new BytesError('expected an error, but got a response', reader.offset);
  const error = readError(reader);
  const host = reader.text(HOST_BYTES_MAX);
  const port = reader.uint(65_535);
  return { error: withoutEtcdPrefix(error), leader: host === '' ? undefined : { host, port } };
}

/** Servers use etcd's exact messages, which etcd clients compare. The native client drops their prefix. */
const PREFIX = /^etcdserver: (mvcc: )?/;

export function withoutEtcdPrefix(error: CoreError): CoreError {
  const message = error.message.replace(PREFIX, '');
  if (message === error.message) return error;
  const { code, retryable, outcome } = error;
  return withoutStack(() => new CoreError(code, message, { retryable, outcome }));
}
