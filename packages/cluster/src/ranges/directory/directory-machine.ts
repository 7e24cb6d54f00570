import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { Proposal, StateMachine } from '../../raft/index.ts';
import { type Codec, encode, optional, struct, uint } from '../protocol/codec.ts';
import { RANGES_FORMAT } from '../protocol/commands.ts';
import { type Directory, directoryCodec } from '../protocol/directory.ts';
import { expectFormat } from '../support/format.ts';
import { chunksOf, framesOf } from '../support/frames.ts';
import type { Leadership } from '../support/leadership.ts';

/** The whole state, and also a log entry: it raises the bound, and replaces the directory by its next version. */
interface DirectoryRecord {
  /** No timestamp of the oracle exceeds this, in milliseconds. */
  readonly boundMs: number;
  readonly directory: Directory | undefined;
}

const fields = struct<DirectoryRecord>({ boundMs: uint, directory: optional(directoryCodec) });
const recordCodec: Codec<DirectoryRecord> = {
  write(writer, record) {
    writer.uint(RANGES_FORMAT);
    fields.write(writer, record);
  },
  read(reader) {
    expectFormat(reader.uint(), 'the directory');
    return fields.read(reader);
  },
};

interface DirectoryProposal extends Proposal {
  applied(isAccepted: boolean): void;
}

/** The state machine of the directory's Raft group. */
export class DirectoryMachine implements StateMachine {
  boundMs = 0;
  directory: Directory | undefined;
  /** Whether an entry has been applied since this process started. */
  hasApplied = false;

  /** Resolves with true if the change is known to have been applied. */
  propose(leadership: Leadership, change: Partial<DirectoryRecord>): Promise<boolean> {
    const entry = encode(recordCodec, { boundMs: 0, directory: undefined, ...change }, new ByteWriter());
    return new Promise((applied) => {
      const proposal: DirectoryProposal = { applied, refused: () => applied(false), lost: () => applied(false) };
      leadership.propose(entry, proposal);
    });
  }

  apply(_index: number, data: Uint8Array, local: Proposal | undefined): void {
    const { boundMs, directory } = recordCodec.read(new ByteReader(data));
    this.hasApplied = true;
    this.boundMs = Math.max(this.boundMs, boundMs);
    const isNext = directory?.version === (this.directory?.version ?? 0) + 1;
    if (isNext) this.directory = directory;
    (local as DirectoryProposal | undefined)?.applied(directory === undefined || isNext);
  }

  applied(): void {}

  async *snapshot(): AsyncGenerator<Uint8Array, void> {
    yield* chunksOf(recordCodec, { boundMs: this.boundMs, directory: this.directory });
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const frame of framesOf(chunks)) {
      ({ boundMs: this.boundMs, directory: this.directory } = recordCodec.read(new ByteReader(frame)));
    }
  }
}
