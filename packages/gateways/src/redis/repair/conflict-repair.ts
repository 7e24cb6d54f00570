/**
 * Repairs conflicts that merging cells resolves wrongly: a delete or expiry on one node that is concurrent with an
 * increment or write on another. It observes every change and responds with ordinary replicated writes.
 */
import type { CellChange, CellStore, Cells } from '@quorate/cluster/store';
import { toFloat } from '../data/numbers.ts';
import { EXPIRY, INCREMENT_TAGS, TYPE } from '../data/type-tags.ts';
import { isPersistOfLosingStrings, type Value } from '../data/value.ts';
import type { ValueEdit } from '../data/value-edit.ts';
import { encodeResets, RESETS } from './counter-resets.ts';
import { RecentRemovals } from './recent-removals.ts';

/** The part of a keyspace that conflict repair uses. */
export interface RepairTarget {
  readonly store: Pick<CellStore, 'read' | 'edit' | 'isOwn'>;
  nowMs(): number;
  valueIn(key: string, cells: Cells): Value;
  edit(key: string, change: (edit: ValueEdit) => void): Promise<void>;
}

export class ConflictRepair {
  readonly #keys: RepairTarget;
  readonly #startedMs: number;
  readonly #removals: RecentRemovals = new RecentRemovals();
  /** Keys with a scheduled update of their `RESETS` cell. */
  readonly #due: Set<string> = new Set();

  constructor(keys: RepairTarget) {
    this.#keys = keys;
    this.#startedMs = keys.nowMs();
  }

  /**
   * Whether another node may be setting or restoring an expiry for the key's previous value, which must not apply to a
   * new one. `found` is the state before an edit, and `left` the state after expired cells were cleared.
   */
  mayGetOldExpiry(key: string, found: Cells, left: Cells): boolean {
    const wasCount = found.size === 0 ? this.#removals.wasCount(key) : isPureCounter(found);
    return wasCount || (left.size === 0 && this.#removals.wasDeleted(key));
  }

  /** Call this for every change. `cells` and the value are the state after it. */
  follow(key: string, change: CellChange, cells: Cells, { type, expiresAt }: Value): void {
    const { before } = change;
    if (type === 'none' && this.#keys.valueIn(key, before).type !== 'none') this.#removals.noteDeleted(key);
    if (type !== 'none' && expiresAt === undefined && before.has(EXPIRY)) {
      if (cells.has(EXPIRY)) this.#restoreWinnerExpiry(key, before, cells);
      else this.#restoreExpiry(key, before, cells);
    }
    const needsReset = this.#removals.follow(key, change, cells);
    const isLeftOver = type === 'none' && cells.has(RESETS) && this.#removals.hasShares(key);
    if (!(needsReset || isLeftOver) || this.#due.has(key)) return;
    this.#due.add(key);
    inMicrotask(() => this.#repair(key));
  }

  /**
   * Handles a delete that removed a key's expiry but missed a concurrent local write, which would then never expire.
   * The remainder gets the expiry back, or is deleted if it has passed.
   *
   * A counter always gets the expiry back, which also covers later increments. Clients would not set one, because
   * `INCR` does not return 1.
   */
  #restoreExpiry(key: string, before: Cells, rest: Cells): void {
    const keys = this.#keys;
    const { expiresAt } = keys.valueIn(key, before);
    if (expiresAt === undefined || !isPartOf(rest, before)) return;
    if (!rest.names.some((name) => name !== RESETS && this.#hasWritten(rest, name))) return;
    inMicrotask(async () => {
      const cells = keys.store.read(key);
      if (cells.size === 0 || cells.has(EXPIRY)) return;
      if (!isPureCounter(cells) && !isPartOf(cells, before)) return;
      const isExpired = !isPureCounter(cells) && expiresAt <= keys.nowMs();
      await keys.edit(key, (edit) => (isExpired ? edit.clear() : edit.expireAt(expiresAt)));
    });
  }

  /**
   * Handles a write that kept the key's expiry, such as `APPEND`, and won against a write that replaced or removed the
   * expiry. The merged cells look like a persistent string. Only the winner's node knows better, and it sets the later
   * of the two expiries.
   */
  #restoreWinnerExpiry(key: string, before: Cells, after: Cells): void {
    const keys = this.#keys;
    const { expiresAt } = keys.valueIn(key, before);
    const others = after.all(EXPIRY).filter(({ length }) => length > 0);
    if (expiresAt === undefined || !isPersistOfLosingStrings(after)) return;
    if (latestTextMs(after) !== latestTextMs(before) || !this.#hasWritten(after, 's')) return;
    const endMs = Math.max(expiresAt, ...others.map(toFloat));
    inMicrotask(async () => {
      const cells = keys.store.read(key);
      if (cells.size > 0 && isPartOf(cells, after)) await keys.edit(key, (edit) => edit.expireAt(endMs));
    });
  }

  /**
   * Whether this node wrote the cell. Only the writer knows that its write preceded an incoming change. Other nodes
   * receive the two in any order, and could mistake a new value for a remainder of the old one. Writes from before this
   * node started may be its own under another name.
   */
  #hasWritten(cells: Cells, name: string): boolean {
    const isDated = name === TYPE || name === 's';
    return cells
      .writers(name)
      .some(({ actor, atMs }) => this.#keys.store.isOwn(actor) || (isDated && atMs < this.#startedMs));
  }

  async #repair(key: string): Promise<void> {
    const keys = this.#keys;
    this.#due.delete(key);
    const cells = keys.store.read(key);
    const { type, expiresAt = Number.POSITIVE_INFINITY } = keys.valueIn(key, cells);
    // An empty edit clears leftover metadata. Expired keys are left to `Expiry`, because an extension may be in flight.
    if (type === 'none' && expiresAt > keys.nowMs()) return cells.size === 0 ? undefined : keys.edit(key, () => {});
    const reset = this.#removals.findReset(key, cells);
    if (reset !== undefined) await keys.store.edit(key, (edit) => edit.set(RESETS, encodeResets(reset)));
  }
}

/**
 * Runs a write after the current change but before the next command. Errors are ignored, because unreachable nodes
 * receive the write later.
 */
function inMicrotask(write: () => Promise<void>): void {
  Promise.resolve()
    .then(write)
    .catch(() => {});
}

const latestTextMs = (cells: Cells): number => Math.max(...cells.writers('s').map(({ atMs }) => atMs));

/** Whether the key holds only increments. */
const isPureCounter = (cells: Cells): boolean => cells.has(INCREMENT_TAGS.s!) && !cells.has('s');

/** Whether `whole` contains every write in `part`. */
function isPartOf(part: Cells, whole: Cells): boolean {
  const isIncluded = (name: string): boolean =>
    part
      .shares(name)
      .every((own) => whole.shares(name).some(({ actor, count }) => actor === own.actor && count === own.count));
  return part.names.every((name) => name === RESETS || isIncluded(name));
}
