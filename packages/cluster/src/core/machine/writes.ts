/** Puts and deletes, on their own or inside a transaction. The caller commits. */

import type { KeyedPut } from '../../protocol/codec/key-requests.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { DeleteRangeRequest, DeleteRangeResponse, PutResponse } from '../../protocol/requests.ts';
import { keyRange } from './key-range.ts';
import type { KeySpace } from './key-space.ts';
import type { ReplicatedLeases } from './replicated-leases.ts';
import type { StoredVersion } from './stored-version.ts';
import { type ByteSpan, spanOf } from './value-arena.ts';

/** Validates a standalone put against the state. As in etcd, the lease is checked first. */
export function validatePut(space: KeySpace, leases: ReplicatedLeases, put: KeyedPut): CoreError | undefined {
  return validateLease(leases, put) ?? validateKey(space, put);
}

/** Validates a put in a transaction against the state. As in etcd, the key is checked first. */
export function validatePutInTxn(space: KeySpace, leases: ReplicatedLeases, put: KeyedPut): CoreError | undefined {
  return validateKey(space, put) ?? validateLease(leases, put);
}

function validateLease(leases: ReplicatedLeases, put: KeyedPut): CoreError | undefined {
  return put.lease !== 0 && !leases.has(put.lease) ? coreError('lease-not-found') : undefined;
}

function validateKey(space: KeySpace, put: KeyedPut): CoreError | undefined {
  const keeps = put.ignoreValue || put.ignoreLease;
  return keeps && space.at(put.key) === undefined ? coreError('key-not-found') : undefined;
}

/** Applies a validated put. */
export function applyPut(space: KeySpace, put: KeyedPut): PutResponse {
  let value: ByteSpan = put;
  let { lease } = put;
  if (put.ignoreValue || put.ignoreLease) {
    const present = space.at(put.key);
    if (put.ignoreValue && present !== undefined) value = spanOf(present.value);
    if (put.ignoreLease && present !== undefined) lease = present.lease;
  }
  const prevKv = put.prevKv ? space.at(put.key) : undefined;
  const { revision } = space.put(put.key, value, lease);
  return { kind: 'put', revision, prevKv };
}

const NONE: readonly StoredVersion[] = [];

export function applyDeleteRange(space: KeySpace, request: DeleteRangeRequest): DeleteRangeResponse {
  const versions: StoredVersion[] = [];
  space.scan(keyRange(request.key, request.rangeEnd), space.readRevision, (version) => versions.push(version) > 0);
  for (const version of versions) space.delete(version);
  return {
    kind: 'delete-range',
    revision: space.readRevision,
    deleted: versions.length,
    prevKvs: request.prevKv === true ? versions : NONE,
  };
}
