/**
 * Saves and restores a range's state. A snapshot is a header frame, followed by frames of versions.
 *
 * With an engine, the Raft snapshot on this node's disk is only a header. The keys, the metadata and the applied index
 * are written to the engine in one transaction, which is durable before the header is, so the log is never released
 * ahead of the engine. A snapshot with all keys is then made only to be sent.
 */
import { ByteReader } from '@quorate/patterns/base';
import { StorageError } from '../../storage/errors.ts';
import { type Codec, decode, flag, struct, uint } from '../protocol/codec.ts';
import { keyVersionsCodec, RANGES_FORMAT } from '../protocol/commands.ts';
import type { Span } from '../protocol/spans.ts';
import { expectFormat } from '../support/format.ts';
import { chunksOf, framesOf } from '../support/frames.ts';
import type { EngineSpace } from './engine.ts';
import { metadataCodec, type RangeMetadata, RangeState } from './range-state.ts';
import { NO_BYTES, type Usage, VersionStore } from './version-store.ts';

interface Header {
  readonly format: number;
  /** False if the keys are in this node's engine. */
  readonly hasKeys: boolean;
  readonly metadata: RangeMetadata;
}

interface Checkpoint {
  readonly generation: number;
  readonly usage: Usage;
  readonly metadata: RangeMetadata;
}

const headerCodec: Codec<Header> = struct<Header>({ format: uint, hasKeys: flag, metadata: metadataCodec });
const checkpointCodec: Codec<Checkpoint> = struct<Checkpoint>({
  generation: uint,
  usage: struct<Usage>({ sizeBytes: uint, liveBytes: uint, keys: uint, expiringKeys: uint }),
  metadata: metadataCodec,
});

/** How much of a received snapshot is held in memory before it is written to the engine. */
const FLUSH_BYTES = 4 * 1024 * 1024;

export class RangeSnapshots {
  readonly #space: EngineSpace | undefined;
  /** The checkpoint or restore in progress. A restore waits for a checkpoint, which would otherwise overwrite it. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(space: EngineSpace | undefined) {
    this.#space = space;
  }

  /** Returns the state of the last checkpoint, or else that of a new range. */
  open(span: Span): RangeState {
    const checkpoint = this.#space?.checkpoint(checkpointCodec);
    if (checkpoint === undefined) return new RangeState(span, new VersionStore(this.#space));
    const versions = new VersionStore(this.#space!.inGeneration(checkpoint.generation), checkpoint.usage);
    return RangeState.restored(checkpoint.metadata, versions);
  }

  async *save(state: RangeState): AsyncGenerator<Uint8Array, void> {
    if (this.#space === undefined) return yield* this.stream(state);
    const { metadata } = state;
    await this.#track(checkpoint(state.versions, metadata));
    yield* chunksOf(headerCodec, { format: RANGES_FORMAT, hasKeys: false, metadata });
  }

  /** Streams the whole state, as it is when the first chunk is requested. */
  async *stream(state: RangeState): AsyncGenerator<Uint8Array, void> {
    const pages = state.versions.freeze();
    try {
      yield* chunksOf(headerCodec, { format: RANGES_FORMAT, hasKeys: true, metadata: state.metadata });
      for (const page of pages) {
        yield* chunksOf(keyVersionsCodec, page);
        yield NO_BYTES;
      }
    } finally {
      pages.return?.();
    }
  }

  /** Calls `replace` with the snapshot's state, unless `present` is at least as recent. */
  restore(present: RangeState, chunks: AsyncIterable<Uint8Array>, replace: (state: RangeState) => void): Promise<void> {
    return this.#track(this.#writing.then(() => load(present, framesOf(chunks), replace)));
  }

  async settled(): Promise<void> {
    await this.#writing;
  }

  #track(write: Promise<void>): Promise<void> {
    // The caller handles a failure.
    this.#writing = write.catch(() => {});
    return write;
  }
}

function checkpoint(versions: VersionStore, metadata: RangeMetadata): Promise<void> {
  const space = versions.space!;
  const { generation } = space;
  return versions.flush([space.checkpointChange(checkpointCodec, { generation, usage: versions.usage, metadata })]);
}

async function load(
  present: RangeState,
  frames: AsyncGenerator<Uint8Array, void>,
  replace: (state: RangeState) => void,
): Promise<void> {
  const first = (await frames.next()).value ?? NO_BYTES;
  expectFormat(new ByteReader(first).uint(), 'a snapshot');
  const { hasKeys, metadata } = decode(headerCodec, first);
  if (metadata.appliedIndex <= present.appliedIndex) return;
  const old = present.versions.space;
  if (!hasKeys) {
    const advice =
      'restore it, or delete the directory "ranges" on this node, which then copies its ranges from the others';
    throw new StorageError('damaged', `the storage engine of the key-value store lacks data that it had: ${advice}`);
  }
  await old?.clearOtherGenerations();
  const versions = new VersionStore(old?.inGeneration(old.generation + 1));
  let flushedBytes = 0;
  for await (const frame of frames) {
    for (const { key, version } of decode(keyVersionsCodec, frame)) versions.add(key, version);
    if (old === undefined || versions.usage.sizeBytes < flushedBytes + FLUSH_BYTES) continue;
    flushedBytes = versions.usage.sizeBytes;
    await versions.flush([]);
  }
  if (old !== undefined) await checkpoint(versions, metadata);
  replace(RangeState.restored(metadata, versions));
  await versions.space?.clearOtherGenerations();
}
