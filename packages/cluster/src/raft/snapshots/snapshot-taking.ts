import type { Tasks } from '@quorate/env';
import type { SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { GroupId, SnapshotStore } from '../../storage/types.ts';
import type { StateMachine } from '../types.ts';

/**
 * Writes the state machine's snapshot to the store. Resolves with its size, or `undefined` if it was stopped.
 *
 * The first chunk is requested synchronously, so that the state is frozen now even if `snapshot` is a generator.
 */
export function takeSnapshot(
  group: GroupId,
  mark: SnapshotMark,
  parts: { machine: StateMachine; snapshots: SnapshotStore; tasks: Tasks; stopped: () => boolean },
): Promise<number | undefined> {
  const chunks = parts.machine.snapshot()[Symbol.asyncIterator]();
  return stream(group, mark, { ...parts, chunks, first: chunks.next() });
}

async function stream(
  group: GroupId,
  mark: SnapshotMark,
  parts: {
    snapshots: SnapshotStore;
    tasks: Tasks;
    stopped: () => boolean;
    chunks: AsyncIterator<Uint8Array>;
    first: Promise<IteratorResult<Uint8Array>>;
  },
): Promise<number | undefined> {
  const { chunks, snapshots, tasks, stopped } = parts;
  // Avoid an unhandled rejection if the store fails before the first chunk is awaited.
  parts.first.catch(() => {});
  const writer = await snapshots.create(group, mark);
  let sizeBytes = 0;
  try {
    for (let next = await parts.first; next.done !== true; next = await chunks.next()) {
      if (stopped()) {
        await writer.abort();
        return undefined;
      }
      if (next.value.length > 0) await writer.write(next.value);
      else await new Promise<void>((resolve) => tasks.defer(resolve));
      sizeBytes += next.value.length;
    }
    await writer.commit();
    return sizeBytes;
  } catch (error) {
    await writer.abort().catch(() => {});
    throw error;
  } finally {
    await chunks.return?.();
  }
}
