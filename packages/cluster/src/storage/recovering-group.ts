import type { Entry, HardState } from '@quorate/patterns/consensus/raft';
import type { CarryNote, ShareNote } from './log-records.ts';
import type { RecoveredGroup } from './types.ts';

/** A placeholder for an unreadable entry. */
interface Lost {
  readonly kind: 'lost';
  readonly why: string;
}

/**
 * Rebuilds one Raft group's log and state from its records, in the order in which they were written.
 *
 * There are two kinds. A share record holds the group's part of one write batch. A carry record repeats the group's
 * state, without entries, at the start of each segment.
 */
export class RecoveringGroup {
  #ordinal: number;
  #state: HardState = { term: 0, vote: undefined };
  #commit = 0;
  /** Entries up to this index have been released. */
  #base = 0;
  /** `#slots[i]` is the entry with index `#firstIndex + i`. */
  #firstIndex = 1;
  #slots: (Entry | Lost)[] = [];
  #damage: string | undefined;
  /**
   * Describes lost records whose groups are unknown. The sequence number (`ordinal`) of this group's next record shows
   * whether any were its own.
   */
  #suspicion: string | undefined;

  /**
   * Starts from `carry`, the group's state as repeated at the start of a segment, or from an empty log if there is
   * none. `loss` describes earlier lost records that may have belonged to this group.
   */
  constructor(carry: CarryNote | undefined, loss: string | undefined) {
    this.#ordinal = carry?.ordinal ?? 0;
    this.#damage = loss;
    if (carry === undefined) return;
    this.#firstIndex = carry.lastIndex + 1;
    this.#adopt(carry);
  }

  get ordinal(): number {
    return this.#ordinal;
  }

  get base(): number {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#firstIndex + this.#slots.length - 1;
  }

  suspect(why: string): void {
    this.#suspicion ??= why;
  }

  carry(carry: CarryNote): void {
    this.#follow(carry.ordinal, this.#ordinal);
    // The process that wrote this record had found damage, and discarded the entries from the damaged one on.
    if (carry.damage !== undefined) this.#cut(carry.lastIndex + 1);
    if (this.lastIndex !== carry.lastIndex) {
      this.#damaged(
        `the log ends at entry ${this.lastIndex}, but the next segment expects it to end at entry ${carry.lastIndex}`,
      );
    }
    this.#adopt(carry);
  }

  /**
   * Replays this group's part of one write batch. If its entries are unreadable, `entries` is `undefined` and `why`
   * describes the damage.
   */
  share(note: ShareNote, entries: readonly Entry[] | undefined, why: string): void {
    this.#follow(note.ordinal, this.#ordinal + 1);
    if (note.repaired) this.#repaired();
    if (note.base !== undefined) this.#base = Math.max(this.#base, note.base);
    if (note.restart !== undefined) {
      this.#slots = [];
      this.#firstIndex = note.restart + 1;
      this.#base = note.restart;
    }
    if (note.entries !== undefined) this.#write(note.entries.firstIndex, note.entries.count, entries, why);
    if (note.state !== undefined) this.#state = note.state;
    this.#commit = Math.max(this.#commit, note.commit);
  }

  finish(): RecoveredGroup {
    if (this.#suspicion !== undefined) this.#damaged(this.#suspicion);
    const entries: Entry[] = [];
    const beyond: Entry[] = [];
    if (this.#firstIndex > this.#base + 1) {
      this.#damaged(`entries ${this.#base + 1} to ${this.#firstIndex - 1} are missing: a segment is gone`);
      beyond.push(...this.#slots.filter(isEntry));
    } else {
      for (let index = this.#base + 1; index <= this.lastIndex; index++) {
        const slot = this.#slots[index - this.#firstIndex]!;
        if (slot.kind === 'lost') {
          this.#damaged(`entry ${index}: ${slot.why}`);
          beyond.push(...this.#slots.slice(index - this.#firstIndex).filter(isEntry));
          break;
        }
        entries.push(slot);
      }
    }
    const lastIndex = this.#base + entries.length;
    if (this.#commit > lastIndex) {
      this.#damaged(`the log ends at entry ${lastIndex}, but entry ${this.#commit} was recorded as committed`);
    }
    return { state: this.#state, entries, beyond, commit: this.#commit, damage: this.#damage };
  }

  #follow(ordinal: number, expected: number): void {
    if (ordinal !== expected) {
      const cause = this.#suspicion === undefined ? '' : ` (${this.#suspicion})`;
      this.#damaged(
        `log records of this group are missing: expected record number ${expected}, but found ${ordinal}${cause}`,
      );
    }
    this.#suspicion = undefined;
    this.#ordinal = ordinal;
  }

  #adopt(carry: CarryNote): void {
    this.#state = carry.state;
    this.#commit = Math.max(this.#commit, carry.commit);
    this.#base = Math.max(this.#base, carry.base);
    if (carry.damage !== undefined) this.#damaged(carry.damage);
  }

  #write(firstIndex: number, count: number, entries: readonly Entry[] | undefined, why: string): void {
    if (firstIndex > this.lastIndex + 1) {
      const missing: Lost = { kind: 'lost', why: `missing from the log, which resumes at entry ${firstIndex}` };
      while (this.lastIndex + 1 < firstIndex) this.#slots.push(missing);
    }
    this.#cut(firstIndex);
    if (entries === undefined) for (let i = 0; i < count; i++) this.#slots.push({ kind: 'lost', why });
    else for (let i = 0; i < count; i++) this.#slots.push(entries[i]!);
  }

  /** Discards all entries from `index` on. */
  #cut(index: number): void {
    if (index > this.lastIndex) return;
    this.#slots.length = Math.max(0, index - this.#firstIndex);
    if (index < this.#firstIndex) this.#firstIndex = index;
  }

  #repaired(): void {
    this.#damage = undefined;
    const from = Math.max(0, this.#base + 1 - this.#firstIndex);
    const lost = this.#slots.findIndex((slot, i) => i >= from && slot.kind === 'lost');
    if (lost >= 0) this.#slots.length = lost;
  }

  #damaged(why: string): void {
    this.#damage ??= why;
  }
}

function isEntry(slot: Entry | Lost): slot is Entry {
  return slot.kind !== 'lost';
}
