/** Reads and writes the state of Raft groups while no node runs, for restores and recoveries. */
import type { Env, Log } from '@quorate/env';
import { nextTurn } from '@quorate/env/async';
import type { Configuration, SnapshotMark } from '@quorate/patterns/consensus/raft';
import { type GroupId, type LogOwner, NEW_DISK, openLogStore, type SnapshotStore } from '../../storage/index.ts';
import type { StateMachine } from '../types.ts';
import { FOUNDING_INDEX, recover, restoreMachine, type Stores } from './restart.ts';

export { FOUNDING_INDEX };

const FOUNDING_TERM = 1;
const NO_MEMBERS: Configuration = { voters: [], outgoing: [], learners: [], learnersNext: [] };
/** After this many entries, the event loop gets a turn. */
const ENTRIES_PER_SLICE = 1024;
/** Log recovery's messages are silenced, because they assume that the node will rejoin its cluster. */
const SILENT: Log = { debug() {}, info() {}, warn() {}, error() {} };

export interface Replayed {
  /** The index of the last entry, and the number of trailing entries not known to be committed. */
  readonly lastIndex: number;
  readonly uncommitted: number;
  /** Why acknowledged entries are missing, or `undefined` if none are. */
  readonly damage: string | undefined;
}

/**
 * Loads the newest snapshot and applies the whole log after it, including entries not known to be committed, because
 * they may have been acknowledged. Returns `undefined` if the group has no data.
 */
export async function replayGroup(
  env: Pick<Env, 'tasks'>,
  group: GroupId,
  stores: Stores,
  machine: StateMachine,
  betweenSlices?: () => void,
): Promise<Replayed | undefined> {
  const { restart, damage } = recover(group, stores, NO_MEMBERS, SILENT);
  const { mark, entries } = restart;
  const hasSnapshot = stores.snapshots.latest(group) !== undefined;
  if (mark.index === 0 && entries.length === 0 && (damage !== undefined || !hasSnapshot)) return undefined;
  await restoreMachine(group, stores.snapshots, machine);
  let lastIndex = mark.index;
  for (const entry of entries) {
    if (entry.index <= mark.index) continue;
    lastIndex = entry.index;
    if (entry.kind === 'data') machine.apply(entry.index, entry.data, undefined);
    if (lastIndex % ENTRIES_PER_SLICE !== 0) continue;
    betweenSlices?.();
    await nextTurn(env);
  }
  const committed = Math.max(mark.index, stores.log.recovered.get(group)?.commit ?? 0);
  return { lastIndex, uncommitted: Math.max(0, lastIndex - committed), damage: restart.founding ? undefined : damage };
}

/** Stores the state with which a new group begins. Returns its mark, for `beginLog`. */
export async function writeFoundingSnapshot(
  snapshots: SnapshotStore,
  group: GroupId,
  voters: Configuration['voters'],
  chunks: AsyncIterable<Uint8Array>,
): Promise<SnapshotMark> {
  const configuration = { ...NO_MEMBERS, voters: [...voters].sort((a, b) => a - b) };
  const mark = { index: FOUNDING_INDEX, term: FOUNDING_TERM, configuration };
  const writer = await snapshots.create(group, mark);
  try {
    for await (const chunk of chunks) await writer.write(chunk);
    await writer.commit();
  } catch (error) {
    await writer.abort().catch(() => {});
    throw error;
  }
  return mark;
}

/**
 * Creates a log in which each group continues after its founding snapshot. It counts as a new disk, because the same
 * backup may be restored again on a member that has voted.
 */
export async function beginLog(
  env: Parameters<typeof openLogStore>[0],
  path: string,
  owner: LogOwner,
  marks: ReadonlyMap<GroupId, SnapshotMark>,
): Promise<void> {
  const log = await openLogStore(env, path, { ...owner, loss: NEW_DISK });
  const requests = Array.from(marks, ([group, restart]) => {
    const state = { term: restart.term, vote: undefined };
    return { group, restart, entries: [], state, commit: restart.index };
  });
  try {
    await new Promise<void>((resolve, reject) => {
      void log.failed.then(reject);
      log.persist(requests, resolve);
    });
  } finally {
    await log.close();
  }
}
