/**
 * Merges the data in unused slots of a data directory into this process's slot. No single slot is known to have every
 * acknowledged write. See docs/decisions/0017.
 */

import { StorageError } from '@quorate/cluster/storage';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import { DiskError, type Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import {
  existingSlots,
  filterAsync,
  type Holders,
  holderOf,
  INSPECT_MS,
  inspectSlot,
  MERGED,
  recordHolder,
} from './slot-holders.ts';

/**
 * The polling interval starts here and doubles up to the maximum, because each attempt to lock a slot writes to disk.
 */
const POLL_MS = 1000;
const POLL_MAX_MS = 10_000;

type PeerState = Pick<DataNode, 'hasDataOf' | 'hasHeard'>;

export class AbandonedSlots implements AsyncDisposable {
  readonly #env: Env;
  readonly #cluster: string;
  readonly #own: StoreDisk;
  readonly #node: DataNode;
  /** The other slots, excluding those that turned out to be unreadable. */
  readonly #others: Set<string>;
  readonly #warnedOf = new Set<string>();
  #looking = Promise.resolve();
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(env: Env, cluster: string, own: StoreDisk, node: DataNode, slots: readonly string[]) {
    this.#env = env;
    this.#cluster = cluster;
    this.#own = own;
    this.#node = node;
    this.#others = new Set(slots.filter((slot) => slot !== own.path));
  }

  /**
   * Merges the slots that are free now, then keeps polling for slots that become free later.
   *
   * `before` holds each slot's holder from before this process contacted any peer. A slot that was merged after that is
   * merged again, because this process may not have received its data.
   */
  async adopt(before: Holders): Promise<void> {
    const { forgotten, isNew, path } = this.#own;
    // Distrust the `merged` marks if the slot that received that data may be the one that was lost.
    const isInDoubt = !this.#node.hasHeard && (forgotten !== undefined || isNew || before.get(path) === MERGED);
    for (const slot of await this.#there())
      if (isInDoubt || before.get(slot) !== MERGED) await this.#merge(slot, INSPECT_MS);
    this.#pollAfter(POLL_MS, await this.#unmet());
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    return this.#looking;
  }

  /** Merges a slot only on the second poll that finds it, because most freed slots are taken again immediately. */
  #pollAfter(ms: number, before: readonly string[]): void {
    const look = async (): Promise<void> => {
      const unmet = await this.#unmet();
      for (const slot of unmet) if (before.includes(slot) && !(await this.#isMerged(slot))) await this.#merge(slot, 0);
      if (!this.#isClosed) this.#pollAfter(Math.min(2 * ms, POLL_MAX_MS), unmet);
    };
    this.#timer = after(this.#env, ms, () => {
      this.#looking = look();
    });
  }

  #there(): Promise<string[]> {
    return existingSlots(this.#env.disk, [...this.#others]);
  }

  async #unmet(): Promise<string[]> {
    return filterAsync(await this.#there(), async (slot) => !(await hasHolderData(this.#env, this.#node, slot)));
  }

  async #isMerged(slot: string): Promise<boolean> {
    return (await holderOf(this.#env.disk, slot)) === MERGED;
  }

  /** Merges one slot, unless another process holds it. */
  async #merge(slot: string, waitMs: number): Promise<void> {
    const env = this.#env;
    try {
      if (this.#isClosed || !(await StoreDisk.mayHaveDataOf(env, slot, this.#cluster))) return;
      await inspectSlot(env, slot, waitMs, () =>
        this.#own.adopt(this.#cluster, slot, () => recordHolder(env.disk, slot, MERGED)),
      );
      this.#node.mergedDirectory();
    } catch (error) {
      const isHeld =
        (error instanceof StorageError && error.code === 'in-use') ||
        (error instanceof DiskError && error.code === 'locked');
      if (!isHeld) this.#others.delete(slot);
      else if (!mayBeStale(error) || this.#warnedOf.has(slot) || (await hasHolderData(env, this.#node, slot))) return;
      if (this.#isClosed) return;
      this.#warnedOf.add(slot);
      env.log.warn('cannot read the data that another process left in this directory; keys may be missing', {
        at: slot,
        reason: reasonOf(error),
      });
    }
  }
}

/**
 * Whether `node` has received the data of the slot's holder. Older releases do not record the holder, so any peer
 * counts.
 */
export async function hasHolderData({ disk }: Env, node: PeerState, slot: string): Promise<boolean> {
  const holder = await holderOf(disk, slot);
  return holder === undefined ? node.hasHeard : node.hasDataOf(holder);
}

/** Whether a lock was refused although its holder may be dead, as on a volume that was moved from another machine. */
function mayBeStale(error: StorageError | DiskError): boolean {
  const refusal = error instanceof DiskError ? error : error.cause;
  return refusal instanceof DiskError && refusal.reason === 'lock-may-be-stale';
}
