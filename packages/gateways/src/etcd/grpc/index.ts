/** The message framing that the benchmarks' client shares with the server. Not part of the public API. */
export type { MessageType } from '../protobuf/message.ts';
export { frame } from './call.ts';
export { MessageAssembler } from './frames.ts';
export { deadlineExceeded, GrpcCode, GrpcError } from './status.ts';
