import type { SearchNote } from '../format/events.ts';

/**
 * The state that a run's `waitFor` calls share if they have the same name, stream and key. Each stream and key also has
 * a shared topic, which holds the events that calls of any name have taken.
 */
export class Topic {
  /** The positions of the events that the calls have taken. */
  readonly taken: Set<number> = new Set();
  /** Like `taken`, but also with the events that a redrive or a lost race has made available again. */
  readonly everTaken: Set<number> = new Set();
  /** The highest position that the calls have taken, or 0. `takenAtMs` is when they last took an event. */
  lastTaken = 0;
  takenAtMs = 0;
  /**
   * Set if this topic's calls took events before the run restarted. `floor` is the topic's floor at the restart, and
   * `count` is the number of taken events above that floor.
   */
  inherited: { readonly floor: number; readonly count: number } | undefined;
  /** The stream position after which a new call begins to search. No event up to it is left for a call to take. */
  floor = 0;
  /** The calls have examined the events up to this position, so it is harmless if retention deletes those. */
  examined = 0;
  /** When `examined` was last stored in the journal. */
  examinedAtMs: number | undefined;
  /** Set if the run became stuck because retention deleted events that the calls had not examined. */
  lost: SearchNote['lost'];
  /** The stream position up to which an operator has accepted the loss of events, by redriving the run. */
  accepted = 0;
  /** Only for a shared topic: for each event that this generation has taken, the outcome numbers of its takers. */
  readonly takers: Map<number, Set<number>> = new Map();

  /** Only for a shared topic: whether the run had received an event when its function had seen `after` outcomes. */
  wasTaken(position: number, after: number): boolean {
    const takers = this.takers.get(position);
    if (takers !== undefined) return takers.values().some((outcome) => outcome <= after);
    return this.taken.has(position) || position <= this.floor;
  }

  take(position: number, atMs: number): void {
    this.taken.add(position);
    this.lastTaken = Math.max(this.lastTaken, position);
    this.takenAtMs = atMs;
  }

  giveBack(position: number): void {
    this.taken.delete(position);
    this.floor = Math.min(this.floor, position - 1);
    this.lastTaken = this.taken.values().reduce((max, each) => Math.max(max, each), this.inherited?.floor ?? 0);
  }
}
