/**
 * Puts right what cells alone merge wrongly: a deletion or an expiry at one node that meets an increment or a write at another. It follows every change, and answers with writes of
 * its own, which spread like any.
 */
import type { CellChange, CellStore, Cells } from '@quorate/cluster/store';
import { toFloat } from '../data/numbers.ts';
import { EXPIRY, INCREMENT_TAGS, TYPE } from '../data/type-tags.ts';
import { isPersistOfLosingStrings, type Value } from '../data/value.ts';
import type { ValueEdit } from '../data/value-edit.ts';
import { encodeResets, RESETS } from './counter-resets.ts';
import { RecentRemovals } from './recent-removals.ts';

/** What mending needs of its keyspace. */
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
  /** Keys whose cell `RESETS` is about to be put right. */
  readonly #due: Set<string> = new Set();

  constructor(keys: RepairTarget) {
    this.#keys = keys;
    this.#startedMs = keys.nowMs();
  }

  /**
   * Whether another node may be giving an expiry to what the key was, or giving a count its expiry back: a new value must outlive that. `found`: by an edit; `left`: once that has
   * taken away what is nothing.
   */
  mayGetOldExpiry(key: string, found: Cells, left: Cells): boolean {
    const wasCount = found.size === 0 ? this.#removals.wasCount(key) : isPureCounter(found);
    return wasCount || (left.size === 0 && this.#removals.wasDeleted(key));
  }

  /** To be called with each change; `cells` and their value are those after it. */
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
   * Another node has taken a key away with its expiry, and did not know of what was written here just before: that would stay for ever. It gets the expiry back, or goes if its
   * time is over. A count gets it in any case, which also ends what is added to it meanwhile: nobody gives it one, since `INCR` does not say 1.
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
   * A text that kept the key's expiry, as by `APPEND`, has won against one whose own expiry, or "never", replaced that. By their cells it looks as if it had been set to stay: only who had it
   * before knows better, and gives it the longer of the two.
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
   * Only its writer knows that a write was made before a change that comes now. Others get the changes of two nodes in any order, and would take a new value for the rest of
   * the old one. What is from before this node started it may have written under another name.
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
    // An edit begins by taking away what is nothing. What has expired is left to `Expiry`: a later end may be on its way.
    if (type === 'none' && expiresAt > keys.nowMs()) return cells.size === 0 ? undefined : keys.edit(key, () => {});
    const reset = this.#removals.findReset(key, cells);
    if (reset !== undefined) await keys.store.edit(key, (edit) => edit.set(RESETS, encodeResets(reset)));
  }
}

/** Not within the change, but before the next command. Whoever cannot be reached hears of it later. */
function inMicrotask(write: () => Promise<void>): void {
  Promise.resolve()
    .then(write)
    .catch(() => {});
}

const latestTextMs = (cells: Cells): number => Math.max(...cells.writers('s').map(({ atMs }) => atMs));

/** A number that was only added to. */
const isPureCounter = (cells: Cells): boolean => cells.has(INCREMENT_TAGS.s!) && !cells.has('s');

/** Whether nothing was written there that the other does not have. */
function isPartOf(part: Cells, whole: Cells): boolean {
  const isIncluded = (name: string): boolean =>
    part
      .shares(name)
      .every((own) => whole.shares(name).some(({ actor, count }) => actor === own.actor && count === own.count));
  return part.names.every((name) => name === RESETS || isIncluded(name));
}
