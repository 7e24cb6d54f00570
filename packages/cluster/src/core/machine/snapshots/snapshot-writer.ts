import { ByteWriter } from '@quorate/patterns/base';
import type { FrozenSession } from '@quorate/patterns/transactions';
import { writeAlarm, writeMember } from '../../../protocol/codec/admin-requests.ts';
import { type EpochRecord, writeEpochRecord } from '../../../protocol/epoch-records.ts';
import { writeLeaseId } from '../../../protocol/lease-id.ts';
import type { Alarm, MemberRecord } from '../../../protocol/requests.ts';
import type { RevisionGap } from '../../../protocol/revision-gaps.ts';
import type { Reply } from '../reply.ts';
import type { CoreState } from '../state.ts';
import {
  BLOCK_BYTES,
  CHUNK_BYTES_MAX,
  Section,
  SNAPSHOT_MAGIC,
  SNAPSHOT_VERSION,
  SNAPSHOT_VERSION_WITHOUT_GAPS,
} from './snapshot-format.ts';
import { freezeUsers, type UsersRecord, writeUsersRecord } from './snapshot-users.ts';

/** A key version that can encode itself. */
export interface WrittenVersion {
  readonly revision: number;
  readonly place: number;
  writeTo(writer: ByteWriter): void;
}

/** The part of `FrozenStore` that a snapshot needs. */
interface FrozenVersions {
  readonly revision: number;
  readonly compactRevision: number;
  base(): Iterable<WrittenVersion | undefined>;
  changes(): Iterable<WrittenVersion>;
  release(): void;
}

/** The state at one moment. Freezing costs O(leases + sessions); the keys are read later. */
interface FrozenState {
  readonly appliedIndex: number;
  readonly ordinal: number;
  readonly epoch: number;
  readonly commonVersion: number;
  readonly placesFrom: number;
  readonly store: FrozenVersions;
  readonly leases: readonly { readonly id: number; readonly ttlSeconds: number }[];
  readonly members: readonly MemberRecord[];
  readonly alarms: readonly Alarm[];
  readonly sessions: Iterable<FrozenSession<Reply>>;
  /** Empty if no user or role was ever created. */
  readonly users: readonly UsersRecord[];
  readonly epochs: readonly EpochRecord[];
  readonly gaps: readonly RevisionGap[];
  readonly hasOpenGap: boolean;
}

export function freezeState(state: CoreState): FrozenState {
  return {
    appliedIndex: state.appliedIndex,
    ordinal: state.ordinal,
    epoch: state.leases.epoch,
    commonVersion: state.commonVersion,
    placesFrom: state.space.placesFrom,
    store: state.space.freeze(),
    leases: [...state.leases.all()],
    members: [...state.members.values()],
    alarms: [...state.alarms],
    sessions: state.sessions.freeze(),
    users: freezeUsers(state.users),
    epochs: [...state.epochs.values()],
    gaps: state.space.gaps,
    hasOpenGap: state.space.hasOpenGap,
  };
}

/**
 * Generates the blocks on demand. Each is valid until the next is requested. An empty block carries no data, and only
 * lets the consumer yield to the event loop.
 */
function* snapshotBlocks(frozen: FrozenState): Generator<Uint8Array, void> {
  const block = new Block();
  let blocks = 0;
  for (const bytes of contentBlocks(frozen, block)) {
    if (bytes.length > 0) blocks += 1;
    yield bytes;
  }
  block.open(Section.end).uint(blocks);
  yield block.close();
}

/**
 * Streams a snapshot to one reader, in chunks of at most `CHUNK_BYTES_MAX` that may be empty. Each chunk is valid until
 * the next is requested. The frozen store is released when the reader finishes or returns.
 */
