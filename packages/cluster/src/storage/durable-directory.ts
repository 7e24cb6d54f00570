import { type Disk, DiskError } from '@quorate/env';

/**
 * Creates a directory and its missing parents durably. The parents are synced even if it exists, because the process
 * that created it may have been killed before syncing.
 */
export async function makeDurableDirectory(disk: Disk, path: string): Promise<void> {
  await disk.makeDirectory(path);
  for (let below = path; below !== '/';) {
    below = below.slice(0, below.lastIndexOf('/')) || '/';
    await syncIfOurs(disk, below);
  }
}

/** Ignores permission errors, because this process cannot have created anything in such a directory. */
async function syncIfOurs(disk: Disk, path: string): Promise<void> {
  try {
    await disk.syncDirectory(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'permission-denied') throw error;
  }
}
