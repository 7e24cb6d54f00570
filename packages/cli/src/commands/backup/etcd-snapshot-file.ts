/**
 * Reads etcd snapshots for `snapshot status` and `snapshot restore`. An etcd snapshot is a bbolt database followed by
 * its SHA-256 digest.
 */
import { createHash } from 'node:crypto';
import { closeSync, createReadStream, fstatSync, openSync, readSync, statSync } from 'node:fs';
import type { StoredUsers } from '@quorate/cluster/core';
import { BoltError, type BoltSource, DatabaseReader, isBolt } from '@quorate/gateways/etcd/snapshot';
import { type SnapshotFile, SnapshotFileError, verifySnapshotFile } from 'quorate/internal/node/snapshot-file';

const DIGEST_BYTES = 32;
/** The size of a bbolt database is a multiple of this, so a remainder reveals an appended digest. */
const PAGE_PART_BYTES = 512;

export interface OpenedSnapshot extends Omit<SnapshotFile, 'hasChecksum'> {
  /** The users in an etcd snapshot, whose password hashes remain valid. Undefined for a Quorate snapshot. */
  readonly etcdUsers: Pick<StoredUsers, 'enabled' | 'users'> | undefined;
}

/**
 * Opens and verifies a Quorate or etcd snapshot. With `skipHashCheck`, an etcd snapshot may lack its checksum. Rejects
 * with `SnapshotFileError`.
 */
export async function openSnapshotFile(
  file: string,
  options: { readonly skipHashCheck: boolean },
): Promise<OpenedSnapshot> {
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true)
    throw new SnapshotFileError(`${file} is a directory: pass a file written by "quorate snapshot save"`);
  using source = new FileSource(file);
  if (!isBolt(source)) return { ...(await verifySnapshotFile(file)), etcdUsers: undefined };
  const contentBytes = await checkedBytes(file, source.sizeBytes, options.skipHashCheck);
  const digest = await digestOf(file, contentBytes);
  if (contentBytes < source.sizeBytes && !options.skipHashCheck) {
    const expected = source.read(contentBytes, DIGEST_BYTES);
    if (!expected.equals(digest)) {
      throw new SnapshotFileError(`${file} is damaged: its checksum does not match its content; use another backup`);
    }
  }
  const etcdUsers = await explained(file, async () => new DatabaseReader(source).storedUsers);
  const chunks = (): AsyncIterable<Uint8Array> => converted(file);
  return { fileBytes: source.sizeBytes, digest: digest.toString('hex'), chunks, etcdUsers };
}

/** Returns the size of the database without the trailing digest. */
async function checkedBytes(file: string, sizeBytes: number, skipHashCheck: boolean): Promise<number> {
  if (sizeBytes % PAGE_PART_BYTES === DIGEST_BYTES) return sizeBytes - DIGEST_BYTES;
  if (skipHashCheck) return sizeBytes;
  throw new SnapshotFileError(
    `${file} has no checksum: it is truncated, or was copied from etcd's data directory; if it was copied while etcd was stopped, add --skip-hash-check`,
  );
}

async function digestOf(file: string, lengthBytes: number): Promise<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file, { end: lengthBytes - 1, highWaterMark: 1024 * 1024 }))
    hash.update(chunk);
  return hash.digest();
}

async function* converted(file: string): AsyncGenerator<Uint8Array> {
  using source = new FileSource(file);
  const chunks = new DatabaseReader(source).snapshot()[Symbol.asyncIterator]();
  try {
    for (;;) {
      const { value, done } = await explained(file, () => chunks.next());
      if (done === true) return;
      yield value;
    }
  } finally {
    await chunks.return?.();
  }
}

/** Runs `work`, and adds the file name to any error about the database's content. */
async function explained<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
    throw new SnapshotFileError(`${file} is ${error.message}; use another backup`);
  }
}

/** Random access to a database file, whose pages may be stored in any order. */
class FileSource implements BoltSource, Disposable {
  readonly #handle: number;
  readonly sizeBytes: number;

  constructor(file: string) {
    this.#handle = openSync(file, 'r');
    this.sizeBytes = fstatSync(this.#handle).size;
  }

  read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    for (let done = 0; done < length;) {
      const count = readSync(this.#handle, bytes, done, length - done, at + done);
      if (count === 0) throw new BoltError(`truncated at byte ${at + done}`);
      done += count;
    }
    return bytes;
  }

  [Symbol.dispose](): void {
    closeSync(this.#handle);
  }
}