export function snapshotChunks(frozen: FrozenState): AsyncIterable<Uint8Array> {
  const chunks = chunksOf(frozen);
  const iterator: AsyncIterator<Uint8Array, void> = {
    next: async () => {
      const next = chunks.next();
      if (next.done === true) frozen.store.release();
      return next;
    },
    // Release explicitly, because a generator that was never started would not run a `finally` block.
    return: async () => {
      frozen.store.release();
      return chunks.return();
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}

function* chunksOf(frozen: FrozenState): Generator<Uint8Array, void> {
  for (const block of snapshotBlocks(frozen)) {
    if (block.length === 0) yield block;
    for (let at = 0; at < block.length; at += CHUNK_BYTES_MAX) yield block.subarray(at, at + CHUNK_BYTES_MAX);
  }
}

function* contentBlocks(frozen: FrozenState, block: Block): Generator<Uint8Array, void> {
  yield header(frozen, block);
  yield* section(block, Section.leases, frozen.leases, (writer, lease) => {
    writeLeaseId(writer, lease.id);
    writer.uint(lease.ttlSeconds);
  });
  const writeVersion = (writer: ByteWriter, version: WrittenVersion): void => version.writeTo(writer);
  const writeOld = (writer: ByteWriter, version: WrittenVersion): void => {
    version.writeTo(writer);
    writer.uint(version.revision < frozen.placesFrom ? 0 : version.place);
  };
  yield* section(block, Section.base, frozen.store.base(), writeOld);
  yield* section(block, Section.changes, frozen.store.changes(), writeVersion);
  yield* section(block, Section.members, frozen.members, writeMember);
  yield* section(block, Section.alarms, frozen.alarms, writeAlarm);
  yield* section(block, Section.sessions, frozen.sessions, writeSession);
  yield* section(block, Section.users, frozen.users, writeUsersRecord);
  yield* section(block, Section.epochs, frozen.epochs, writeEpochRecord);
  const open = frozen.hasOpenGap ? [{ after: frozen.store.revision, until: 0 }] : [];
  yield* section(block, Section.gaps, [...frozen.gaps, ...open], (writer, { after, until }) => {
    writer.uint(after);
    writer.uint(until);
  });
}

function header(frozen: FrozenState, block: Block): Uint8Array {
  const writer = block.open(Section.header);
  writer.u32(SNAPSHOT_MAGIC);
  writer.uint(frozen.gaps.length > 0 || frozen.hasOpenGap ? SNAPSHOT_VERSION : SNAPSHOT_VERSION_WITHOUT_GAPS);
  writer.uint(frozen.appliedIndex);
  writer.uint(frozen.ordinal);
  writer.uint(frozen.store.revision);
  writer.int(frozen.store.compactRevision);
  writer.uint(frozen.epoch);
  writer.uint(frozen.commonVersion);
  // It is infinite while the cluster keeps no positions.
  writer.uint(Math.min(frozen.placesFrom, Number.MAX_SAFE_INTEGER));
  return block.close();
}

function writeSession(writer: ByteWriter, session: FrozenSession<Reply>): void {
  writer.uint(session.id);
  writer.uint(session.acknowledgedBelow);
  writer.uint(session.replies.length);
  for (const { sequence, reply } of session.replies) {
    writer.uint(sequence);
    writer.bytes(reply.bytes);
  }
  writer.text(session.owner ?? '');
}

function* section<T>(
  block: Block,
  number: number,
  records: Iterable<T | undefined>,
  write: (writer: ByteWriter, record: T) => void,
): Generator<Uint8Array, void> {
  let writer: ByteWriter | undefined;
  for (const record of records) {
    if (record === undefined) {
      yield NONE_YET;
      continue;
    }
    writer ??= block.open(number);
    write(writer, record);
    if (writer.length < BLOCK_BYTES) continue;
    yield block.close();
    writer = undefined;
  }
  if (writer !== undefined) yield block.close();
}

const LENGTH_BYTES = 4;
const NONE_YET = new Uint8Array(0);

/** One buffer reused for all blocks. A buffer per block would create garbage faster than it is collected. */
class Block {
  readonly #writer = new ByteWriter(BLOCK_BYTES + 4096);

  open(number: number): ByteWriter {
    this.#writer.u32(0);
    this.#writer.u8(number);
    return this.#writer;
  }

  /** Returns the block's bytes, which are valid until the next block is opened. */
  close(): Uint8Array {
    this.#writer.patchU32(0, this.#writer.length - LENGTH_BYTES);
    return this.#writer.lend();
  }
}
