/** One content on the disk: its entries in the log, and its last snapshot. Several have one log, so that one sync is enough for all. */
import type { Env } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import type { SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { LogStore, RecoveredGroup, SnapshotStore } from '../../storage/index.ts';
import { type Content, readInto, type Write } from './content.ts';
import { Journal } from './journal.ts';
import { partsIn, writeParts } from './snapshot.ts';

const SLICE_BYTES = 128 * 1024;

type KeptEnv = Pick<Env, 'log' | 'tasks' | 'clock'>;

export interface Storage {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/** A snapshot says who the members of its group are; this one has none. */
const NOBODY = { voters: [], outgoing: [], learners: [], learnersNext: [] };

export class DurableContent {
  readonly #env: KeptEnv;
  readonly #storage: Storage;
  readonly #content: Content;
  #journal!: Journal;
  /** What had been written when the last snapshot began, and how large that is. */
  #cutAtBytes = 0;
  #snapshotBytes = 0;
  #loss: string | undefined;

  private constructor(env: KeptEnv, storage: Storage, content: Content) {
    this.#env = env;
    this.#storage = storage;
    this.#content = content;
  }

  /** Reads what is there into `content`. Rejects with `BytesError`, or `TypeError`, for what cannot be understood. */
  static async open(env: KeptEnv, storage: Storage, content: Content): Promise<DurableContent> {
    const kept = new DurableContent(env, storage, content);
    await kept.#load();
    return kept;
  }

  /** What was acknowledged and cannot be read any more: nothing may be kept before `mend`. */
  get loss(): string | undefined {
    return this.#loss;
  }

  /** Makes what is left whole: the next start would not find what was behind the damage. */
  async mend(): Promise<void> {
    this.#loss = undefined;
    this.#restart(await this.#snapshot());
  }

  keep(write: Write): void {
    this.#journal.keep(write);
  }

  /** Resolves when all that was kept is on the disk; undefined when it is already. Rejects when the disk has failed. */
  written(): Promise<void> | undefined {
    return this.#journal.written();
  }

  get waitingMs(): number {
    return this.#journal.waitingMs;
  }

  /** Hands all to the log. */
  flush(): void {
    this.#journal.flush();
  }

  /** In the log since the last snapshot, about. */
  get logBytes(): number {
    return this.#journal.writtenBytes - this.#cutAtBytes;
  }

  /** Of the last one. */
  get snapshotBytes(): number {
    return this.#snapshotBytes;
  }

  /** Lets go of the log before a new snapshot. */
  async cut(): Promise<void> {
    if (this.logBytes === 0) return;
    try {
      const mark = await this.#snapshot();
      this.#storage.log.release(this.#content.group, mark.index);
    } catch (error) {
      const reason = reasonOf(error);
      this.#env.log.warn('a snapshot of the data could not be written: the log will grow until the next one', {
        reason,
      });
    }
  }

  async #load(): Promise<void> {
    const { log, snapshots } = this.#storage;
    const { group } = this.#content;
    const reader = await snapshots.open(group);
    if (reader !== undefined) {
      this.#snapshotBytes = reader.sizeBytes;
      await this.#readAll(partsIn(reader), true);
      await reader[Symbol.asyncDispose]();
    }
    const found = log.recovered.get(group);
    const mark = snapshots.latest(group);
    const lastIndex = found?.entries.at(-1)?.index ?? 0;
    this.#loss = found === undefined ? log.damage : (found.damage ?? gapBefore(found, mark));
    // A damaged log may lack the latest write of a key, so what is left of it must not overwrite the snapshot.
    const isComplete = this.#loss === undefined;
    await this.#readAll(partsInLog(found, isComplete ? reader?.mark.index : undefined), isComplete);
    // Beyond what was lost: a log that ends before what it has called committed is damaged at every start.
    const reached = Math.max(lastIndex, mark?.index ?? 0, this.#loss === undefined ? 0 : (found?.commit ?? 0));
    this.#journal = new Journal(this.#env, log, this.#content, reached);
    if (this.#loss === undefined && mark !== undefined && mark.index > lastIndex) this.#restart(mark);
  }

  /** In slices: a node's core runs already, and its probes are asked. */
  async #readAll(parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, isComplete: boolean): Promise<void> {
    let bytes = 0;
    for await (const part of parts) {
      readInto(this.#content, part, isComplete);
      bytes += part.length;
      if (bytes < SLICE_BYTES) continue;
      bytes = 0;
      await new Promise<void>((resolve) => this.#env.tasks.defer(resolve));
    }
  }

  /** The log goes on behind a snapshot. */
  #restart(mark: SnapshotMark): void {
    const { group } = this.#content;
    const request = { group, entries: [], state: undefined, commit: mark.index, restart: mark, repaired: true };
    this.#storage.log.persist([request], () => {});
  }

  async #snapshot(): Promise<SnapshotMark> {
    // What is written from now on is behind the mark, and may be in the snapshot too.
    this.#journal.flush();
    this.#cutAtBytes = this.#journal.writtenBytes;
    const mark: SnapshotMark = { index: this.#journal.lastIndex, term: 1, configuration: NOBODY };
    const writer = await this.#storage.snapshots.create(this.#content.group, mark);
    try {
      this.#snapshotBytes = await writeParts(this.#content, writer);
      // A key that was dropped meanwhile may be missing in it, and so may its mark: that is in the log.
      await this.#journal.written();
      await writer.commit();
    } finally {
      await writer.abort();
    }
    return mark;
  }
}

/** Also those behind damage. */
export function* partsInLog(found: RecoveredGroup | undefined, afterIndex: number = 0): Generator<Uint8Array> {
  for (const entry of [...(found?.entries ?? []), ...(found?.beyond ?? [])])
    if (entry.kind === 'data' && entry.index > afterIndex) yield entry.data;
}

/** The log begins behind a snapshot that is no longer there. */
function gapBefore({ entries, commit }: RecoveredGroup, mark: SnapshotMark | undefined): string | undefined {
  const first = entries[0]?.index ?? commit + 1;
  return first <= (mark?.index ?? 0) + 1
    ? undefined
    : `the snapshot of the data before change ${first} is damaged or missing`;
}
