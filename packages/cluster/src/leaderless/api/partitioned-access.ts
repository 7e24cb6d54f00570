/** Routes the calls of a store with `replicas` to the replicas of each key. */
import { Instant, shownValue } from '@quorate/patterns/base';
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import { describeReadWrite, type ReadWriteFacts, readWriteFacts } from '@quorate/patterns/quorum';
import { CoreError } from '../../protocol/errors.ts';
import type { Follower } from '../partitions/changes/change-subscription.ts';
import { type Partitions, type QuorumCall, targetOf } from '../partitions/partitions.ts';
import { majority } from '../partitions/placement/placement.ts';
import { nameOf } from '../records/entry.ts';
import { type KindName, kinds, type States } from '../records/kinds.ts';
import type { WriteClock } from '../records/write-clock.ts';
import type { SessionGuard } from '../sessions/observed-state.ts';
import type { ListKeys } from '../sessions/session-keys.ts';
import type { StoreHost } from '../store-host.ts';
import { deltaOf, type Edit, scopeOf, sizeOf } from './edits.ts';
import {
  expectSizeWithinLimit,
  type ListOptions,
  type ReadOptions,
  type StoreOptions,
  TIMEOUT_MS,
  transferTimeMs,
  type WriteOptions,
} from './store-options.ts';

const REPLICAS_MAX = 100;
const LIST_MS = 10_000;
const SLOPPY =
  'With sloppy, other processes stand in for unreachable replicas. Calls then survive more failures, but a read can miss acknowledged writes.';

export interface PartitionedWrite<S> extends WriteOptions {
  readonly sight: SessionGuard | undefined;
  /** The write is made only if this returns true for the current state. */
  readonly condition?: (state: S) => boolean;
}

export class PartitionedAccess<K extends KindName> {
  readonly #partitions: Partitions;
  readonly #host: StoreHost;
  readonly #times: WriteClock;
  readonly #namespace: string;
  readonly #kind: K;
  readonly #replicas: number;
  readonly #options: StoreOptions;

  private constructor(host: StoreHost, namespace: string, kind: K, replicas: number, options: StoreOptions) {
    this.#partitions = host.partitions;
    this.#host = host;
    this.#times = host.times;
    this.#namespace = namespace;
    this.#kind = kind;
    this.#replicas = replicas;
    this.#options = options;
    this.#partitions.use(replicas);
  }

  /** Returns undefined for a fully replicated store. */
  static of<K extends KindName>(
    host: StoreHost,
    namespace: string,
    kind: K,
    options: StoreOptions,
  ): PartitionedAccess<K> | undefined {
    const { replicas, copies, answers, sloppy } = options;
    if (replicas === undefined) {
      if (answers === undefined && sloppy === undefined) return undefined;
      throw new TypeError('answers and sloppy need the replicas option: without it every process has all keys');
    }
    expectCount('replicas', replicas, REPLICAS_MAX);
    if (copies !== undefined) expectCount('copies', copies, replicas);
    if (answers !== undefined) expectCount('answers', answers, replicas);
    return new PartitionedAccess(host, namespace, kind, replicas, options);
  }

