/** A store whose keys are kept by some processes each. */
import { deltaOf, type Edit } from './edits.ts';
import { type KindName, kinds, type States } from './kinds.ts';
import type { Follower } from './partitions/following.ts';
import { type Partitions, type QuorumCall, targetOf } from './partitions/partitions.ts';
import { majority } from './partitions/placement.ts';
import type { Sight } from './seen.ts';
import type { StoreHost } from './store-host.ts';
import type { ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';

const REPLICAS_MAX = 100;

export class Spread<K extends KindName> {
  readonly #partitions: Partitions;
  readonly #namespace: string;
  readonly #kind: K;
  readonly #replicas: number;
  readonly #options: StoreOptions;

  private constructor(host: StoreHost, namespace: string, kind: K, replicas: number, options: StoreOptions) {
    this.#partitions = host.partitions;
    this.#namespace = namespace;
    this.#kind = kind;
    this.#replicas = replicas;
    this.#options = options;
    this.#partitions.use(replicas);
  }

  /** Undefined for a store that all processes have. */
  static of<K extends KindName>(
    host: StoreHost,
    namespace: string,
    kind: K,
    options: StoreOptions,
  ): Spread<K> | undefined {
    const { replicas, copies, answers, sloppy } = options;
    if (replicas === undefined) {
      if (answers === undefined && sloppy === undefined) return undefined;
      throw new TypeError('answers and sloppy are for stores that say replicas: here each process has all');
    }
    expectCount('replicas', replicas, REPLICAS_MAX);
    if (copies !== undefined) expectCount('copies', copies, replicas);
    if (answers !== undefined) expectCount('answers', answers, replicas);
    return new Spread(host, namespace, kind, replicas, options);
  }

  read(key: string, { answers, timeoutMs }: ReadOptions = {}, sight?: Sight): Promise<States[K]> {
    if (answers !== undefined) expectCount('answers', answers, this.#replicas);
    const target = targetOf(this.#replicas, this.#namespace, this.#kind, key);
    return this.#partitions.read(target, { ...this.#call({ answers, timeoutMs }), sight });
  }

  async write(key: string, edit: Edit, { copies, timeoutMs }: WriteOptions = {}, sight?: Sight): Promise<void> {
    if (copies !== undefined) expectCount('copies', copies, this.#replicas);
    // What is wrong with the values is told here, as for every other store, and not by another process.
    deltaOf(this.#kind, edit, kinds[this.#kind].crdt.empty as States[K], 'nobody');
    const target = targetOf(this.#replicas, this.#namespace, this.#kind, key);
    await this.#partitions.write(target, edit, { ...this.#call({ copies, timeoutMs }), sight });
  }

  keys(timeoutMs: number): Promise<string[]> {
    return this.#partitions.keys(this.#replicas, this.#namespace, this.#kind, this.#call({ timeoutMs }));
  }

  follow(follower: Follower): Disposable {
    return this.#partitions.follow(this.#replicas, this.#namespace, follower);
  }

  /** Unless something else is said, a read hears as many as it takes to meet every write of this store. */
  #call(given: {
    copies?: number | undefined;
    answers?: number | undefined;
    timeoutMs: number | undefined;
  }): QuorumCall {
    const { copies = majority(this.#replicas), sloppy = false } = this.#options;
    const { answers = this.#replicas - copies + 1 } = this.#options;
    return {
      copies: given.copies ?? copies,
      answers: given.answers ?? answers,
      isSloppy: sloppy,
      timeoutMs: given.timeoutMs,
    };
  }
}

export function expectCount(name: string, count: number, max: number = Number.MAX_SAFE_INTEGER): number {
  if (Number.isSafeInteger(count) && count >= 1 && count <= max) return count;
  const until = max === Number.MAX_SAFE_INTEGER ? 'on' : `to ${max}`;
  throw new TypeError(`${name} must be a whole number from 1 ${until}, not ${count}`);
}
