/**
 * Encodes and decodes lease and member statuses. Readers throw `BytesError` on malformed input; wrap them in
 * `decoding`.
 */
import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { CoreError } from '../errors.ts';
import { readLeaseId, writeLeaseId } from '../lease-id.ts';
import type { CoreStatus, LeaseStatus, MemberStatus } from '../statuses.ts';
import { readMember, writeMember } from './admin-requests.ts';

export function writeLeaseStatus(writer: ByteWriter, status: LeaseStatus): void {
  writeLeaseId(writer, status.id);
  writer.int(status.grantedSeconds);
  writer.int(status.remainingSeconds);
  writer.uint(status.keys.length);
  for (const key of status.keys) writer.bytes(key);
}

export function readLeaseStatus(reader: ByteReader): LeaseStatus {
  const id = readLeaseId(reader);
  const grantedSeconds = reader.int();
  const remainingSeconds = reader.int();
  const keys: Uint8Array[] = [];
  for (let left = reader.count(); left > 0; left--) keys.push(reader.bytes());
  return { id, grantedSeconds, remainingSeconds, keys };
}

export function writeMemberStatus(writer: ByteWriter, status: MemberStatus): void {
  writeMember(writer, status);
  writer.boolean(status.isLearner);
}

export function readMemberStatus(reader: ByteReader): MemberStatus {
  return { ...readMember(reader), isLearner: reader.boolean() };
}

const STATUS_BYTES_MAX = 1024 * 1024;

export function decodeStatus(reader: ByteReader): CoreStatus | CoreError {
  return decodeReport(reader);
}

/** Decodes a status or another report, which is sent as JSON. */
export function decodeReport<T>(reader: ByteReader): T | CoreError {
  try {
    return JSON.parse(reader.text(STATUS_BYTES_MAX)) as T;
  } catch (cause) {
    return new CoreError('wrong-protocol', 'the server sent a status that cannot be read', { cause });
  }
}
