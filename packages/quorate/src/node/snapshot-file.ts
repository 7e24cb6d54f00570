/**
 * The snapshot file format: the stream sent by the cluster, followed by a 48-byte footer. The footer holds a magic
 * string with the format version, the stream's length (8 bytes, little-endian) and its SHA-256 digest.
 */
import { createHash, randomBytes } from 'node:crypto';
import { type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** A kind of file that has this footer. */
export interface FileFormat {
  /** Eight ASCII characters, which include the version. */
  readonly magic: string;
  readonly name: string;
  /** The command that writes such a file. */
  readonly command: string;
  /** The command that restores it. */
  readonly reader: string;
  /** The last bytes of a complete stream, in hexadecimal. A file that ends with them needs no footer. */
  readonly streamEnd?: string;
}

const CORE_SNAPSHOT: FileFormat = {
  magic: 'QSNAPv01',
  name: 'snapshot',
  command: 'quorate snapshot save',
  reader: 'quorate snapshot restore',
};
export const KV_BACKUP: FileFormat = {
  magic: 'QKVBKv01',
  name: 'key-value backup',
  command: 'quorate kv backup',
  reader: 'quorate kv restore',
};
export const CLUSTER_BACKUP: FileFormat = {
  magic: 'QBKUPv01',
  name: 'backup',
  command: 'quorate backup',
  reader: 'quorate restore',
  // The record `end`. An application saves the stream of `client.cluster.backup()` as it is.
  streamEnd: '0100000004',
};
const MAGIC_BYTES = 8;
const DIGEST_BYTES = 32;
const FOOTER_BYTES = MAGIC_BYTES + 8 + DIGEST_BYTES;
const READ_BYTES = 256 * 1024;
/** A snapshot contains every key, value and password hash. */
const OWNER_ONLY = 0o600;
/** Follows the name of the file that is being saved. Earlier releases used no random part. */
const TEMPORARY_SUFFIX = /^(\.[0-9a-f]{8})?\.part$/;
/** A temporary file that has not grown for this long belongs to a command that was killed. */
const ABANDONED_MS = 3_600_000;

/** The file is damaged, incomplete or not a snapshot. */
export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
}

export interface SnapshotFile {
  readonly fileBytes: number;
  /** SHA-256 of the content, in hexadecimal. */
  readonly digest: string;
  /** False for a file without a footer, whose content has not been verified. */
  readonly hasChecksum: boolean;
  chunks(): AsyncIterable<Uint8Array>;
}

/**
 * Saves a snapshot that only its owner can read, and resolves with the file's size in bytes. It is written under a
 * temporary name and renamed after an fsync, so `file` is never incomplete.
 */
export async function saveSnapshotFile(
  file: string,
  chunks: AsyncIterable<Uint8Array>,
  format: FileFormat = CORE_SNAPSHOT,
): Promise<number> {
  await checkDestination(file);
  await removeAbandoned(file);
  // Scheduled runs can overlap, and one must not rename the unfinished file of another.
  const part = `${file}.${randomBytes(4).toString('hex')}.part`;
  const handle = await open(part, 'wx', OWNER_ONLY);
  let sizeBytes = 0;
  try {
    for await (const chunk of withFooter(chunks, format)) {
      await handle.writeFile(chunk);
      sizeBytes += chunk.length;
    }
    await handle.sync();
  } catch (error) {
    await handle.close();
    await rm(part, { force: true });
    throw error;
  }
  await handle.close();
  try {
    await rename(part, file);
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
  await syncDirectory(dirname(file));
  return sizeBytes;
}

/** Finds a mistyped path before the transfer, which can take long. */
async function checkDestination(file: string): Promise<void> {
  if ((await stat(file).catch(() => undefined))?.isDirectory() === true)
    throw new Error(`cannot write ${file}: it is a directory, so add a file name`);
  await stat(dirname(file)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(`cannot write ${file}: the directory ${dirname(file)} does not exist`, { cause: error });
  });
}

/** Ignores failures, because the directory may be write-only or hold the files of other users. */
async function removeAbandoned(file: string): Promise<void> {
  const [directory, own] = [dirname(file), basename(file)];
  for (const name of await readdir(directory).catch(() => [])) {
    if (!name.startsWith(own) || !TEMPORARY_SUFFIX.test(name.slice(own.length))) continue;
    const path = join(directory, name);
    await stat(path)
      .then(({ mtimeMs }) => (Date.now() - mtimeMs > ABANDONED_MS ? rm(path) : undefined))
      .catch(() => {});
  }
}

