/** The other kind of file that `snapshot status` and `snapshot restore` take: an etcd's database, with a SHA-256 behind it when it is a snapshot. */
import { createHash } from 'node:crypto';
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import type { StoredUsers } from '@quorate/cluster/core';
import { BoltError, type BoltSource, DatabaseReader, isBolt } from '@quorate/gateways/etcd/snapshot';
import { type SnapshotFile, SnapshotFileError, verifySnapshotFile } from './snapshot-file.ts';

const DIGEST_BYTES = 32;
/** A database has whole pages, of which this is a part. */
const PAGE_PART_BYTES = 512;

export interface OpenedSnapshot extends SnapshotFile {
  /** Of an etcd's snapshot: what passwords there were is of use. */
  readonly etcdUsers: Pick<StoredUsers, 'enabled' | 'users'> | undefined;
}

/** Verifies a snapshot of either kind. With `skipHashCheck` an etcd's may lack its checksum. Rejects with `SnapshotFileError`. */
export async function openSnapshotFile(
  file: string,
  options: { readonly skipHashCheck: boolean },
): Promise<OpenedSnapshot> {
  using source = new FileSource(file);
  if (!isBolt(source)) return { ...(await verifySnapshotFile(file)), etcdUsers: undefined };
  const contentBytes = await checkedBytes(file, source.sizeBytes, options.skipHashCheck);
  const digest = await digestOf(file, contentBytes);
  if (contentBytes < source.sizeBytes && !options.skipHashCheck) {
    const expected = source.read(contentBytes, DIGEST_BYTES);
    if (!expected.equals(digest)) {
      throw new SnapshotFileError(`${file} is damaged: its checksum does not match its content; use another copy`);
    }
  }
  const etcdUsers = await explained(file, async () => new DatabaseReader(source).storedUsers);
  const chunks = (): AsyncIterable<Uint8Array> => converted(file);
  return { fileBytes: source.sizeBytes, digest: digest.toString('hex'), chunks, etcdUsers };
}

/** How much of the file is the database. */
async function checkedBytes(file: string, sizeBytes: number, skipHashCheck: boolean): Promise<number> {
  if (sizeBytes % PAGE_PART_BYTES === DIGEST_BYTES) return sizeBytes - DIGEST_BYTES;
  if (skipHashCheck) return sizeBytes;
  throw new SnapshotFileError(
    `${file} has no checksum at its end: it is cut off, or a copy of an etcd's data directory and no snapshot; for a copy that was made while etcd was stopped, add --skip-hash-check`,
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

/** A complaint about the content names the file. */
async function explained<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
    throw new SnapshotFileError(`${file} is ${error.message}; use another copy`);
  }
}

/** Pages are read where they are, one at a time: a database has them in any order. */
class FileSource implements BoltSource, Disposable {
  readonly #handle: number;
  readonly sizeBytes: number;

  constructor(file: string) {
    this.#handle = openSync(file, 'r');
    this.sizeBytes = fstatSync(this.#handle).size;
  }

  read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    for (let done = 0; done < length; ) {
      const count = readSync(this.#handle, bytes, done, length - done, at + done);
      if (count === 0) throw new BoltError(`cut off at byte ${at + done}`);
      done += count;
    }
    return bytes;
  }

  [Symbol.dispose](): void {
    closeSync(this.#handle);
  }
}
