import type { Instant } from '@quorate/patterns/base';
import type { Entry, SnapshotMark } from '@quorate/patterns/consensus/raft';
import { ApplyQueue } from './apply-queue.ts';
import type { Restored } from './persistence/restart.ts';
import type { PendingProposals } from './requests/pending-proposals.ts';
import { TrailingEntries } from './snapshots/trailing-entries.ts';
import type { Proposal, StateMachine } from './types.ts';

/** How much all groups together may apply in one turn before I/O is served again. */
export interface ApplyBudget {
  entries: number;
  bytes: number;
  /** The time limit, checked once per entry or slice. */
  readonly until: Instant;
  readonly now: () => Instant;
}

export function isSpent({ entries, bytes, until, now }: ApplyBudget): boolean {
  return entries <= 0 || bytes <= 0 || now() >= until;
}

interface ApplierParts {
  readonly machine: StateMachine;
  readonly proposals: PendingProposals;
  /** The state machine's initial position. */
  readonly mark: SnapshotMark;
  /** The size of the snapshot it was restored from, or 0. */
  readonly snapshotSizeBytes: number;
  readonly snapshotEntries: number;
  readonly snapshotBytes: number;
  readonly trailingBytes: number;
  /** Called when a snapshot is due. The state machine stays at `mark` until this returns. */
  readonly takeSnapshot: (mark: SnapshotMark) => void;
  /** Returns a number in [0, 1), from a sequence that differs between members. */
  readonly random: () => number;
  /** Restores the state machine from the newest snapshot on disk. */
  readonly restore: () => Promise<Restored>;
  /** Called when `applied` has advanced, so that the owner reports it and checks for more work. */
  readonly moved: () => void;
  /** If set, applying stops after each slice of an entry until this calls `resume`. */
  readonly pauseAfterSlice?: ((resume: () => void) => void) | undefined;
  /** Called when a restore has failed and left the state machine unusable. */
  readonly failed: (error: unknown) => void;
}

/** Snapshots up to this size are taken exactly as the options specify. */
const SMALL_SNAPSHOT_BYTES: number = 4 * 1024 * 1024;
/**
 * A larger snapshot waits until the log has grown by 1.5 to 2.5 times its size, because it writes the whole state.
 *
 * A growing state then costs about 1.5 snapshot bytes per log byte, and a restart replays at most 2.5 times the state.
 * The factor is random, so that members do not all take snapshots at once.
 */
const LOG_GROWTH_FACTOR = { least: 1.5, range: 1 } as const;

/** What one slice of an entry takes from the budget's `entries`. */
const ENTRIES_PER_SLICE = 1024;

/** An entry that the state machine has applied in part. */
interface PartialEntry {
  readonly slices: Iterator<undefined, void>;
  readonly proposal: Proposal | undefined;
  /** The state machine's position after the entry. */
  readonly mark: SnapshotMark;
}

/** Applies committed entries to a group's state machine in slices, and decides when a snapshot is due. */
export class Applier {
  readonly #parts: ApplierParts;
  readonly #committed: ApplyQueue = new ApplyQueue();
  /** The last applied entry and the configuration at that point. It can be ahead of the commit index: see `restore`. */
  #applied: SnapshotMark;
  #partial: PartialEntry | undefined;
  /** Starts a restore that is waiting for `#partial` to finish. */
  #afterPartial: (() => void) | undefined;
  #isPaused = false;
  /** The number of restores in progress. No entry is started meanwhile. */
  #restores = 0;
  #restoring: Promise<void> = Promise.resolve();
  #entriesSinceSnapshot = 0;
  #bytesSinceSnapshot = 0;
  /** The log growth in bytes required before the next snapshot, if the last one was large. */
  #growthBytes = 0;
  readonly #trail: TrailingEntries;
  #stopped = false;

  constructor(parts: ApplierParts) {
    this.#parts = parts;
    this.#trail = new TrailingEntries(parts.trailingBytes);
    this.#applied = parts.mark;
    this.snapshotTaken(parts.snapshotSizeBytes);
  }

  get applied(): SnapshotMark {
    return this.#applied;
  }

  /** The bytes waiting to be applied. */
  get backlogBytes(): number {
    return this.#committed.sizeBytes;
  }