  async read(key: string, { answers, timeoutMs, session }: ReadOptions = {}, sight?: SessionGuard): Promise<States[K]> {
    if (answers !== undefined) expectCount('answers', answers, this.#replicas);
    const target = targetOf(this.#replicas, this.#namespace, this.#kind, key);
    const call = { ...this.#call({ answers, timeoutMs }), sight };
    const { until } = this.#partitions.settings(call);
    const state = await this.#inTurn<States[K]>(key, timeoutMs, (begin) =>
      this.#partitions.order.read(this.#nameOf(key), () => begin(() => this.#partitions.read(target, call, until))),
    );
    this.#times.saw(this.#kind, state, session);
    return state;
  }

  /** Resolves with false if the write's condition did not hold. */
  async write(
    key: string,
    given: Edit,
    { copies, timeoutMs, sight, condition }: PartitionedWrite<States[K]>,
  ): Promise<boolean> {
    if (copies !== undefined) expectCount('copies', copies, this.#replicas);
    // Validate the arguments locally, so that they fail with the same errors as in a fully replicated store.
    deltaOf(this.#kind, given, kinds[this.#kind].crdt.empty as States[K], 'nobody');
    // Copy the arguments, because the caller may modify them while the write is queued.
    const edit = { ...given, args: frozenJson(given.args, 'a value') as readonly Json[] };
    const target = targetOf(this.#replicas, this.#namespace, this.#kind, key);
    const sizeBytes = sizeOf(edit.args);
    expectSizeWithinLimit('a write to store', this.#namespace, sizeBytes);
    const moreMs = transferTimeMs(sizeBytes);
    const waitMs = timeoutMs ?? (moreMs === 0 ? undefined : TIMEOUT_MS + moreMs);
    const call = { ...this.#call({ copies, timeoutMs: waitMs }), sight };
    const settings = this.#partitions.settings(call);
    const likeness = sight === undefined && condition === undefined ? JSON.stringify(call) : undefined;
    const write = async (): Promise<boolean> => {
      // In a sloppy quorum without any real replica, a key that was not found may still exist.
      const isRefuted =
        condition !== undefined && !condition(await this.#partitions.read(target, call, settings.until));
      if (isRefuted && (!call.isSloppy || this.#partitions.hasOwner(target))) return false;
      await this.#partitions.write(target, edit, settings);
      return true;
    };
    return this.#inTurn(key, timeoutMs, (begin) =>
      this.#partitions.order.write(this.#nameOf(key), scopeOf(this.#kind, edit, likeness), () => begin(write)),
    );
  }

  /**
   * Rejects if `timeoutMs` expires while the call is queued behind one with a longer timeout. When the call does start,
   * it finds its deadline passed and does nothing.
   */
  #inTurn<T>(
    key: string,
    timeoutMs: number | undefined,
    queue: (begin: (work: () => Promise<T>) => Promise<T>) => Promise<T>,
  ): Promise<T> {
    const start = (work: () => Promise<T>): Promise<T> =>
      this.#host.whenSeedReached(this.#namespace, timeoutMs)?.then(work) ?? work();
    if (timeoutMs === undefined) return queue(start);
    return new Promise((resolve, reject) => {
      const timer = this.#host.timers.at(Instant.add(this.#host.monotonic(), timeoutMs), () =>
        reject(
          new CoreError('unavailable', `"${key}": timed out while queued behind earlier calls`, { retryable: true }),
        ),
      );
      const stop = (): void => timer[Symbol.dispose]();
      const begin = (work: () => Promise<T>): Promise<T> => {
        stop();
        return start(work);
      };
      queue(begin).then(resolve, reject).finally(stop);
    });
  }

  /** If the read quorum can miss writes and a key of the session is missing, the next attempt asks all replicas. */
  listing({ timeoutMs = LIST_MS }: ListOptions = {}): ListKeys {
    return async (_followed, missed) => {
      await this.#host.whenSeedReached(this.#namespace, timeoutMs);
      const isComplete = this.#facts.readsSeeWrites || missed.length > 0;
      const call = this.#call({ timeoutMs, answers: missed.length > 0 ? this.#replicas : undefined });
      const keys = await this.#partitions.keys(this.#replicas, this.#namespace, this.#kind, call);
      return { keys, isDeleted: () => isComplete };
    };
  }

  describe(): string[] {
    const strict = describeReadWrite(this.#facts);
    return this.#options.sloppy === true ? [...strict, SLOPPY] : strict;
  }

  get #facts(): ReadWriteFacts {
    const { answers, copies } = this.#call({ timeoutMs: undefined });
    return readWriteFacts(this.#replicas, answers, copies);
  }

  follow(follower: Follower): Disposable {
    return this.#partitions.follow(this.#replicas, this.#namespace, follower);
  }

  #nameOf(key: string): string {
    return nameOf({ namespace: this.#namespace, key });
  }

  /**
   * Resolves the quorum sizes. By default, the read quorum overlaps the store's write quorum. It is also a majority,
   * because a minority of the replicas can be replaced during a network partition, and then misses later writes.
   */
  #call(given: {
    copies?: number | undefined;
    answers?: number | undefined;
    timeoutMs: number | undefined;
  }): QuorumCall {
    const { copies = majority(this.#replicas), sloppy = false } = this.#options;
    const { answers = Math.max(this.#replicas - copies + 1, majority(this.#replicas)) } = this.#options;
    return {
      copies: given.copies ?? copies,
      isDefaultQuorum: (given.copies ?? this.#options.copies) === undefined,
      answers: given.answers ?? answers,
      isSloppy: sloppy,
      timeoutMs: given.timeoutMs,
    };
  }
}

/** Describes a store without `replicas`. */
export function describeFullReplication(copies: number, waitForPeers: boolean): string[] {
  return [
    waitForPeers
      ? 'Every process has all keys and reads its own copy. A write waits for every connected process that responds in time, so later reads there see it.'
      : 'Every process has all keys and reads its own copy: a read can miss what another has just written, unless both use one session.',
    `A write is acknowledged when ${copies === 1 ? 'this process has' : `${copies} processes have`} it.`,
  ];
}

export function expectCount(name: string, count: number, max: number = Number.MAX_SAFE_INTEGER): number {
  if (Number.isSafeInteger(count) && count >= 1 && count <= max) return count;
  const until = max === Number.MAX_SAFE_INTEGER ? 'on' : `to ${max}`;
  throw new TypeError(`${name} must be a whole number from 1 ${until}, not ${shownValue(count)}`);
}
