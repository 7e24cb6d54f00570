/**
 * Field types for member and lease ids. etcd's clients see 64-bit integers, while the core uses JavaScript numbers. The
 * codec converts between them so that no other code has to.
 */
import { exactLeaseId, leaseIdOf } from '@quorate/cluster/core';
import { integerType, oneofScalar, spec } from './fields.ts';
import type { FieldSpec } from './message.ts';
import { writeNumber } from './writer.ts';

const TOP_BIT = 1n << 63n;

/**
 * Quorate's member ids have at most 53 bits. etcd's have 64, and scripts rely on its tools printing 16 hexadecimal
 * digits. Ids are therefore sent with the highest bit set, and accepted with or without it.
 */
const MEMBER = integerType({
  kind: 'uint',
  exact: { of: etcdMemberId, from: memberFrom },
  read: (reader) => memberFrom(BigInt(reader.uint64())),
  writeValue: (writer, id) => writer.uint64(BigInt.asUintN(64, etcdMemberId(id))),
});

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

/** A lease id. Negative ids, which no lease can have, pass through unchanged. */
const LEASE = integerType({
  kind: 'int',
  exact: { of: exactLeaseId, from: leaseFrom },
  read: (reader) => leaseFrom(BigInt(reader.int64())),
  writeValue: (writer, id) => (Number.isInteger(id) ? writeNumber(writer, id) : writer.int64(exactLeaseId(id))),
});

function leaseFrom(id: bigint): number {
  return id < 0n ? Number(id) : leaseIdOf(id);
}

export const memberId = (number: number, protoName?: string): FieldSpec<number> => spec(number, MEMBER, protoName);
export const leaseId = (number: number, protoName?: string): FieldSpec<number> => spec(number, LEASE, protoName);
export const oneofLeaseId = (number: number, group: string): FieldSpec<number | undefined> =>
  oneofScalar(number, group, LEASE);
