/** A marker file that records that this directory is incomplete, until the data has been restored from a peer. */
import type { Disk } from '@quorate/env';

const LOSS_FILE = 'forgotten';

/** Creates the marker. An existing one keeps its reason. */
export async function writeLossMarker(disk: Disk, path: string, why: string): Promise<void> {
  const name = `${path}/${LOSS_FILE}`;
  if (await disk.exists(name)) return;
  const file = await disk.open(name, 'create');
  try {
    await file.writeDurably([new TextEncoder().encode(why)], 0);
  } finally {
    await file.close();
  }
  await disk.syncDirectory(path);
}

export async function readLoss(disk: Disk, path: string): Promise<string | undefined> {
  const name = `${path}/${LOSS_FILE}`;
  if (!(await disk.exists(name))) return undefined;
  const file = await disk.open(name, 'read');
  try {
    return new TextDecoder().decode(await file.read(0, await file.size()));
  } finally {
    await file.close();
  }
}

export async function removeLossMarker(disk: Disk, path: string): Promise<void> {
  await disk.remove(`${path}/${LOSS_FILE}`);
  await disk.syncDirectory(path);
}
