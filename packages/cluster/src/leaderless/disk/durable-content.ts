/**
 * Stores one `Content` as a snapshot and the log entries after it. All contents share one log, so one sync covers them
 * all.
 */
import type { Env } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import type { SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { LogStore, RecoveredGroup, SnapshotStore } from '../../storage/index.ts';
import { type Content, readInto, type Write } from './content.ts';
import { Journal } from './journal.ts';
import { partsIn, writeParts } from './snapshot.ts';

const SLICE_BYTES = 128 * 1024;

type ContentEnv = Pick<Env, 'log' | 'tasks' | 'clock'>;

export interface Storage {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/** The snapshot format requires a Raft configuration, which a store does not have. */
const NO_MEMBERS = { voters: [], outgoing: [], learners: [], learnersNext: [] };

export class DurableContent {
  readonly #env: ContentEnv;
  readonly #storage: Storage;
  readonly #content: Content;
  #journal!: Journal;
  /**
   * The journal's byte count at the start of the last snapshot. It starts negative, by the size of the replayed log.
   */
  #bytesAtSnapshot = 0;
  #snapshotBytes = 0;
  #loss: string | undefined;

  private constructor(env: ContentEnv, storage: Storage, content: Content) {
    this.#env = env;
    this.#storage = storage;
    this.#content = content;
  }

  /** Loads the stored data into `content`. Rejects with `BytesError` or `TypeError` if it cannot be decoded. */
  static async open(env: ContentEnv, storage: Storage, content: Content): Promise<DurableContent> {
    const kept = new DurableContent(env, storage, content);
    await kept.#load();
    return kept;
  }

  /** Describes acknowledged data that could not be read. If it is set, call `repair` before writing. */
  get loss(): string | undefined {
    return this.#loss;
  }

  /** Writes a snapshot of what was recovered, because the next start would not find the entries after the damage. */
  async repair(): Promise<void> {
    this.#loss = undefined;
    this.#restart(await this.#snapshot());
  }

  keep(write: Write): void {
    this.#journal.keep(write);
  }

  /**
   * Resolves when all writes so far are durable, or returns undefined if they already are. Rejects if the disk has
   * failed.
   */
  written(): Promise<void> | undefined {
    return this.#journal.written();
  }

  get waitingMs(): number {
    return this.#journal.waitingMs;
  }

  /** Passes the buffered writes to the log. */
  flush(): void {
    this.#journal.flush();
  }

  /** The approximate size of the log since the last snapshot. */
  get logBytes(): number {
    return this.#journal.writtenBytes - this.#bytesAtSnapshot;
  }

  /** The size of the last snapshot. */
  get snapshotBytes(): number {
    return this.#snapshotBytes;
  }

  /** Writes a snapshot and releases the log before it. */
  async compact(): Promise<void> {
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
    const entries = [...partsInLog(found, isComplete ? reader?.mark.index : undefined)];
    await this.#readAll(entries, isComplete);
    this.#bytesAtSnapshot = -entries.reduce((sum, { length }) => sum + length, 0);
    // Continue after the lost entries. A log that ends before its own commit index would be reported as damaged at
    // every start.
    const reached = Math.max(lastIndex, mark?.index ?? 0, this.#loss === undefined ? 0 : (found?.commit ?? 0));
    this.#journal = new Journal(this.#env, log, this.#content, reached);
    if (this.#loss === undefined && mark !== undefined && mark.index > lastIndex) this.#restart(mark);
  }

  /** Yields between slices, because the node's Raft member is already running and health probes must be served. */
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

  /** Makes the log continue after a snapshot. */
  #restart(mark: SnapshotMark): void {
    const { group } = this.#content;
    const request = { group, entries: [], state: undefined, commit: mark.index, restart: mark, repaired: true };
    this.#storage.log.persist([request], () => {});
  }

  async #snapshot(): Promise<SnapshotMark> {
    // Writes from now on come after the mark in the log, and may be in the snapshot too.
    this.#journal.flush();
    this.#bytesAtSnapshot = this.#journal.writtenBytes;
    const mark: SnapshotMark = { index: this.#journal.lastIndex, term: 1, configuration: NO_MEMBERS };
    const writer = await this.#storage.snapshots.create(this.#content.group, mark);
    try {
      this.#snapshotBytes = await writeParts(this.#content, writer);
      // A key that was dropped meanwhile may be missing from the snapshot together with its tombstone, so the log must
      // be durable first.
      await this.#journal.written();
      await writer.commit();
    } finally {
      await writer.abort();
    }
    return mark;
  }
}

/** Yields the log entries after an index, including those that follow damage. */
export function* partsInLog(found: RecoveredGroup | undefined, afterIndex: number = 0): Generator<Uint8Array> {
  for (const entry of [...(found?.entries ?? []), ...(found?.beyond ?? [])])
    if (entry.kind === 'data' && entry.index > afterIndex) yield entry.data;
}

/** Describes the loss if the log starts after a snapshot that no longer exists. */
function gapBefore({ entries, commit }: RecoveredGroup, mark: SnapshotMark | undefined): string | undefined {
  const first = entries[0]?.index ?? commit + 1;
  return first <= (mark?.index ?? 0) + 1
    ? undefined
    : `the snapshot of the data before change ${first} is damaged or missing`;
}
