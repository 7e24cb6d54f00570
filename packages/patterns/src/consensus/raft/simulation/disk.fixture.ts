/** A simulated disk: one node's durable log and its pending writes. */
import type { Configuration, Entry, HardState, RaftEffect, SnapshotMark } from '../types.ts';

type Write = Extract<RaftEffect, { kind: 'persist' } | { kind: 'restore' }>;

/** A log reconstructed from effects alone, independently of the kernel's state. */
export class LogImage {
  state: HardState = { term: 0, vote: undefined };
  mark: SnapshotMark;
  entries: Entry[] = [];

  constructor(configuration: Configuration) {
    this.mark = { index: 0, term: 0, configuration };
  }

  get firstIndex(): number {
    return this.entries[0]?.index ?? this.mark.index + 1;
  }

  get lastIndex(): number {
    return this.entries[this.entries.length - 1]?.index ?? this.mark.index;
  }

  termAt(index: number): number | undefined {
    if (index === this.mark.index) return this.mark.term;
    return this.entries[index - this.firstIndex]?.term;
  }

  /** Returns the entries that were replaced. */
  apply(write: Write): Entry[] {
    if (write.state !== undefined) this.state = write.state;
    if (write.kind === 'restore') {
      const gone = this.entries;
      this.entries = [];
      this.mark = write.mark;
      return gone;
    }
    const first = write.entries[0];
    if (first === undefined) return [];
    const keep = Math.max(0, first.index - this.firstIndex);
    const gone = this.entries.splice(keep);
    this.entries.push(...write.entries);
    return gone;
  }

  forgetBefore(keepFrom: number): void {
    if (keepFrom > this.firstIndex) this.entries.splice(0, keepFrom - this.firstIndex);
  }

  /** Discards entries that end before the snapshot or conflict with it, as recovery does. None of them is committed. */
  recover(): void {
    if (this.entries.length > 0 && this.entries[this.mark.index - this.firstIndex]?.term !== this.mark.term) {
      if (this.firstIndex <= this.mark.index) this.entries = [];
    }
  }

  copy(): LogImage {
    const copy = new LogImage(this.mark.configuration);
    copy.state = this.state;
    copy.mark = this.mark;
    copy.entries = [...this.entries];
    return copy;
  }
}

export class FixtureDisk {
  durable: LogImage;
  /** The disk is empty, and may be either new or replaced. */
  isNew = false;
  /** Whether the driver starts this node as a founding member. */
  founding = false;
  /** The log before the disk was damaged. Kept until the repair completes. */
  lost: LogImage | undefined;
  #waiting: Write[] = [];

  constructor(configuration: Configuration) {
    this.durable = new LogImage(configuration);
  }

  get damaged(): boolean {
    return this.lost !== undefined || this.isNew;
  }

  repaired(): void {
    this.lost = undefined;
    this.isNew = false;
  }

  /** Replaces the disk with an empty one. */
  replace(configuration: Configuration): void {
    this.lost = this.durable;
    this.durable = new LogImage(configuration);
    this.isNew = true;
    this.founding = true;
  }

  /** Whether the entry is on the disk, or was before the damage. */
  held(index: number, term: number): boolean {
    const has = (log: LogImage): boolean => log.termAt(index) === term || log.mark.index >= index;
    return has(this.durable) || (this.lost !== undefined && has(this.lost));
  }

  /** Loses the last `count` entries, and the latest term and vote. */
  damage(count: number, term: number): void {
    this.lost = this.durable.copy();
    this.durable.entries.splice(Math.max(0, this.durable.entries.length - count));
    const lastTerm = this.durable.entries.at(-1)?.term ?? 0;
    this.durable.state = { term: Math.max(term, lastTerm, this.durable.mark.term), vote: undefined };
  }

  get idle(): boolean {
    return this.#waiting.length === 0;
  }

  write(write: Write): void {
    this.#waiting.push(write);
  }

  /** Makes the oldest `count` writes durable. Returns the last ticket, or undefined when there was none. */
  sync(count: number = this.#waiting.length): number | undefined {
    let ticket: number | undefined;
    for (const write of this.#waiting.splice(0, count)) {
      this.durable.apply(write);
      ticket = write.ticket;
    }
    return ticket;
  }

  /** Simulates a crash in which the oldest `survivors` unsynced writes reach the disk. */
  crash(survivors: number): void {
    this.sync(Math.min(survivors, this.#waiting.length));
    this.#waiting = [];
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }
}
