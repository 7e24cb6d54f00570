import type { Disk } from '@quorate/env';
import type { DataDirectory } from './data-directory.ts';

/**
 * The damage text that marks a new log, until its node has founded a cluster or caught up with one. A new log counts as
 * damaged because it may replace a lost disk.
 *
 * This text is part of the log format and is compared on recovery, so it must not change. Earlier releases treat it as
 * ordinary damage and wait for repair.
 */
export const NEW_DISK =
  'there was nothing in this directory: it is the first start of this member, or its disk was replaced';

/** Decodes the damage marker of a log. Returns `undefined` for an intact log, which has none. */
export function damageReason(damage: string | undefined): 'new-disk' | 'data-loss' | undefined {
  if (damage === undefined) return undefined;
  return damage === NEW_DISK ? 'new-disk' : 'data-loss';
}

const MARK_FILE = 'begun';
/** Every release writes this file, and an initial snapshot, soon after the first start. */
const MEMBERS_FILE = 'members.json';

/**
 * Whether the log is missing although other files show that it existed. A crash during the first start cannot cause
 * this, because the log is created before those files.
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

/** Whether the directory has never had a log. */
export async function isFirstStart(disk: Disk, directory: DataDirectory): Promise<boolean> {
  return !(await hasLog(disk, directory.logPath)) && !(await hasLostItsLog(disk, directory));
}

/** Whether the directory has the marker file that `markBegun` creates. */
export const hasBegun = (disk: Disk, path: string): Promise<boolean> => disk.exists(`${path}/${MARK_FILE}`);

/** Creates the marker file that records that the directory has a log. */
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
