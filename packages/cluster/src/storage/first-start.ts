import type { Disk } from '@quorate/env';
import type { DataDirectory } from './data-directory.ts';

/**
 * What the log says of itself until its node has taken part in founding its cluster, or has caught up with one that was there. Known by this text; an
 * earlier release takes it for damage, and waits to be repaired.
 */
export const NEW_DISK =
  'there was nothing in this directory: it is the first start of this member, or its disk was replaced';

const MARK_FILE = 'begun';
/** Written by every release soon after the first start: the members, and a snapshot of the state that the group begins with. */
const MEMBERS_FILE = 'members.json';

/**
 * The other files say that there was a log, and there is none. Not so after a crash during the very first start: the log is made before any of them, and
 * before the node promises anything.
 */
export async function hasLostItsLog(
  disk: Disk,
  { path, logPath, snapshotsPath }: Pick<DataDirectory, 'path' | 'logPath' | 'snapshotsPath'>,
): Promise<boolean> {
  if (await hasLog(disk, logPath)) return false;
  if ((await hasBegun(disk, path)) || (await disk.exists(`${path}/${MEMBERS_FILE}`))) return true;
  for (const group of await namesIn(disk, snapshotsPath)) {
    const names = await namesIn(disk, `${snapshotsPath}/${group}`);
    if (names.some((name) => name.endsWith('.snapshot'))) return true;
  }
  return false;
}

/** There is no log, and there never was one. */
export async function isFirstStart(disk: Disk, directory: DataDirectory): Promise<boolean> {
  return !(await hasLog(disk, directory.logPath)) && !(await hasLostItsLog(disk, directory));
}

export const hasBegun = (disk: Disk, path: string): Promise<boolean> => disk.exists(`${path}/${MARK_FILE}`);

/** From now on there is a log. */
export async function markBegun(disk: Disk, { path }: DataDirectory): Promise<void> {
  if (await hasBegun(disk, path)) return;
  const file = await disk.open(`${path}/${MARK_FILE}`, 'create');
  await file.close();
  await disk.syncDirectory(path);
}

async function hasLog(disk: Disk, logPath: string): Promise<boolean> {
  return (await namesIn(disk, logPath)).some((name) => name.endsWith('.wal'));
}

async function namesIn(disk: Disk, path: string): Promise<readonly string[]> {
  return (await disk.exists(path)) ? disk.list(path) : [];
}
