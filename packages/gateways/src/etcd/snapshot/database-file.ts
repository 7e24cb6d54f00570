import { createHash } from 'node:crypto';
import type { MemberStatus, StateView } from '@quorate/cluster/core';
import { BoltFile } from '../bolt/file-writer.ts';
import { History } from './history.ts';
import { stateBuckets } from './state-buckets.ts';

/**
 * A chunk of the file and the number of bytes that remain. An empty chunk asks the caller to yield to the event loop.
 */
export interface FilePart {
  readonly bytes: Uint8Array;
  readonly remainingBytes: number;
}

const NONE_YET: Uint8Array = new Uint8Array(0);
const PAUSE: FilePart = { bytes: NONE_YET, remainingBytes: Number.NaN };

/**
 * Generates an etcd snapshot: the database file, followed by its SHA-256 digest. `remainingBytes` excludes the digest.
 * Each part is valid only until the next is requested.
 */
export function* databaseFile(
  view: StateView,
  members: readonly MemberStatus[],
  hasSecurePeers = false,
): Generator<FilePart, void> {
  const history = yield* pausing(History.gather(view));
  const file = yield* pausing(BoltFile.measure(stateBuckets(view, history, members, hasSecurePeers)));
  const digest = createHash('sha256');
  let remainingBytes = file.sizeBytes;
  for (const bytes of file.chunks()) {
    if (bytes === undefined) {
      yield PAUSE;
      continue;
    }
    digest.update(bytes);
    remainingBytes -= bytes.length;
    yield { bytes, remainingBytes };
  }
  yield { bytes: digest.digest(), remainingBytes };
}

function* pausing<T>(steps: Generator<undefined, T>): Generator<FilePart, T> {
  for (;;) {
    const { value, done } = steps.next();
    if (done === true) return value as T;
    yield PAUSE;
  }
}
