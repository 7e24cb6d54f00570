import { ByteWriter } from '@quorate/patterns/base';
import { crc32c } from '@quorate/patterns/integrity';
import type { FrozenStore } from '@quorate/patterns/transactions';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { KeySpace } from './keys/key-space.ts';
import type { StoredVersion } from './keys/stored-version.ts';

export interface StateHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

/** Bytes hashed per slice, which takes well under a millisecond. */
const SLICE_BYTES = 128 * 1024;

/**
 * Computes a CRC-32C over all readable versions up to `revision` (0 for the latest). It is equal on all members with
 * the same compact revision. The generator yields between slices, and sees the state as of its first step.
 */
export function* hashKeySpace(space: KeySpace, revision: number): Generator<undefined, StateHash | CoreError> {
  if (revision > space.revision) return coreError('future-revision');
  const upTo = revision <= 0 ? space.revision : revision;
  if (upTo < space.firstKeptFrom(upTo)) return coreError('compacted');
  const frozen = space.freeze();
  try {
    const hash = yield* hashVersions(frozen, upTo);
    return { hash, revision: frozen.revision, compactRevision: frozen.compactRevision };
  } finally {
    frozen.release();
  }
}

function* hashVersions(frozen: FrozenStore<StoredVersion>, upTo: number): Generator<undefined, number> {
  const writer = new ByteWriter(SLICE_BYTES * 2);
  let hash = 0;
  for (const versions of [frozen.base(), frozen.changes()]) {
    for (const version of versions) {
      if (version === undefined) {
        yield undefined;
        continue;
      }
      if (version.revision > upTo) break;
      version.writeTo(writer);
      if (writer.length < SLICE_BYTES) continue;
      hash = crc32c(hash, writer.take());
      yield undefined;
    }
  }
  return crc32c(hash, writer.take());
}
