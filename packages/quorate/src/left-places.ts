/** Nobody can tell which place of a data directory has all that was acknowledged. So what is in those that nobody has is merged into one's own: docs/decisions/0017. */
import { StorageError } from '@quorate/cluster/storage';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { enter, holderOf, MERGED, noteHolder } from './place-holders.ts';

/** Ever more seldom: to try a lock is to write to the disk. */
const LOOK_MS = 1000;
const LOOK_MAX_MS = 16_000;

export class LeftPlaces implements AsyncDisposable {
  readonly #env: Env;
  readonly #cluster: string;
  readonly #own: StoreDisk;
  readonly #node: Pick<DataNode, 'hasDataOf' | 'hasHeard'>;
  /** Whose data has not come yet, in one way or the other. */
  readonly #awaited = new Set<string>();
  #looking = Promise.resolve();
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(env: Env, cluster: string, own: StoreDisk, node: Pick<DataNode, 'hasDataOf' | 'hasHeard'>) {
    this.#env = env;
    this.#cluster = cluster;
    this.#own = own;
    this.#node = node;
  }

  /** Resolves when those that are free are merged. The others are, should their holders end without having been met. */
  async adopt(places: readonly string[]): Promise<void> {
    for (const place of places) {
      const isOther = place !== this.#own.path && (await this.#env.disk.exists(place).catch(() => true));
      if (isOther && (await StoreDisk.isOf(this.#env, place, this.#cluster)) !== false && !(await this.#merge(place)))
        this.#awaited.add(place);
    }
    await this.#look(LOOK_MS);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    return this.#looking;
  }

  async #look(againMs: number): Promise<void> {
    for (const place of this.#awaited)
      if (this.#isClosed || (await hasMet(this.#env, this.#node, place)) || (await this.#merge(place)))
        this.#awaited.delete(place);
    if (this.#awaited.size === 0 || this.#isClosed) return;
    const { clock, timers } = this.#env;
    this.#timer = timers.at(Instant.add(clock.monotonic(), againMs), () => {
      this.#looking = this.#look(Math.min(2 * againMs, LOOK_MAX_MS));
    });
  }

  /** False while somebody has it. */
  async #merge(place: string): Promise<boolean> {
    const env = this.#env;
    const door = await enter(env, place);
    try {
      if ((await holderOf(env.disk, place)) === MERGED) return true;
      const left = await StoreDisk.open(env, { cluster: this.#cluster, directories: [place] });
      try {
        await this.#own.adopt(left);
        await noteHolder(env.disk, place, MERGED);
      } finally {
        await left.close();
      }
    } catch (error) {
      if (error instanceof StorageError && error.code === 'in-use') return false;
      env.log.warn('what another process has left in this directory may be missing', {
        at: place,
        reason: reasonOf(error),
      });
    } finally {
      await door?.[Symbol.asyncDispose]().then(undefined, () => {});
    }
    return true;
  }
}

/** Whether `node` has the data of who has that place. Earlier builds do not say who they are. */
export async function hasMet(
  { disk }: Env,
  node: Pick<DataNode, 'hasDataOf' | 'hasHeard'>,
  place: string,
): Promise<boolean> {
  const holder = await holderOf(disk, place);
  return holder === undefined ? node.hasHeard : node.hasDataOf(holder);
}
