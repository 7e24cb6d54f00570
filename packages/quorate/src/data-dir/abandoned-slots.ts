/** Nobody can tell which place of a data directory has all that was acknowledged. So what is in those that nobody has is merged into one's own: docs/decisions/0017. */
import { StorageError } from '@quorate/cluster/storage';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import { DiskError, type Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { type Holders, holderOf, MERGED, noteHolder, placesThere, those, VISIT_MS, visit } from './slot-holders.ts';

/** Ever more seldom: to try a lock is to write to the disk. */
const LOOK_MS = 1000;
const LOOK_MAX_MS = 10_000;

type Meetings = Pick<DataNode, 'hasDataOf' | 'hasHeard'>;

export class LeftPlaces implements AsyncDisposable {
  readonly #env: Env;
  readonly #cluster: string;
  readonly #own: StoreDisk;
  readonly #node: Meetings;
  /** But for those that could not be read. */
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
   * Resolves when those that are free are merged. The others are, should they stay free for some seconds later on. `before`: the holders before this process met anybody;
   * of what was merged since, it may have got nothing.
   */
  async adopt(before: Holders): Promise<void> {
    const { forgotten, isNew, path } = this.#own;
    // The place into which the others were merged may be what is lost.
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

  /** A place is merged at the second look: most that become free are taken again in a moment. */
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

  /** Unless somebody has it. */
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
      env.log.warn('what another process has left in this directory may be missing', {
        at: place,
        reason: reasonOf(error),
      });
    }
  }
}

/** Whether `node` has the data of who has that place. Earlier builds do not say who they are. */
export async function hasMet({ disk }: Env, node: Meetings, place: string): Promise<boolean> {
  const holder = await holderOf(disk, place);
  return holder === undefined ? node.hasHeard : node.hasDataOf(holder);
}

/** Whether a lock was refused although its holder may be dead, as on a volume that was moved from another machine. */
function mayBeStale(error: StorageError | DiskError): boolean {
  const refusal = error instanceof DiskError ? error : error.cause;
  return refusal instanceof DiskError && refusal.reason === 'lock-may-be-stale';
}
