/** Reads a member's state from its data directory, without contacting the cluster. */
import type { Env } from '@quorate/env';
import { CoreMachine } from '../../core/machine/index.ts';
import { type Replayed, replayGroup } from '../../raft/persistence/offline.ts';
import {
  GroupId,
  hasLostItsLog,
  type LogOwner,
  NEW_DISK,
  openLogStore,
  openSnapshotStore,
} from '../../storage/index.ts';

const CORE_GROUP: GroupId = GroupId.of(0);

interface Survivor extends Replayed {
  readonly machine: CoreMachine;
}

/** Returns `undefined` if the directory has no data. The caller must hold its lock. */
export async function readSurvivor(env: Env, path: string, owner: LogOwner): Promise<Survivor | undefined> {
  const places = { path, logPath: `${path}/log`, snapshotsPath: `${path}/snapshots` };
  const loss = (await hasLostItsLog(env.disk, places)) ? `${places.logPath} is gone` : NEW_DISK;
  const snapshots = await openSnapshotStore(env, places.snapshotsPath, owner);
  const log = await openLogStore(env, places.logPath, { ...owner, loss });
  try {
    const machine = new CoreMachine();
    // `work` frees the compacted versions.
    const replayed = await replayGroup(env, CORE_GROUP, { log, snapshots }, machine, () => machine.work());
    return replayed && { ...replayed, machine };
  } finally {
    await log.close();
  }
}
