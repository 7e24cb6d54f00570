import { ByteReader, BytesError } from '@quorate/patterns/base';
import { readAlarm, readMember } from '../../../protocol/codec/admin-requests.ts';
import { readEpochRecord } from '../../../protocol/epoch-records.ts';
import { readLeaseId } from '../../../protocol/lease-id.ts';
import { coreError } from '../../../protocol/messages.ts';
import { Reply } from '../reply.ts';
import { CoreState } from '../state.ts';
import {
  BLOCK_BYTES_MAX,
  orderOf,
  Section,
  SNAPSHOT_MAGIC,
  SNAPSHOT_VERSION,
  SNAPSHOT_VERSION_MIN,
  SNAPSHOT_VERSION_OWNERS,
  SNAPSHOT_VERSION_PLACES,
} from './snapshot-format.ts';
import { readUsersRecord } from './snapshot-users.ts';

/** Builds a state from a snapshot. Rejects with `corrupt` if it is malformed, truncated or of an unknown version. */
export async function readSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<CoreState> {
  const reader = new SnapshotReader();
  try {
    for await (const chunk of chunks) reader.feed(chunk);
    return reader.finish();
  } catch (error) {
    if (error instanceof BytesError) throw coreError('corrupt', { detail: `snapshot: ${error.message}`, cause: error });
    throw error;
  }
}

const LENGTH_BYTES = 4;

/** Parses a snapshot from chunks of any size. */
class SnapshotReader {
  readonly #state = new CoreState();
  /** The bytes received since the last complete block. */
  #pieces: Uint8Array[] = [];
  #have = 0;
  /** The number of buffered bytes needed to make progress. */
  #need = LENGTH_BYTES;
  #section = 0;
  #blocks = 0;
  #ended = false;
  #formatVersion = 0;

