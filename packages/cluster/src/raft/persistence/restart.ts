import type { Log } from '@quorate/env';
import type { Configuration, Entry, HardState, RaftRestart, SnapshotMark } from '@quorate/patterns/consensus/raft';
import { damageReason } from '../../storage/first-start.ts';
import type { GroupId, LogStore, PersistRequest, RecoveredGroup, SnapshotStore } from '../../storage/types.ts';
import type { StateMachine } from '../types.ts';

/** The index of a founding snapshot. It is above 0, so that a member with an empty log is sent the snapshot first. */
export const FOUNDING_INDEX = 1;
const FRESH: HardState = { term: 0, vote: undefined };
/** Bytes of a snapshot read at a time. */
const READ_BYTES = 256 * 1024;

export interface Recovered {
  readonly restart: RaftRestart;
  /** A write that restarts the log after the snapshot. If present, it must be persisted first. */
  readonly reset: PersistRequest | undefined;
  /** Why acknowledged entries may be missing, or `undefined` if none are. */
  readonly damage: string | undefined;
}

/** A snapshot that a state machine was restored from. */
export interface Restored {
  /** The state machine's new position. */
  readonly mark: SnapshotMark;
  readonly sizeBytes: number;
}

/** A node's log and snapshot stores. */
export interface Stores {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/**
 * Recovers a group from its newest snapshot and the log after it.
 *
 * A snapshot becomes durable before the log restarts after it, so a crash can leave three undamaged states: the log
 * starts before the snapshot, ends before it, or has an uncommitted entry of another term at its index. In the last
 * two, the log is restarted now.
 */
export function recover(group: GroupId, stores: Stores, initial: Configuration, log: Log): Recovered {
  const found = stores.log.recovered.get(group);
  const mark = stores.snapshots.latest(group) ?? { index: 0, term: 0, configuration: initial };
  const state = found?.state ?? { ...FRESH, term: mark.term };
  const { entries, reset } = usable(found?.entries ?? [], mark);
  const damage =
    found === undefined
      ? stores.log.damage
      : (missing(found, mark) ?? unreadable(stores.snapshots.damaged.get(group), found));
  const reason = damageReason(damage);
  // A node that has voted but has no entries is still taking part in the cluster's first election.
  const founding = reason !== 'data-loss' && mark.index <= FOUNDING_INDEX && entries.length === 0;
  if (reason === 'new-disk' && !founding) {
    log.warn('this node started with an empty disk and has not caught up yet: until then it neither votes nor leads', {
      group,
    });
  } else if (reason === 'data-loss') {
    log.error(
      'acknowledged log entries are lost on this node: it will neither vote nor lead until repaired by its peers',
      {
        group,
        damage,
      },
    );
  }
  return {
    restart: { state, mark, entries, applied: mark.index, damaged: damage !== undefined, founding },
    // Keep recording how far the log once reached, in case the node restarts before it is repaired.
    reset: reset ? { group, restart: mark, entries: [], state, commit: acknowledged(found, mark, damage) } : undefined,
    damage,
  };
}

function usable(entries: readonly Entry[], mark: SnapshotMark): { entries: readonly Entry[]; reset: boolean } {
  const first = entries[0];
  const last = entries[entries.length - 1];
  // An empty log may still end before the snapshot, and the next write must not leave a gap.
  if (first === undefined || last === undefined) return { entries: [], reset: mark.index > 0 };
  if (first.index > mark.index + 1 || last.index < mark.index) return { entries: [], reset: true };
  if (first.index === mark.index + 1) return { entries, reset: false };
  const atMark = entries[mark.index - first.index]!;
  return atMark.term === mark.term ? { entries, reset: false } : { entries: [], reset: true };
}

function missing(found: RecoveredGroup, mark: SnapshotMark): string | undefined {
  if (found.damage !== undefined) return found.damage;
  const first = found.entries[0];
  const last = Math.max(mark.index, found.entries[found.entries.length - 1]?.index ?? 0);
  if (first !== undefined && first.index > mark.index + 1) {
    return `the log begins at entry ${first.index}, but the newest snapshot ends at entry ${mark.index}: a later snapshot is missing`;
  }
  if (last >= found.commit) return undefined;
  return `entries up to ${found.commit} were committed, but this node has only those up to ${last}`;
}

/** An unreadable snapshot is not damage if the log still has every entry from index 1. */
function unreadable(why: string | undefined, found: RecoveredGroup): string | undefined {
  return found.entries[0]?.index === 1 ? undefined : why;
}

function acknowledged(found: RecoveredGroup | undefined, mark: SnapshotMark, damage: string | undefined): number {
  if (found === undefined || damage === undefined) return mark.index;
  return Math.max(found.commit, found.entries[found.entries.length - 1]?.index ?? 0);
}

/** Restores a state machine from the group's newest snapshot. Returns `undefined` if there is none. */
export async function restoreMachine(
  group: GroupId,
  snapshots: SnapshotStore,
  machine: StateMachine,
): Promise<Restored | undefined> {
  await using reader = await snapshots.open(group);
  if (reader === undefined) return undefined;
  const open = reader;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let position = 0; position < open.sizeBytes;) {
      const chunk = await open.read(position, READ_BYTES);
      if (chunk.length === 0) return;
      position += chunk.length;
      yield chunk;
    }
  }
  await machine.restore(chunks());
  return { mark: open.mark, sizeBytes: open.sizeBytes };
}
