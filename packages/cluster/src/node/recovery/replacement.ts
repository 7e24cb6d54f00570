/**
 * Swaps a data directory's content for the content of `recovery/new`, and keeps the old content in a subdirectory.
 *
 * Everything happens inside the directory, which may be a mount point that cannot be renamed. `quorate.json` is moved
 * out first and moved in last. No node starts without it, and every step can be repeated after a crash.
 */
import { type Disk, DiskError } from '@quorate/env';
import { HISTORY_FILE, RECOVERY_PLAN } from '../../storage/index.ts';

const STAGING = RECOVERY_PLAN.slice(0, RECOVERY_PLAN.indexOf('/'));
const OWNER_FILE = 'quorate.json';
/** The other entries that belong to a cluster. A new directory may lack some of them. */
const CONTENT = ['begun', HISTORY_FILE, 'members.json', 'origin.json', 'snapshots', 'log', 'ranges'] as const;
/** The new content assumed for plans from earlier releases, which did not list it. */
const LEGACY_CONTENT: readonly string[] = ['origin.json', 'snapshots', 'log'];

/** Whether a swap was interrupted. The new content is then complete, and the swap must be finished. */
export async function isHalfReplaced(disk: Disk, path: string): Promise<boolean> {
  return !(await disk.exists(`${path}/${OWNER_FILE}`)) && (await disk.exists(`${path}/${RECOVERY_PLAN}`));
}

/** Removes the remains of an earlier attempt, and returns the path for the new content. */
export async function prepareReplacement(disk: Disk, path: string): Promise<string> {
  const staging = `${path}/${STAGING}`;
  if (await disk.exists(staging)) await removeTree(disk, staging);
  await disk.makeDirectory(staging);
  await disk.syncDirectory(path);
  return `${staging}/new`;
}

export interface Replacement {
  /** The directory to move the old content to. */
  readonly kept: string;
  /** The names of the new entries. Absent in plans from earlier releases. */
  readonly content?: readonly string[];
}

export async function replaceData(disk: Disk, path: string, replacement: Replacement): Promise<void> {
  const { kept, content = LEGACY_CONTENT } = replacement;
  const coming = `${path}/${STAGING}/new`;
  const putAside = async (name: string): Promise<void> => {
    if (await disk.exists(`${path}/${name}`)) await disk.rename(`${path}/${name}`, `${kept}/${name}`);
  };
  const settle = async (): Promise<void> => {
    for (const directory of [kept, coming, path]) await disk.syncDirectory(directory);
  };
  await disk.makeDirectory(kept);
  await disk.syncDirectory(path);
  await putAside(OWNER_FILE);
  await settle();
  for (const name of CONTENT) {
    const comes = await disk.exists(`${coming}/${name}`);
    // Skip entries that an interrupted attempt has already swapped.
    if (!comes && (content.includes(name) || (await disk.exists(`${kept}/${name}`)))) continue;
    await putAside(name);
    if (comes) await disk.rename(`${coming}/${name}`, `${path}/${name}`);
  }
  await settle();
  await disk.rename(`${coming}/${OWNER_FILE}`, `${path}/${OWNER_FILE}`);
  await settle();
  await removeTree(disk, `${path}/${STAGING}`);
  await disk.syncDirectory(path);
}

/** Returns `wanted`, with a numeric suffix if that path exists. */
export async function freeName(disk: Disk, wanted: string): Promise<string> {
  for (let nth = 1; ; nth++) {
    const name = nth === 1 ? wanted : `${wanted}-${nth}`;
    if (!(await disk.exists(name))) return name;
  }
}

async function removeTree(disk: Disk, path: string): Promise<void> {
  try {
    await disk.remove(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'not-empty') throw error;
    for (const name of await disk.list(path)) await removeTree(disk, `${path}/${name}`);
    await disk.remove(path);
  }
}
