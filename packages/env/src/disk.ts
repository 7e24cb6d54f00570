/**
 * File access with explicit durability. Paths are absolute and use `/`.
 *
 * Guarantees after a crash:
 * - Written bytes are durable once a later `sync` of the file has resolved. Until then, any part of them may survive.
 * - Creating, renaming or removing a file is durable once a later `syncDirectory` of its directory has resolved.
 * - If `sync` rejects, the state of everything written since the last successful `sync` is unknown, even if a later
 *   `sync` resolves. The caller must stop (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
 */
export interface Disk {
  /** Creates the directory and any missing parents. Succeeds if it already exists. */
  makeDirectory(path: string): Promise<void>;
  /** Returns the entry names (not paths) of a directory in ascending order. */
  list(path: string): Promise<readonly string[]>;
  exists(path: string): Promise<boolean>;
  /**
   * Opens a file. `read` and `write` require it to exist, and `create` requires it not to. With `write` and `create`
   * the file is also readable.
   */
  open(path: string, mode: 'read' | 'write' | 'create'): Promise<File>;
  /** Atomically renames a file, replacing `to` if it exists. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or an empty directory. */
  remove(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /**
   * Acquires the lock file at `path`. The lock is held until it is disposed or the process exits or crashes. If another
   * process holds it, even in another container on this machine, this rejects with code `locked` and names the holder
   * if known.
   */
  lock(path: string): Promise<AsyncDisposable>;
}

export interface File {
  readonly path: string;
  size(): Promise<number>;
  /**
   * Reads `lengthBytes` from `position`, or fewer at the end of the file. To avoid an allocation, pass a large enough
   * buffer as `into`; the result is then a view of it.
   */
  read(position: number, lengthBytes: number, into?: Uint8Array): Promise<Uint8Array>;
  /** Writes the chunks consecutively, starting at `position`. Resolves when the operating system has accepted them. */
  write(chunks: readonly Uint8Array[], position: number): Promise<void>;
  /** Makes the file's contents and size durable (`fdatasync`). */
  sync(): Promise<void>;
  /**
   * Combines `write` and `sync`, which is cheaper on some platforms. Guarantees and failure rules are those of `sync`.
   */
  writeDurably(chunks: readonly Uint8Array[], position: number): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  /** Closes the file without syncing it. Idempotent. */
  close(): Promise<void>;
}

export type DiskErrorCode =
  'not-found' | 'exists' | 'no-space' | 'permission-denied' | 'locked' | 'io' | 'not-empty' | 'closed' | 'other';

/**
 * Refines a {@link DiskErrorCode}. `lock-may-be-stale` accompanies `locked`: the holder may be dead, but the lock
 * cannot be taken over automatically, so an operator may have to remove the lock file.
 */
export type DiskErrorReason = 'lock-may-be-stale';

export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;
  /** More detail than `code`, where a caller can act on it. */
  readonly reason: DiskErrorReason | undefined;
  constructor(
    code: DiskErrorCode,
    path: string,
    message: string,
    options?: ErrorOptions & { readonly reason?: DiskErrorReason | undefined },
  ) {
    super(message, options);
    this.code = code;
    this.path = path;
    this.reason = options?.reason;
  }
}