/** Yields the content of a snapshot file: the chunks, then the footer. */
export async function* withFooter(
  chunks: AsyncIterable<Uint8Array>,
  format: FileFormat = CORE_SNAPSHOT,
): AsyncGenerator<Uint8Array, void> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    sizeBytes += chunk.length;
    yield chunk;
  }
  yield footer(format, sizeBytes, hash.digest());
}

/** Reads the whole file to verify its checksum. Rejects with `SnapshotFileError` if it is damaged or incomplete. */
export async function verifySnapshotFile(file: string, format: FileFormat = CORE_SNAPSHOT): Promise<SnapshotFile> {
  const handle = await open(file, 'r');
  try {
    const stats = await handle.stat();
    const { size } = stats;
    if (stats.isDirectory())
      throw new SnapshotFileError(`${file} is a directory: pass a file written by "${format.command}"`);
    const hasChecksum = !(await endsWith(handle, size, format.streamEnd));
    const expected = hasChecksum ? await readFooter(handle, size, file, format) : undefined;
    const contentBytes = hasChecksum ? size - FOOTER_BYTES : size;
    const hash = createHash('sha256');
    for await (const chunk of read(handle, contentBytes)) hash.update(chunk);
    const digest = hash.digest();
    if (expected !== undefined && !digest.equals(expected)) {
      throw new SnapshotFileError(`${file} is damaged: its checksum does not match its content; use another backup`);
    }
    return { fileBytes: size, digest: digest.toString('hex'), hasChecksum, chunks: () => stream(file, contentBytes) };
  } finally {
    await handle.close();
  }
}

async function endsWith(handle: FileHandle, fileBytes: number, hex: string | undefined): Promise<boolean> {
  const end = Buffer.from(hex ?? '', 'hex');
  if (end.length === 0 || fileBytes < end.length) return false;
  return end.equals((await handle.read(Buffer.alloc(end.length), 0, end.length, fileBytes - end.length)).buffer);
}

function footer({ magic }: FileFormat, contentBytes: number, digest: Buffer): Buffer {
  const length = Buffer.alloc(8);
  length.writeBigUInt64LE(BigInt(contentBytes));
  return Buffer.concat([Buffer.from(magic, 'latin1'), length, digest]);
}

/** Validates the footer and returns the digest stored in it. */
async function readFooter(handle: FileHandle, fileBytes: number, file: string, format: FileFormat): Promise<Buffer> {
  const bytes = Buffer.alloc(FOOTER_BYTES);
  if (fileBytes >= FOOTER_BYTES) await handle.read(bytes, 0, FOOTER_BYTES, fileBytes - FOOTER_BYTES);
  const digest = bytes.subarray(FOOTER_BYTES - DIGEST_BYTES);
  const magic = bytes.toString('latin1', 0, MAGIC_BYTES);
  const other = [CORE_SNAPSHOT, KV_BACKUP, CLUSTER_BACKUP].find((each) => each !== format && each.magic === magic);
  if (other !== undefined) {
    throw new SnapshotFileError(
      `${file} is not a complete ${format.name}: it was written by "${other.command}", so use "${other.reader}"`,
    );
  }
  if (!footer(format, fileBytes - Math.min(fileBytes, FOOTER_BYTES), digest).equals(bytes)) {
    const tool = await decompressorOf(handle);
    if (tool !== undefined) throw new SnapshotFileError(`${file} is compressed: unpack it with ${tool} first`);
    throw new SnapshotFileError(
      `${file} is not a complete ${format.name}: it is truncated, or was not written by "${format.command}"`,
    );
  }
  return digest;
}

/** The first bytes of compressed files, in hexadecimal. */
const DECOMPRESSORS = {
  '1f8b08': 'gunzip',
  '28b52ffd': 'unzstd',
  fd377a585a00: 'unxz',
  '425a68': 'bunzip2',
  '504b0304': 'unzip',
};

async function decompressorOf(handle: FileHandle): Promise<string | undefined> {
  const start = (await handle.read(Buffer.alloc(6), 0, 6, 0)).buffer.toString('hex');
  return Object.entries(DECOMPRESSORS).find(([magic]) => start.startsWith(magic))?.[1];
}

async function* stream(file: string, lengthBytes: number): AsyncGenerator<Uint8Array> {
  const handle = await open(file, 'r');
  try {
    yield* read(handle, lengthBytes);
  } finally {
    await handle.close();
  }
}

async function* read(handle: FileHandle, lengthBytes: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < lengthBytes;) {
    const chunk = Buffer.alloc(Math.min(READ_BYTES, lengthBytes - at));
    const { bytesRead } = await handle.read(chunk, 0, chunk.length, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield chunk.subarray(0, bytesRead);
  }
}

async function syncDirectory(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
