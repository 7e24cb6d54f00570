import { ByteReader, ByteWriter, binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { crc32c } from '@quorate/patterns/integrity';
import { StorageError } from '../../storage/errors.ts';
import { type Codec, list } from '../protocol/codec.ts';
import { type Version, versionCodec } from '../protocol/commands.ts';
import { KEY_END, type Span } from '../protocol/spans.ts';

/** A key and its value in a {@link RangeEngine}. */
export interface EngineEntry {
  /** At most 2,100 bytes. */
  readonly key: Uint8Array;
  /** The stored bytes. */
  readonly value: Uint8Array;
}

/** A change of a {@link RangeEngine}. */
export interface EngineChange {
  /** The key to change. */
  readonly key: Uint8Array;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
}

/**
 * An ordered store on disk, which lets a node hold more data than fits into its memory. Reads are synchronous, because
 * applying a log entry is. Returned bytes must not be modified or reused afterwards.
 */
export interface RangeEngine {
  /** Reads one value. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** Yields the entries from `start` up to `end`, exclusive. The caller consumes it within one turn. */
  scan(start: Uint8Array, end: Uint8Array, reverse: boolean): Iterable<EngineEntry>;
  /** Applies all changes or none. Resolves once they are durable and visible. They may become visible earlier. */
  write(changes: readonly EngineChange[]): Promise<void>;
  /** Closes the store, after pending writes. */
  close(): Promise<void>;
}

/** The versions of a key, oldest first. */
export type Chain = readonly Version[];

const chainCodec: Codec<Chain> = list(versionCodec);
const CHECKSUM_BYTES = 4;
const DELETIONS_PER_WRITE = 4096;

/**
 * One replica's keys in the engine:
 *
 *     slot (4 bytes)   0                              -> the checkpoint: generation, and the range's metadata
 *     slot (4 bytes)   1   generation (4 bytes)   key -> the key's versions
 *
 * A received snapshot is written to the next generation, so that a crash leaves the previous one intact. Every value
 * starts with a checksum of its key and content, because the engine's pages may have none.
 */
export class EngineSpace {
  readonly engine: RangeEngine;
  readonly generation: number;
  readonly #slot: number;
  readonly #prefix: string;

  constructor(engine: RangeEngine, slot: number, generation: number) {
    this.engine = engine;
    this.generation = generation;
    this.#slot = slot;
    this.#prefix = prefixOf(slot, generation);
  }

  inGeneration(generation: number): EngineSpace {
    return new EngineSpace(this.engine, this.#slot, generation);
  }

  chain(key: string): Chain | undefined {
    return this.#get(this.#prefix + key, chainCodec);
  }

  *chains({ start, end }: Span, reverse: boolean): Generator<readonly [string, Chain], void> {
    const until = end === KEY_END ? prefixOf(this.#slot, this.generation + 1) : this.#prefix + end;
    for (const entry of this.engine.scan(bytesFromBinary(this.#prefix + start), bytesFromBinary(until), reverse)) {
      yield [binaryFromBytes(entry.key, this.#prefix.length), unseal(entry, chainCodec)];
    }
  }

  /** An empty chain deletes the key. */
  chainChange(key: string, chain: Chain, writer: ByteWriter): EngineChange {
    const name = bytesFromBinary(this.#prefix + key);
    return { key: name, value: chain.length === 0 ? undefined : seal(name, chainCodec, chain, writer) };
  }

  checkpoint<T>(codec: Codec<T>): T | undefined {
    return this.#get(`${word(this.#slot)}\0`, codec);
  }

  checkpointChange<T>(codec: Codec<T>, value: T): EngineChange {
    const key = bytesFromBinary(`${word(this.#slot)}\0`);
    return { key, value: seal(key, codec, value, new ByteWriter()) };
  }

  /** Deletes what an interrupted or replaced snapshot has left. */
  async clearOtherGenerations(): Promise<void> {
    await clear(this.engine, prefixOf(this.#slot, 0), this.#prefix);
    await clear(this.engine, prefixOf(this.#slot, this.generation + 1), word(this.#slot + 1));
  }

  clearSlot(): Promise<void> {
    return clear(this.engine, word(this.#slot), word(this.#slot + 1));
  }

  #get<T>(name: string, codec: Codec<T>): T | undefined {
    const key = bytesFromBinary(name);
    const value = this.engine.get(key);
    return value === undefined ? undefined : unseal({ key, value }, codec);
  }
}

function word(value: number): string {
  return String.fromCharCode(value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff);
}

function prefixOf(slot: number, generation: number): string {
  return `${word(slot)}\x01${word(generation)}`;
}

function seal<T>(key: Uint8Array, codec: Codec<T>, value: T, writer: ByteWriter): Uint8Array {
  writer.u32(0);
  codec.write(writer, value);
  const sealed = writer.take();
  const checksum = crc32c(crc32c(0, key), sealed.subarray(CHECKSUM_BYTES));
  for (let i = 0; i < CHECKSUM_BYTES; i++) sealed[i] = checksum >>> (8 * i);
  return sealed;
}

function unseal<T>({ key, value }: EngineEntry, codec: Codec<T>): T {
  const reader = new ByteReader(value);
  if (value.length < CHECKSUM_BYTES || reader.u32() !== crc32c(crc32c(0, key), value.subarray(CHECKSUM_BYTES))) {
    const advice = 'delete the directory "ranges" on this node, which then copies its ranges from the others';
    throw new StorageError('damaged', `a record of the key-value store has a wrong checksum: ${advice}`);
  }
  return codec.read(reader);
}

async function clear(engine: RangeEngine, start: string, end: string): Promise<void> {
  for (;;) {
    const changes: EngineChange[] = [];
    for (const { key } of engine.scan(bytesFromBinary(start), bytesFromBinary(end), false)) {
      if (changes.push({ key, value: undefined }) === DELETIONS_PER_WRITE) break;
    }
    if (changes.length === 0) return;
    await engine.write(changes);
  }
}
