/** The router's copy of the cell table on disk. */
import { mkdir, open, readFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

export interface TableFile {
  readonly path: string;
  /** Returns undefined if there is no file. */
  read(): Promise<Uint8Array | undefined>;
  replace(bytes: Uint8Array): Promise<void>;
}

/** @param id Unique to this router, so that several can share one file. */
export function tableFile(path: string, id: string): TableFile {
  return {
    path,
    read: () =>
      readFile(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return undefined;
        throw error;
      }),
    // A crash leaves the old table or the new one. Either will do, because cells redirect a router whose table is old.
    async replace(bytes) {
      const temporary = `${path}.${id}.tmp`;
      await mkdir(dirname(path), { recursive: true });
      const file = await open(temporary, 'w', 0o600);
      try {
        await file.writeFile(bytes);
        await file.datasync();
        await rename(temporary, path);
      } finally {
        await file.close();
        await rm(temporary, { force: true });
      }
    },
  };
}
