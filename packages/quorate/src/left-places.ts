/** Nobody can tell which place of a data directory has all that was acknowledged. So what is in those that nobody has is merged into one's own: docs/decisions/0017. */
import { basename, dirname } from 'node:path';
import { StorageError } from '@quorate/cluster/storage';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { holderOf, MERGED, noteHolder, VISIT_MS, visit } from './place-holders.ts';

/** Ever more seldom: to try a lock is to write to the disk. */
const LOOK_MS = 1000;
const LOOK_MAX_MS = 10_000;
/** So ends the refusal of a lock whose holder cannot be asked, as on a volume that has moved. */
const MAY_BE_DEAD = /[,;] remove .*lock$/;

type Meetings = Pick<DataNode, 'hasDataOf' | 'hasHeard'>;

export class LeftPlaces implements AsyncDisposable {
  readonly #env: Env;
  readonly #cluster: string;
  readonly #own: StoreDisk;
  /** But for those that could not be read. */
  readonly #others: Set<string>;
  readonly #warnedOf = new Set<string>();
  /** Before this process met anybody: of what is merged later it may have got nothing. */
  #wereMerged: readonly string[] = [];
  #looking = Promise.resolve();
  #timer: Disposable | undefined;
  #isClosed = false;

  private constructor(env: Env, cluster: string, own: StoreDisk, places: readonly string[]) {
    this.#env = env;
    this.#cluster = cluster;
    this.#own = own;
    this.#others = new Set(places.filter((place) => place !== own.path));
  }

  /** Before this process says that it has `own`, and looks for others. */
  static async beside(env: Env, cluster: string, own: StoreDisk, places: readonly string[]): Promise<LeftPlaces> {
    const left = new LeftPlaces(env, cluster, own, places);
    left.#wereMerged = await those([own.path, ...(await left.#there())], (place) => left.#isMerged(place));
    return left;
  }

  /** Resolves when those that are free are merged. The others are, should they stay free for some seconds later on. */
  async adopt(node: Meetings): Promise<void> {
    const { forgotten, isNew, path } = this.#own;
    // The place into which the others were merged may be what is lost.
    const isInDoubt = !node.hasHeard && (forgotten !== undefined || isNew || this.#wereMerged.includes(path));
    for (const place of await this.#there())
      if (isInDoubt || !this.#wereMerged.includes(place)) await this.#merge(node, place, VISIT_MS);
    this.#lookIn(LOOK_MS, node, await this.#unmet(node));
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    return this.#looking;
  }

  /** A place is merged at the second look: most that become free are taken again in a moment. */
  #lookIn(ms: number, node: Meetings, before: readonly string[]): void {
    const { clock, timers } = this.#env;
    const look = async (): Promise<void> => {
      const unmet = await this.#unmet(node);
      for (const place of unmet)
        if (before.includes(place) && !(await this.#isMerged(place))) await this.#merge(node, place, 0);
      if (!this.#isClosed) this.#lookIn(Math.min(2 * ms, LOOK_MAX_MS), node, unmet);
    };
    this.#timer = timers.at(Instant.add(clock.monotonic(), ms), () => {
      this.#looking = look();
    });
  }

  async #there(): Promise<string[]> {
    const names = await this.#env.disk.list(dirname(this.#own.path)).catch((): string[] => []);
    return [...this.#others].filter((place) => names.includes(basename(place)));
  }

  async #unmet(node: Meetings): Promise<string[]> {
    return those(await this.#there(), async (place) => !(await hasMet(this.#env, node, place)));
  }

  async #isMerged(place: string): Promise<boolean> {
    return (await holderOf(this.#env.disk, place)) === MERGED;
  }

  /** Unless somebody has it. */
  async #merge(node: Meetings, place: string, waitMs: number): Promise<void> {
    const env = this.#env;
    try {
      if (this.#isClosed || !(await StoreDisk.mayHaveDataOf(env, place, this.#cluster))) return;
      await visit(env, place, waitMs, () =>
        this.#own.adopt(this.#cluster, place, () => noteHolder(env.disk, place, MERGED)),
      );
    } catch (error) {
      const isHeld = error instanceof StorageError && error.code === 'in-use';
      if (!isHeld) this.#others.delete(place);
      else if (!MAY_BE_DEAD.test(error.message) || this.#warnedOf.has(place) || (await hasMet(env, node, place)))
        return;
      if (this.#isClosed) return;
      this.#warnedOf.add(place);
      env.log.warn('what another process has left in this directory may be missing', {
        at: place,
        reason: reasonOf(error),
      });
    }
  }
}

async function those(places: readonly string[], is: (place: string) => Promise<boolean>): Promise<string[]> {
  const are = await Promise.all(places.map(is));
  return places.filter((_, at) => are[at]);
}

/** Whether `node` has the data of who has that place. Earlier builds do not say who they are. */
export async function hasMet({ disk }: Env, node: Meetings, place: string): Promise<boolean> {
  const holder = await holderOf(disk, place);
  return holder === undefined ? node.hasHeard : node.hasDataOf(holder);
}