  feed(chunk: Uint8Array): void {
    const have = this.#have;
    this.#pieces.push(chunk);
    this.#have += chunk.length;
    if (this.#have < this.#need) return;
    if (have < LENGTH_BYTES) {
      this.#take(joined(this.#pieces, this.#have));
      return;
    }
    // Copy only the block that spans chunks. The values of the other blocks stay in their chunk.
    const end = this.#need - have;
    this.#pieces[this.#pieces.length - 1] = chunk.subarray(0, end);
    this.#take(joined(this.#pieces, this.#need));
    this.#take(chunk.subarray(end));
  }

  /** Parses the complete blocks at the start of `bytes`, and buffers the rest. */
  #take(bytes: Uint8Array): void {
    let at = 0;
    this.#need = LENGTH_BYTES;
    while (bytes.length - at >= LENGTH_BYTES) {
      const length = new ByteReader(bytes, at).u32();
      if (length > BLOCK_BYTES_MAX)
        throw new BytesError(`a block has ${length} bytes, but the limit is ${BLOCK_BYTES_MAX}`, at);
      this.#need = LENGTH_BYTES + length;
      if (bytes.length - at < this.#need) break;
      this.#block(new ByteReader(bytes, at + LENGTH_BYTES, at + this.#need));
      at += this.#need;
      this.#need = LENGTH_BYTES;
    }
    this.#pieces = at < bytes.length ? [bytes.subarray(at)] : [];
    this.#have = bytes.length - at;
  }

  finish(): CoreState {
    if (!this.#ended || this.#have > 0) throw new BytesError('the snapshot is truncated or has trailing bytes', 0);
    return this.#state;
  }

  #block(reader: ByteReader): void {
    const section = reader.u8();
    if (
      this.#ended ||
      orderOf(section) < orderOf(this.#section) ||
      (this.#section === 0) !== (section === Section.header)
    ) {
      throw new BytesError(
        `section ${section} is out of order: it comes after section ${this.#section}`,
        reader.offset,
      );
    }
    this.#section = section;
    if (section === Section.end) this.#end(reader);
    else {
      this.#blocks += 1;
      if (section === Section.header) this.#header(reader);
      else while (reader.remaining > 0) this.#record(section, reader);
    }
    reader.expectEnd();
  }

  #end(reader: ByteReader): void {
    const blocks = reader.uint();
    if (blocks !== this.#blocks)
      throw new BytesError(`the end section declares ${blocks} blocks, but ${this.#blocks} were read`, reader.offset);
    this.#ended = true;
  }

  #header(reader: ByteReader): void {
    if (reader.u32() !== SNAPSHOT_MAGIC)
      throw new BytesError('these bytes are not a snapshot of the core', reader.offset);
    const version = reader.uint();
    if (version < SNAPSHOT_VERSION_MIN || version > SNAPSHOT_VERSION) {
      const known = `${SNAPSHOT_VERSION_MIN} to ${SNAPSHOT_VERSION}`;
      throw new BytesError(`snapshot format ${version}, but this release reads ${known}`, reader.offset);
    }
    this.#formatVersion = version;
    this.#state.appliedIndex = reader.uint();
    this.#state.ordinal = reader.uint();
    const revision = reader.uint();
    this.#state.space.reset(revision, reader.int());
    this.#state.leases.epoch = reader.uint();
    if (version > SNAPSHOT_VERSION_MIN) this.#state.commonVersion = reader.uint();
    if (version >= SNAPSHOT_VERSION_PLACES) this.#state.space.keepPlaces(reader.uint());
  }

  #record(section: number, reader: ByteReader): void {
    const state = this.#state;
    switch (section) {
      case Section.leases:
        state.leases.add(readLeaseId(reader), reader.uint());
        break;
      case Section.base:
      case Section.changes:
        this.#version(reader, section === Section.base);
        break;
      case Section.members: {
        const member = readMember(reader);
        state.members.set(member.id, member);
        break;
      }
      case Section.alarms:
        state.alarms.push(readAlarm(reader));
        break;
      case Section.sessions:
        this.#session(reader);
        break;
      case Section.users:
        readUsersRecord(reader, state.users);
        break;
      case Section.epochs: {
        const record = readEpochRecord(reader);
        state.epochs.set(record.name, record);
        break;
      }
      case Section.gaps: {
        const gap = { after: reader.uint(), until: reader.uint() };
        if (gap.until === 0) state.space.hasOpenGap = true;
        else state.space.gaps = [...state.space.gaps, gap];
        break;
      }
      default:
        throw new BytesError(`unknown section number ${section}`, reader.offset);
    }
  }

  #version(reader: ByteReader, base: boolean): void {
    const { space } = this.#state;
    const key = reader.binary();
    const value = reader.bytes();
    const createRevision = reader.uint();
    const revision = reader.uint();
    const version = reader.uint();
    const lease = readLeaseId(reader);
    const place = base && this.#formatVersion >= SNAPSHOT_VERSION_PLACES ? reader.uint() : undefined;
    const fits = base ? revision < space.compactRevision : revision >= space.compactRevision;
    if (!fits || revision > space.revision) {
      throw new BytesError(
        `a key version has revision ${revision}, which is out of range for its section (compact revision ${space.compactRevision}, latest revision ${space.revision})`,
        reader.offset,
      );
    }
    // The lease of an old version may no longer exist; a later version then deletes the key.
    space.load(key, revision, createRevision, version, lease, value, place);
  }

  #session(reader: ByteReader): void {
    const id = reader.uint();
    const acknowledgedBelow = reader.uint();
    const replies: { sequence: number; reply: Reply }[] = [];
    for (let left = reader.count(2); left > 0; left--) {
      replies.push({ sequence: reader.uint(), reply: Reply.encoded(reader.bytes().slice()).kept() });
    }
    const owner = this.#formatVersion < SNAPSHOT_VERSION_OWNERS ? '' : reader.text();
    this.#state.sessions.load({ id, acknowledgedBelow, replies, owner: owner === '' ? undefined : owner });
  }
}

function joined(pieces: readonly Uint8Array[], length: number): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}
