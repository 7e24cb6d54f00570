/**
 * A backup of all stores is a sequence of length-prefixed records, in this order:
 *
 *     header   core*   kv*   crdt*   end
 *
 * Files add a footer with a checksum. docs/decisions/0035-one-backup.md says what is consistent with what.
 */
import { ByteReader, BytesError } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import {
  binary,
  bytes,
  type Codec,
  decode,
  type Fields,
  flag,
  list,
  struct,
  uint,
  union,
} from '../../ranges/protocol/codec.ts';
import { type KeyVersion, keyVersionsCodec } from '../../ranges/protocol/commands.ts';
import { framesOf } from '../../ranges/support/frames.ts';

export const BACKUP_FORMAT = 1;

export interface BackupHeader {
  readonly kind: 'header';
  readonly format: number;
  readonly takenAtMs: number;
  readonly clusterId: number;
  readonly revision: number;
  readonly hasKv: boolean;
  readonly hasCrdt: boolean;
  /** The boundaries between ranges that an operator has chosen, in order. */
  readonly pinned: readonly string[];
}

export type BackupRecord =
  | BackupHeader
  /** A chunk of the core's snapshot. */
  | { readonly kind: 'core'; readonly data: Uint8Array }
  /** The current versions of the next keys. */
  | { readonly kind: 'kv'; readonly versions: readonly KeyVersion[] }
  /** A page of `store/backup.ts`. */
  | { readonly kind: 'crdt'; readonly data: Uint8Array }
  | { readonly kind: 'end' };

const FIXED_FIELDS: Fields<Omit<BackupHeader, 'kind' | 'pinned'>> = {
  format: uint,
  takenAtMs: uint,
  clusterId: uint,
  revision: uint,
  hasKv: flag,
  hasCrdt: flag,
};

export const backupRecordCodec: Codec<BackupRecord> = union<BackupRecord>({
  header: { ...FIXED_FIELDS, pinned: list(binary) },
  core: { data: bytes },
  kv: { versions: keyVersionsCodec },
  crdt: { data: bytes },
  end: {},
});

/** The content of a backup. */
export interface BackupSummary {
  /** When it began, in milliseconds since 1970. */
  readonly takenAtMs: number;
  /** The cluster that it was taken from. */
  readonly clusterId: number;
  /** The revision of the core. */
  readonly revision: number;
  /** The number of keys of the transactional key-value store, or null if that is not included. */
  readonly kvKeys: number | null;
  /** The size of the CRDT stores, or null if they are not included. */
  readonly crdtBytes: number | null;
}

/** Reads a backup one store after the other. Methods reject with `corrupt` if it is malformed or incomplete. */
export class BackupReader implements AsyncDisposable {
  readonly #frames: AsyncGenerator<Uint8Array, void>;
  #next: BackupRecord | undefined;
  #header!: BackupHeader;
  #kvKeys = 0;
  #crdtBytes = 0;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#frames = framesOf(chunks);
  }

  async header(): Promise<BackupHeader> {
    const header = await this.#read();
    if (header.kind !== 'header') throw corrupt('it has no header');
    if (header.format !== BACKUP_FORMAT) throw corrupt(`it has format ${header.format}: use the release that wrote it`);
    this.#header = header;
    return header;
  }

  async *core(): AsyncGenerator<Uint8Array, void> {
    for await (const { data } of this.#section('core')) yield data;
  }

  async *kv(): AsyncGenerator<readonly KeyVersion[], void> {
    for await (const { versions } of this.#section('kv')) {
      this.#kvKeys += versions.length;
      yield versions;
    }
  }

  async *crdt(): AsyncGenerator<Uint8Array, void> {
    for await (const { data } of this.#section('crdt')) {
      this.#crdtBytes += data.length;
      yield data;
    }
  }

  /** Skips whatever has not been read. */
  async end(): Promise<BackupSummary> {
    for (const section of [this.core(), this.kv(), this.crdt()]) for await (const _ of section);
    if (this.#next?.kind !== 'end') throw corrupt('its records are out of order');
    const { takenAtMs, clusterId, revision, hasKv, hasCrdt } = this.#header;
    return {
      takenAtMs,
      clusterId,
      revision,
      kvKeys: hasKv ? this.#kvKeys : null,
      crdtBytes: hasCrdt ? this.#crdtBytes : null,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#frames.return();
  }

  async *#section<K extends BackupRecord['kind']>(kind: K): AsyncGenerator<Extract<BackupRecord, { kind: K }>, void> {
    for (;;) {
      this.#next ??= await this.#read();
      const record = this.#next;
      if (record.kind !== kind) return;
      this.#next = undefined;
      yield record as Extract<BackupRecord, { kind: K }>;
    }
  }

  async #read(): Promise<BackupRecord> {
    try {
      const { value } = await this.#frames.next();
      if (value === undefined) throw corrupt('it ends early');
      return decode(backupRecordCodec, value);
    } catch (error) {
      throw error instanceof BytesError ? corrupt(error.message) : error;
    }
  }
}

/** Reads a whole backup. Rejects with `corrupt` if it is malformed or incomplete. */
export async function summarizeBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupSummary> {
  await using reader = new BackupReader(chunks);
  await reader.header();
  return await reader.end();
}

/** Whether the backup that begins with this chunk has the CRDT stores. */
export function includesCrdt(firstChunk: Uint8Array): boolean {
  // Only the fixed fields are certain to be in the first chunk.
  const reader = new ByteReader(firstChunk);
  reader.u32();
  reader.u8();
  return struct<Omit<BackupHeader, 'kind' | 'pinned'>>(FIXED_FIELDS).read(reader).hasCrdt;
}

function corrupt(why: string): CoreError {
  return new CoreError('corrupt', `the backup cannot be read: ${why}`);
}
