/**
 * Merges the data in unused slots of a data directory into this process's slot. No single slot is known to have every
 * acknowledged write. See docs/decisions/0017.
 */
import { StorageError } from '@quorate/cluster/storage';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import { DiskError, type Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { type Holders, holderOf, MERGED, noteHolder, placesThere, those, VISIT_MS, visit } from './slot-holders.ts';

/**
 * The polling interval starts here and doubles up to the maximum, because each attempt to lock a slot writes to disk.
 */
const LOOK_MS = 1000;
const LOOK_MAX_MS = 10_000;

type Meetings = Pick<DataNode, 'hasDataOf' | 'hasHeard'>;

export class LeftPlaces implements AsyncDisposable {
  readonly #env: Env;
  readonly #cluster: string;
  readonly #own: StoreDisk;
  readonly #node: Meetings;
  /** The other slots, excluding those that turned out to be unreadable. */
  readonly #others: Set<string>;
  readonly #warnedOf = new Set<string>();
  #looking = Promise.resolve();
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(env: Env, cluster: string, own: StoreDisk, node: Meetings, places: readonly string[]) {
    this.#env = env;
    this.#cluster = cluster;
    this.#own = own;
    this.#node = node;
    this.#others = new Set(places.filter((place) => place !== own.path));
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
    for (const place of await this.#there())
      if (isInDoubt || before.get(place) !== MERGED) await this.#merge(place, VISIT_MS);
    this.#lookIn(LOOK_MS, await this.#unmet());
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    return this.#looking;
  }

  /** Merges a slot only on the second poll that finds it, because most freed slots are taken again immediately. */
  #lookIn(ms: number, before: readonly string[]): void {
    const { clock, timers } = this.#env;
    const look = async (): Promise<void> => {
      const unmet = await this.#unmet();
      for (const place of unmet)
        if (before.includes(place) && !(await this.#isMerged(place))) await this.#merge(place, 0);
      if (!this.#isClosed) this.#lookIn(Math.min(2 * ms, LOOK_MAX_MS), unmet);
    };
    this.#timer = timers.at(Instant.add(clock.monotonic(), ms), () => {
      this.#looking = look();
    });
  }

  #there(): Promise<string[]> {
    return placesThere(this.#env.disk, [...this.#others]);
  }

  async #unmet(): Promise<string[]> {
    return those(await this.#there(), async (place) => !(await hasMet(this.#env, this.#node, place)));
  }

  async #isMerged(place: string): Promise<boolean> {
    return (await holderOf(this.#env.disk, place)) === MERGED;
  }

  /** Merges one slot, unless another process holds it. */
  async #merge(place: string, waitMs: number): Promise<void> {
    const env = this.#env;
    try {
      if (this.#isClosed || !(await StoreDisk.mayHaveDataOf(env, place, this.#cluster))) return;
      await visit(env, place, waitMs, () =>
        this.#own.adopt(this.#cluster, place, () => noteHolder(env.disk, place, MERGED)),
      );
    } catch (error) {
      const isHeld =
        (error instanceof StorageError && error.code === 'in-use') ||
        (error instanceof DiskError && error.code === 'locked');
      if (!isHeld) this.#others.delete(place);
      else if (!mayBeStale(error) || this.#warnedOf.has(place) || (await hasMet(env, this.#node, place))) return;
      if (this.#isClosed) return;
      this.#warnedOf.add(place);
      env.log.warn('cannot read the data that another process left in this directory; keys may be missing', {
        at: place,
        reason: reasonOf(error),
      });
    }
  }
}

/**
 * Whether `node` has received the data of the slot's holder. Older releases do not record the holder, so any peer
 * counts.
 */
export async function hasMet({ disk }: Env, node: Meetings, place: string): Promise<boolean> {
  const holder = await holderOf(disk, place);
  return holder === undefined ? node.hasHeard : node.hasDataOf(holder);
}

/** Whether a lock was refused although its holder may be dead, as on a volume that was moved from another machine. */
function mayBeStale(error: StorageError | DiskError): boolean {
  const refusal = error instanceof DiskError ? error : error.cause;
  return refusal instanceof DiskError && refusal.reason === 'lock-may-be-stale';
}
