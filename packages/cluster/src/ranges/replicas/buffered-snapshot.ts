import type { Tasks } from '@quorate/env';
import type { SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { SnapshotReader } from '../../storage/types.ts';

/**
 * Collects a snapshot in memory, because its size must be known before it is sent. A range's size limit bounds it. It
 * can be read once, from start to end.
 */
export async function bufferSnapshot(
  tasks: Tasks,
  mark: SnapshotMark,
  stream: AsyncIterable<Uint8Array>,
): Promise<SnapshotReader> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of stream) {
    if (chunk.length === 0) await new Promise<void>((resolve) => tasks.defer(resolve));
    else chunks.push(chunk);
    sizeBytes += chunk.length;
  }
  return {
    mark,
    sizeBytes,
    read: async () => chunks.shift() ?? new Uint8Array(0),
    [Symbol.asyncDispose]: async () => {},
  };
}
