/**
 * Field types for member and lease ids. etcd's clients see 64-bit integers, while the core uses JavaScript numbers. The
 * codec converts between them so that no other code has to.
 */
import { exactLeaseId, leaseIdOf } from '@quorate/cluster/core';
import type { FieldSpec, FieldType } from './message.ts';
import { type Reader, WireType } from './reader.ts';
import type { Writer } from './writer.ts';

const TWO_32 = 4294967296;
const TOP_BIT = 1n << 63n;

/**
 * Quorate's member ids have at most 53 bits. etcd's have 64, and scripts rely on its tools printing 16 hexadecimal
 * digits. Ids are therefore sent with the highest bit set, and accepted with or without it.
 */
const MEMBER: FieldType<number> = {
  kind: 'uint',
  wireType: WireType.varint,
  absent: 0,
  exact: { of: etcdMemberId, from: memberFrom },
  read: readMember,
  write(writer, tag, value) {
    if (value === 0) return;
    if (value > Number.MAX_SAFE_INTEGER) writer.varint(value);
    else writer.varint64(value >>> 0, (Math.floor(value / TWO_32) | 0x80000000) >>> 0);
    writer.varint(tag);
  },
};

/**
 * Returns the id that etcd clients see for a member. 0 and values too large to be a member id are returned unchanged.
 */
export function etcdMemberId(id: number): bigint {
  return id === 0 || id > Number.MAX_SAFE_INTEGER ? BigInt(id) : BigInt(id) | TOP_BIT;
}

function memberFrom(id: bigint): number {
  const own = Number(BigInt.asUintN(63, id));
  return own > 0 && own <= Number.MAX_SAFE_INTEGER ? own : Number(id);
}

function readMember(reader: Reader): number {
  const start = reader.pos;
  const own = reader.uint63();
  if (own > 0 && own <= Number.MAX_SAFE_INTEGER) return own;
  reader.pos = start;
  return reader.uint64();
}

/** A lease id. Negative ids, which no lease can have, pass through unchanged. */
const LEASE: FieldType<number> = {
  kind: 'int',
  wireType: WireType.varint,
  absent: 0,
  exact: { of: exactLeaseId, from: leaseFrom },
  read: readLease,
  write(writer, tag, value) {
    if (value === 0) return;
    writeLease(writer, value);
    writer.varint(tag);
  },
};

function leaseFrom(id: bigint): number {
  return id < 0n ? Number(id) : leaseIdOf(id);
}

function readLease(reader: Reader): number {
  const start = reader.pos;
  const id = reader.int64();
  if (id <= Number.MAX_SAFE_INTEGER) return id;
  reader.pos = start;
  return leaseIdOf(reader.uint64Exact());
}

function writeLease(writer: Writer, id: number): void {
  if (Number.isInteger(id)) return writer.varint(id);
  const exact = exactLeaseId(id);
  writer.varint64(Number(exact & 0xffffffffn), Number(exact >> 32n));
}

/** A lease id in a oneof. It is written even if it is 0. */
const PRESENT_LEASE: FieldType<number | undefined> = {
  ...(LEASE as FieldType<number | undefined>),
  absent: undefined,
  write(writer, tag, value) {
    if (value === undefined) return;
    writeLease(writer, value);
    writer.varint(tag);
  },
};

export const memberId = (number: number, protoName?: string): FieldSpec<number> => ({
  ...{ number, type: MEMBER, protoName, oneof: undefined },
});
export const leaseId = (number: number, protoName?: string): FieldSpec<number> => ({
  ...{ number, type: LEASE, protoName, oneof: undefined },
});
export const oneofLeaseId = (number: number, oneof: string): FieldSpec<number | undefined> => ({
  ...{ number, type: PRESENT_LEASE, protoName: undefined, oneof },
});
