export {
  type Command,
  type DecodedCommand,
  decodeCommand,
  encodeBatch,
  encodeCommand,
  type LeaseEpochCommand,
  onBehalfOf,
  readBody,
  readHeader,
  type SessionCloseCommand,
  type SessionHeader,
  type SessionOpenCommand,
  writeCommand,
} from '../../commands/encoding.ts';
export {
  decodeResponse,
  encodeResponse,
  type LeaseEpochResponse,
  type Response,
  readResponse,
  type SessionResponse,
  writeResponse,
} from '../../commands/responses.ts';
export { readAlarm, readMember, writeAlarm, writeMember } from '../../protocol/codec/admin-requests.ts';
export {
  KeyedPut,
  readDeleteRange,
  readPut,
  readRange,
  writeDeleteRange,
  writePut,
  writeRange,
} from '../../protocol/codec/key-requests.ts';
export { readKeyValue, type SelfWritingKeyValue, writeKeyValue } from '../../protocol/codec/key-values.ts';
export { CODEC_VERSION, Kind } from '../../protocol/codec/kinds.ts';
export { decoding, malformed } from '../../protocol/codec/malformed.ts';
export {
  readLeaseStatus,
  readMemberStatus,
  writeLeaseStatus,
  writeMemberStatus,
} from '../../protocol/codec/statuses.ts';
export { readTxn, TXN_DEPTH_MAX, writeTxn } from '../../protocol/codec/txn-requests.ts';
export {
  decodeWatchMessage,
  encodeWatchMessage,
  readWatchMessage,
  readWatchRequest,
  writeWatchMessage,
  writeWatchRequest,
} from '../../protocol/codec/watches.ts';
