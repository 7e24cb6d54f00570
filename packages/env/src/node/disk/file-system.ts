import { statfsSync, statSync } from 'node:fs';

interface FileSystem {
  /** True if the file system is known to be on a local disk or in memory. */
  readonly isLocal: boolean;
  /** The device number, which distinguishes the mounts of one machine. */
  readonly device: string;
}

/** Linux statfs(2) types of file systems that only one kernel can mount at a time. */
const LOCAL_TYPES: ReadonlySet<number> = new Set([
  0xef53, // ext2, ext3, ext4
  0x58465342, // XFS
  0x9123683e, // Btrfs
  0x2fc12fc1, // ZFS
  0xf2f52010, // F2FS
  0xca451a4e, // bcachefs
  0x01021994, // tmpfs
  0x858458f6, // ramfs
  0x794c7630, // overlayfs
]);

export function fileSystemOf(directory: string): FileSystem {
  try {
    const isLocal = process.platform === 'linux' && LOCAL_TYPES.has(statfsSync(directory).type >>> 0);
    return { isLocal, device: String(statSync(directory).dev) };
  } catch {
    return { isLocal: false, device: '' };
  }
}
