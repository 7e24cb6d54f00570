import type { SearchNote } from '../storage/format.ts';

/** The events of one key, as the calls with one name see them. */
export class Topic {
  /** The positions of the events that these calls have got. */
  readonly taken: Set<number> = new Set();
  /** Like `taken`, including the events that a redrive or a lost race has returned. */
  readonly everTaken: Set<number> = new Set();
  /** The greatest position that the calls have got, or 0, and when they last got an event. */
  lastTaken = 0;
  takenAtMs = 0;
  /**
   * Set if the calls have got events in an earlier generation: its `floor`, and how many events they had got beyond
   * that.
   */
  inherited: { readonly floor: number; readonly count: number } | undefined;
  /** None of the events up to this position is left for a later call. */
  floor = 0;
  /** The calls have looked at the events up to this position, so retention may delete those. */
  examined = 0;
  /** When `examined` was last stored in the journal. */
  examinedAtMs: number | undefined;
  /** The deletion that has made the run stuck. */
  lost: SearchNote['lost'];
  /** An operator has accepted the loss of the events up to this position. */
  accepted = 0;
}
