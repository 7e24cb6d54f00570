/**
 * Agrees on the founders of the directory's Raft group, through one record in the consistent core. The record's first
 * epoch names the founders. Its second says that the directory exists, so that nodes with new disks never found
 * another.
 */
import type { Core } from '../core/core.ts';
import type { EpochRecord } from '../protocol/epoch-records.ts';
import { decode, encode } from './protocol/codec.ts';
import { type Founding, foundingCodec } from './protocol/messages.ts';

const NAME = 'ranges';
const PROPOSED = 1;
const FOUNDED = 2;

export interface CoreAccess {
  readonly core: Required<Pick<Core, 'members' | 'advance' | 'barrier'>>;
  /** Reads a record from this node's state, which may be outdated. */
  readonly epochRecord: (name: string) => EpochRecord | undefined;
}

/** The record of a store whose directory is written together with the core's first snapshot. */
export function foundedRecord(founding: Founding): EpochRecord {
  return { name: NAME, epoch: FOUNDED, value: encode(foundingCodec, founding) };
}

/** Returns undefined if the store has never been used. */
export function foundingIn(epochRecord: CoreAccess['epochRecord']): Founding | undefined {
  const record = epochRecord(NAME);
  return record && decode(foundingCodec, record.value);
}

export class FoundingRecord {
  readonly #core: CoreAccess['core'];
  readonly #read: () => EpochRecord | undefined;

  constructor({ core, epochRecord }: CoreAccess) {
    this.#core = core;
    this.#read = () => epochRecord(NAME);
  }

  /** Whether the store has been used, as far as this node knows. */
  get exists(): boolean {
    return this.#read() !== undefined;
  }

  get isFounded(): boolean {
    return this.#read()?.epoch === FOUNDED;
  }

  get founding(): Founding | undefined {
    return foundingIn(this.#read);
  }

  /** Returns the proposal that won, or undefined if the directory exists. Rejects with a `CoreError`. */
  async propose(founding: Founding): Promise<Founding | undefined> {
    const [record] = await this.#core.advance([
      { name: NAME, epoch: PROPOSED, value: encode(foundingCodec, founding) },
    ]);
    return record!.epoch === PROPOSED ? decode(foundingCodec, record!.value) : undefined;
  }

  /** Never rejects. The directory's leader calls it until `isFounded`. */
  async markFounded(): Promise<void> {
    const record = this.#read();
    if (record?.epoch === PROPOSED) await this.#core.advance([{ ...record, epoch: FOUNDED }]).catch(() => {});
  }
}
