import type { Entry, RaftRestart, SnapshotMark } from '@quorate/patterns/consensus/raft';

interface Unsynced {
  readonly ticket: number;
  readonly entries: readonly Entry[];
  readonly mark: SnapshotMark | undefined;
}

/** Mirrors one node's Raft log: which entries it has written, and which of them are known to be durable. */
export class LogWitness {
  /** The index and term of the last entry that the node's snapshot covers. */
  #mark: Pick<SnapshotMark, 'index' | 'term'> = { index: 0, term: 0 };
  /** The term of each written entry, by log index. */
  #written: (number | undefined)[] = [0];
  #durable: (number | undefined)[] = [0];
  #durableMark = 0;
  #unsynced: Unsynced[] = [];

  get lastIndex(): number {
    return Math.max(this.#mark.index, this.#written.length - 1);
  }

  termAt(index: number): number | undefined {
    return this.#written[index] ?? (index === this.#mark.index ? this.#mark.term : undefined);
  }

  /** True if the node has written the entry, or has a snapshot that covers it. */
  has(entry: Entry): boolean {
    return entry.index <= this.#mark.index || this.#written[entry.index] === entry.term;
  }

  /** True if the entry is durable, or was until the disk was damaged. */
  holds(entry: Entry): boolean {
    return entry.index <= this.#durableMark || this.#durable[entry.index] === entry.term;
  }

  /** The index and term of the last durable entry, which elections compare (Raft, section 5.4.1). */
  get durableEnd(): { readonly index: number; readonly term: number } {
    const index = Math.max(this.#durableMark, this.#durable.length - 1);
    return { index, term: this.#durable[index] ?? (index === this.#mark.index ? this.#mark.term : 0) };
  }

  restarted({ mark, entries, damaged }: RaftRestart): void {
    this.#unsynced = [];
    this.#mark = mark;
    this.#written = [0];
    this.#put(this.#written, entries);
    if (damaged) return this.#foundOnDamagedDisk(mark.index, entries);
    this.#durableMark = mark.index;
    this.#durable = [...this.#written];
  }

  /**
   * Records what a node recovered from a damaged disk. Lost entries still count as having been durable; it is the
   * kernel's job not to rely on them again. Recovered entries are durable, even if the node was killed before their
   * sync was confirmed.
   */
  #foundOnDamagedDisk(markIndex: number, entries: readonly Entry[]): void {
    this.#durableMark = Math.max(this.#durableMark, markIndex);
    for (const { index, term } of entries) {
      const known = this.#durable[index];
      if (known !== undefined && known !== term) this.#durable.length = index;
      this.#durable[index] = term;
    }
  }

  wrote(ticket: number, entries: readonly Entry[]): void {
    this.#put(this.#written, entries);
    this.#unsynced.push({ ticket, entries, mark: undefined });
  }

  restored(ticket: number, mark: SnapshotMark): void {
    this.#mark = mark;
    this.#written = [0];
    this.#unsynced.push({ ticket, entries: [], mark });
  }

  /** Records that all writes up to `ticket` are durable. A ticket is the sequence number of a disk write. */
  persisted(ticket: number): void {
    while (this.#unsynced[0] !== undefined && this.#unsynced[0].ticket <= ticket) {
      const { entries, mark } = this.#unsynced.shift()!;
      if (mark !== undefined) {
        this.#durableMark = mark.index;
        this.#durable = [0];
      }
      this.#put(this.#durable, entries);
    }
  }

  #put(terms: (number | undefined)[], entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    if (first.index < terms.length) terms.length = first.index;
    for (const { index, term } of entries) terms[index] = term;
  }
}
