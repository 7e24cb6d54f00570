/** Puts and deletes, on their own or inside a transaction. The caller commits. */

import { binaryFromBytes } from '@quorate/patterns/base';
import type { KeyedPut } from '../../protocol/codec/key-requests.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { DeleteRangeRequest, DeleteRangeResponse, PutResponse } from '../../protocol/requests.ts';
import { keyRange } from './keys/key-range.ts';
import type { KeySpace } from './keys/key-space.ts';
import type { StoredVersion } from './keys/stored-version.ts';
import { type ByteSpan, spanOf } from './keys/value-arena.ts';
import type { ReplicatedLeases } from './leases/replicated-leases.ts';
import { Cost, type Sliced, unitsOfBytes, type WorkMeter } from './work-meter.ts';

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
export function applyPut(space: KeySpace, put: KeyedPut, meter: WorkMeter): PutResponse {
  let value: ByteSpan = put;
  let { lease } = put;
  if (put.ignoreValue || put.ignoreLease) {
    const present = space.at(put.key);
    if (put.ignoreValue && present !== undefined) value = spanOf(present.value);
    if (put.ignoreLease && present !== undefined) lease = present.lease;
  }
  meter.spend(unitsOfBytes(value.length));
  const prevKv = put.prevKv ? space.at(put.key) : undefined;
  const { revision } = space.put(put.key, value, lease);
  return { kind: 'put', revision, prevKv };
}

const NONE: readonly StoredVersion[] = [];

/** A faster `applyDeleteRange` for a single key. */
export function applyDelete(space: KeySpace, request: DeleteRangeRequest): DeleteRangeResponse {
  const version = space.at(binaryFromBytes(request.key));
  if (version !== undefined) space.delete(version);
  const prevKvs = version !== undefined && request.prevKv === true ? [version] : NONE;
  return { kind: 'delete-range', revision: space.readRevision, deleted: version === undefined ? 0 : 1, prevKvs };
}

export function* applyDeleteRange(
  space: KeySpace,
  request: DeleteRangeRequest,
  meter: WorkMeter,
): Sliced<DeleteRangeResponse> {
  const prevKvs: StoredVersion[] | undefined = request.prevKv === true ? [] : undefined;
  let deleted = 0;
  // Deleting during the scan is safe, because it adds a tombstone to the key's cell and leaves the tree's shape alone.
  yield* space.scan(keyRange(request.key, request.rangeEnd), space.readRevision, meter, (version) => {
    space.delete(version);
    prevKvs?.push(version);
    deleted += 1;
    meter.spend(Cost.write);
    return true;
  });
  return { kind: 'delete-range', revision: space.readRevision, deleted, prevKvs: prevKvs ?? NONE };
}