  get hasWork(): boolean {
    if (this.#partial !== undefined) return !this.#isPaused;
    return !this.#committed.isEmpty && this.#restores === 0;
  }

  /** Whether the state machine is not exactly at `applied`, because of a restore or a partly applied entry. */
  get isInTransition(): boolean {
    return this.#restores > 0 || this.#partial !== undefined;
  }

  /** Resolves once the restores in progress have ended. */
  get restored(): Promise<void> {
    return this.#restoring;
  }

  /** The oldest index to keep in the log, so that the applied entries from there on total about `trailingBytes`. */
  get trailFrom(): number {
    return this.#trail.keepFrom;
  }

  commit(entries: readonly Entry[]): void {
    this.#committed.push(entries);
  }

  /** Applies until nothing is left or the budget is spent. */
  run(budget: ApplyBudget): void {
    if (!this.hasWork) return;
    let wasSliced: boolean;
    do {
      wasSliced = this.#partial !== undefined;
      if (this.#partial === undefined) this.#applyOne(this.#committed.shift()!, budget);
      else this.#applySlice(this.#partial, budget);
      // If all entries are sliced, a turn rarely ends between two of them, and a snapshot can be taken only there.
    } while (this.hasWork && !isSpent(budget) && !(wasSliced && this.#isSnapshotDue));
    this.#parts.machine.applied(this.#applied.index);
    this.#parts.moved();
    if (this.#isSnapshotDue) this.#takeSnapshot();
  }

  /**
   * Replaces the state with a received snapshot that is already durable.
   *
   * It loads the newest snapshot on disk, which may be later than the one the kernel accepted. Entries that it already
   * contains are then skipped.
   */
  restore(): void {
    this.#committed.clear();
    this.#restores += 1;
    this.#restoring = this.#restoring
      .then(() => this.#whenBetweenEntries())
      .then(() => this.#parts.restore())
      .then(
        (restored) => this.#restored(restored),
        (error: unknown) => {
          if (!this.#stopped) this.#parts.failed(error);
        },
      );
  }

  /** Records the size of a snapshot that has become durable. */
  snapshotTaken(sizeBytes: number): void {
    const isLarge = sizeBytes > SMALL_SNAPSHOT_BYTES;
    const { least, range } = LOG_GROWTH_FACTOR;
    this.#growthBytes = isLarge ? (least + range * this.#parts.random()) * sizeBytes : 0;
  }

  /** Schedules the next snapshot after a tenth of the usual interval, because the last one failed. */
  snapshotFailed(): void {
    this.#entriesSinceSnapshot = Math.floor(this.#parts.snapshotEntries * 0.9);
    this.#bytesSinceSnapshot = Math.floor(Math.max(this.#parts.snapshotBytes, this.#growthBytes) * 0.9);
  }

  stop(): void {
    this.#stopped = true;
    this.#committed.clear();
    const proposal = this.#partial?.proposal;
    this.#partial = undefined;
    proposal?.lost();
  }

  #whenBetweenEntries(): Promise<void> | undefined {
    if (this.#partial === undefined) return undefined;
    return new Promise((resolve) => {
      this.#afterPartial = resolve;
    });
  }

  #applyOne(entry: Entry, budget: ApplyBudget): void {
    const { index, term } = entry;
    budget.entries -= 1;
    if (index <= this.#applied.index) return;
    const configuration = entry.kind === 'configuration' ? entry.configuration : this.#applied.configuration;
    this.#entriesSinceSnapshot += 1;
    const mark = { index, term, configuration };
    if (entry.kind === 'data') {
      budget.bytes -= entry.data.length;
      this.#bytesSinceSnapshot += entry.data.length;
      this.#trail.add(index, entry.data.length);
      const { machine, proposals } = this.#parts;
      const proposal = proposals.claim(index, term);
      const slices = machine.applyInSlices?.(index, entry.data, proposal);
      if (slices !== undefined) return this.#applySlice({ slices, proposal, mark }, budget);
      machine.apply(index, entry.data, proposal);
    }
    this.#applied = mark;
  }

  #applySlice(entry: PartialEntry, budget: ApplyBudget): void {
    this.#partial = undefined;
    if (entry.slices.next().done === true) {
      this.#applied = entry.mark;
      this.#afterPartial?.();
      this.#afterPartial = undefined;
      return;
    }
    this.#partial = entry;
    budget.entries -= ENTRIES_PER_SLICE;
    const { pauseAfterSlice, moved } = this.#parts;
    this.#isPaused = pauseAfterSlice !== undefined;
    pauseAfterSlice?.(() => {
      this.#isPaused = false;
      if (!this.#stopped) moved();
    });
  }

  #restored({ mark, sizeBytes }: Restored): void {
    this.#restores -= 1;
    if (this.#stopped) return;
    this.snapshotTaken(sizeBytes);
    this.#applied = mark;
    this.#entriesSinceSnapshot = 0;
    this.#bytesSinceSnapshot = 0;
    this.#parts.moved();
  }

  get #isSnapshotDue(): boolean {
    const { snapshotEntries, snapshotBytes } = this.#parts;
    if (this.isInTransition || this.#bytesSinceSnapshot < this.#growthBytes) return false;
    return this.#entriesSinceSnapshot >= snapshotEntries || this.#bytesSinceSnapshot >= snapshotBytes;
  }

  #takeSnapshot(): void {
    this.#entriesSinceSnapshot = 0;
    this.#bytesSinceSnapshot = 0;
    this.#parts.takeSnapshot(this.#applied);
  }
}
