import type { Disk } from '@quorate/env';

/** Reads a small text file. Returns `undefined` if it does not exist. */
export async function readText(disk: Disk, path: string): Promise<string | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, 'read');
  try {
    return new TextDecoder().decode(await file.read(0, await file.size()));
  } finally {
    await file.close();
  }
}

/** Replaces a small text file atomically and durably. */
export async function replaceText(disk: Disk, directory: string, name: string, text: string): Promise<void> {
  const temporary = `${directory}/${name}.tmp`;
  if (await disk.exists(temporary)) await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    await file.writeDurably([new TextEncoder().encode(text)], 0);
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${directory}/${name}`);
  await disk.syncDirectory(directory);
}
