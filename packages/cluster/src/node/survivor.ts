/** Reads a member's state from its data directory, without contacting the cluster. */
import type { Env, Log } from '@quorate/env';
import { CoreMachine } from '../core/machine/index.ts';
import { recover, restoreMachine } from '../raft/restart.ts';
import { GroupId, hasLostItsLog, type LogOwner, NEW_DISK, openLogStore, openSnapshotStore } from '../storage/index.ts';

const CORE_GROUP: GroupId = GroupId.of(0);
const EMPTY_CONFIGURATION = { voters: [], outgoing: [], learners: [], learnersNext: [] };
/** After this many entries, compacted versions are freed and the event loop gets a turn. */
const ENTRIES_PER_SLICE = 1024;
/** Log recovery's messages are silenced, because they assume that the node will rejoin its cluster. */
const SILENT: Log = { debug() {}, info() {}, warn() {}, error() {} };

interface Survivor {
  readonly machine: CoreMachine;
  /** The index of the last entry, and the number of trailing entries not known to be committed. */
  readonly lastIndex: number;
  readonly uncommitted: number;
  /** Why acknowledged entries are missing, or `undefined` if none are. */
  readonly damage: string | undefined;
}

/**
 * Loads the newest snapshot and applies the whole log after it, including entries not known to be committed, because
 * they may have been acknowledged. Returns `undefined` if the directory has no data. The caller must hold its lock.
 */
export async function readSurvivor(env: Env, path: string, owner: LogOwner): Promise<Survivor | undefined> {
  const places = { path, logPath: `${path}/log`, snapshotsPath: `${path}/snapshots` };
  const loss = (await hasLostItsLog(env.disk, places)) ? `${places.logPath} is gone` : NEW_DISK;
  const snapshots = await openSnapshotStore(env, places.snapshotsPath, owner);
  const log = await openLogStore(env, places.logPath, { ...owner, loss });
  try {
    const { restart, damage } = recover(CORE_GROUP, { log, snapshots }, EMPTY_CONFIGURATION, SILENT);
    const { mark, entries } = restart;
    const hasSnapshot = snapshots.latest(CORE_GROUP) !== undefined;
    if (mark.index === 0 && entries.length === 0 && (damage !== undefined || !hasSnapshot)) return undefined;
    const machine = new CoreMachine();
    await restoreMachine(CORE_GROUP, snapshots, machine);
    let lastIndex = mark.index;
    for (const entry of entries) {
      if (entry.index <= mark.index) continue;
      lastIndex = entry.index;
      if (entry.kind === 'data') machine.apply(entry.index, entry.data, undefined);
      if (lastIndex % ENTRIES_PER_SLICE !== 0) continue;
      machine.work();
      await new Promise<void>((turned) => env.tasks.defer(turned));
    }
    const committed = Math.max(mark.index, log.recovered.get(CORE_GROUP)?.commit ?? 0);
    return { machine, lastIndex, uncommitted: Math.max(0, lastIndex - committed), damage };
  } finally {
    await log.close();
  }
}
