/**
 * A logical backup of the transactional key-value store: all entries of one snapshot, in key order.
 *
 * The content is a sequence of blocks, each behind its length in 4 little-endian bytes. A block holds entries: the key,
 * the encoding, the value, and the expiry time or 0. The file ends with the footer of `snapshot-file.ts`, which has the
 * format's version and a checksum.
 */
import { KV_LIMITS, type KvMutation, type KvStore } from '@quorate/cluster/kv';
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { KV_BACKUP, saveSnapshotFile, verifySnapshotFile } from 'quorate/internal/node/snapshot-file';

/** No tuple begins with either byte. */
const ALL_KEYS = { start: Uint8Array.of(0x00), end: Uint8Array.of(0xff) };
/** At most 32 MB with the largest values. */
const ENTRIES_PER_BLOCK = 500;
const COMMITS_IN_FLIGHT = 4;

export interface TransferOptions {
  readonly signal: AbortSignal;
  /** Receives the number of keys so far, and for a restore the fraction of the file that has been read. */
  onProgress(keys: number, fraction?: number): void;
}

/** Writes a backup that only its owner can read. The file appears only when it is complete. */
export async function backUp(
  store: KvStore,
  file: string,
  { signal, onProgress }: TransferOptions,
): Promise<{ keys: number; bytes: number }> {
  const snapshot = store.snapshot();
  let keys = 0;
  async function* blocks(): AsyncGenerator<Uint8Array> {
    for (let { start } = ALL_KEYS; ;) {
      const scan = { start, end: ALL_KEYS.end, limit: ENTRIES_PER_BLOCK, reverse: false, keysOnly: false };
      const entries = (await snapshot.read([scan], { signal }))[0]!;
      const block = new ByteWriter();
      block.u32(0);
      for (const { key, encoding, data, expireAtMs = 0 } of entries) {
        block.bytes(key);
        block.u8(encoding);
        block.bytes(data);
        block.uint(expireAtMs);
      }
      block.patchU32(0, block.length - 4);
      yield block.take();
      keys += entries.length;
      onProgress(keys);
      if (entries.length < ENTRIES_PER_BLOCK) return;
      start = Uint8Array.of(...entries.at(-1)!.key, 0);
    }
  }
  try {
    const bytes = await saveSnapshotFile(file, blocks(), KV_BACKUP);
    return { keys, bytes };
  } finally {
    snapshot.close();
  }
}

export interface RestoreOptions extends TransferOptions {
  /** Whether the store may have keys already. Those in the backup are overwritten, and the others stay. */
  readonly overwrite: boolean;
}

/** Verifies a backup, and then writes its entries in many commits. Resolves with the number of keys. */
export async function restore(
  store: KvStore,
  file: string,
  { signal, onProgress, overwrite }: RestoreOptions,
): Promise<number> {
  const backup = await verifySnapshotFile(file, KV_BACKUP);
  const [existing] = await store.read([{ ...ALL_KEYS, limit: 1, reverse: false, keysOnly: true }], { signal });
  if (!overwrite && existing!.length > 0)
    throw new Error(
      'the store is not empty: pass --overwrite to replace the keys that are in the backup and keep the others',
    );
  let [keys, bytes] = [0, 0];
  const commits = commitsOf(blocksOf(backup.chunks(), (length) => (bytes += length)));
  // When one writer fails, it closes the generator, which ends the others.
  const write = async (): Promise<void> => {
    for await (const mutations of commits) {
      await store.commit({ checks: [], mutations }, { signal });
      keys += mutations.length;
      onProgress(keys, bytes / backup.fileBytes);
    }
  };
  const results = await Promise.allSettled(Array.from({ length: COMMITS_IN_FLIGHT }, write));
  const cause = results.find((result) => result.status === 'rejected')?.reason as Error | undefined;
  if (cause !== undefined)
    throw new Error(`${cause.message}; the restore is incomplete after ${keys} keys: run it again with --overwrite`, {
      cause,
    });
  return keys;
}

async function* blocksOf(
  chunks: AsyncIterable<Uint8Array>,
  onRead: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let [buffered, needed] = [0, 4];
  for await (const chunk of chunks) {
    onRead(chunk.length);
    parts.push(chunk);
    buffered += chunk.length;
    if (buffered < needed) continue;
    let rest = Buffer.concat(parts);
    for (;;) {
      needed = 4 + (rest.length < 4 ? 0 : rest.readUInt32LE());
      if (rest.length < needed) break;
      yield rest.subarray(4, needed);
      rest = rest.subarray(needed);
    }
    [parts, buffered] = [[rest], rest.length];
  }
  if (buffered > 0) throw new Error('the backup ends within a block');
}

/** Divides blocks into commits that are within the limits. */
async function* commitsOf(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<KvMutation[]> {
  const fullBytes = KV_LIMITS.commitBytes - KV_LIMITS.keyBytes - KV_LIMITS.valueBytes;
  for await (const block of blocks) {
    const reader = new ByteReader(block);
    while (reader.remaining > 0) {
      const mutations: KvMutation[] = [];
      for (const first = reader.offset; reader.remaining > 0 && reader.offset - first < fullBytes;) {
        const key = reader.bytes(KV_LIMITS.keyBytes);
        const value = { encoding: reader.u8(), data: reader.bytes(KV_LIMITS.valueBytes) };
        mutations.push({ kind: 'set', key, value, expireAtMs: reader.uint() || undefined });
      }
      yield mutations;
    }
  }
}
