import type { ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../protocol/errors.ts';

/** Writes the body of a successful response. */
export type Body = (writer: ByteWriter) => void;

/** Sends the response or error for a request. */
export interface ResponseSink {
  answer(id: number, body: Body): void;
  refuse(id: number, error: CoreError, leader?: NodeId): void;
}
