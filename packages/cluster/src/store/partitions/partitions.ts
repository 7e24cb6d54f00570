/** Data of which each process has a part: what stores that say `replicas` are made of. */
import type { Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { partitionOf } from '@quorate/patterns/partitioning';
import type { Members } from '../../membership/index.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { PeerTransport } from '../../transport/index.ts';
import type { Edit } from '../api/edits.ts';
import { TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import { recordOf } from '../expiry/expiring-record.ts';
import type { KindName, States } from '../records/kinds.ts';
import { pause, within } from '../replication/within.ts';
import { ChangeLog, type Followed } from './changes/change-log.ts';
import { ChangeSubscription, type Follower } from './changes/change-subscription.ts';
import { RestartRecovery } from './lifecycle/restart-recovery.ts';
import type { CoreLink } from './placement/core-link.ts';
import { majority, sameNames } from './placement/placement.ts';
import { Planner } from './placement/planner.ts';
import { PARTITIONS, Ring } from './placement/ring.ts';
import { RingView } from './placement/ring-view.ts';
import { StoreTypes } from './placement/store-types.ts';
import { ExpirySweep } from './quorum/expiry-sweep.ts';
import { KeyOrder } from './quorum/key-order.ts';
import { Listing } from './quorum/listing.ts';
import { PreviousOwners } from './quorum/previous-owners.ts';
import { ReadCoalescer } from './quorum/read-coalescer.ts';
import { Reads, stopped } from './quorum/reads.ts';
import { type WriteSettings, Writes } from './quorum/writes.ts';
import { Exchange } from './replicas/exchange.ts';
import { Holdings, nameOf, type Target } from './replicas/holdings.ts';
import { Pace } from './replicas/pace.ts';
import { PartitionRpc, RequestType } from './rpc/partition-rpc.ts';

export const LOOK_MS = 100;
/** So long a process that drains waits while there is nobody to take its part. */
export const NOBODY_MS = 15_000;
/** Without a partition less, until that is worth a warning. */
const STALLED_MS = 30_000;
const WAITED_MS = 100;
const ANSWERED_MS = 5;
const HAND_OVER_MS = 7000;
/** In which a process that has just started says that it takes part. */
const NEWCOMER_MS = 1500;
/** In which processes that were started together find each other, and decide who keeps what. */
const GATHERING_MS = 10_000;

export interface PartitionsOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  readonly host: DataHost;
  readonly members: Members;
  readonly core: CoreLink;
  readonly idOf: (member: string) => NodeId;
  readonly zone?: string | undefined;
  readonly compareMs?: number | undefined;
  /** How long a process must be away until others take its place. Default 60,000. */
  readonly replaceMs?: number | undefined;
}

export interface QuorumCall extends Omit<WriteSettings, 'until'> {
  /** Default: 2,000, and longer for a process that has just started. */
  readonly timeoutMs: number | undefined;
}

/** Since the process started, unless it says otherwise. */
export interface PartitionFigures {
  /** Partitions that this process is a replica of. */
  readonly partitions: number;
  /** Partitions anywhere in the cluster that are moving between processes. */
  readonly partitionsMoving: number;
  /** Partitions anywhere in the cluster with fewer live, up-to-date replicas than `replicas`. */
  readonly partitionsShort: number;
  /** Partitions for which this process holds data to hand over, as a stand-in or a former replica. */
  readonly partitionsLent: number;
  /** Comparisons that found a difference between a partition's replicas. */
  readonly partitionDifferences: number;
  /** Keys that this process has handed over to replicas that lacked them. */
  readonly keysGiven: number;
  /** Stale copies fixed by read repair. */
  readonly repairs: number;
  /** Reads that were answered by coalescing them with a concurrent read of the same key. */
  readonly readsShared: number;
  /** Registers with several concurrently written values, as of the last comparison. */
  readonly siblings: number;
}

export class Partitions implements Disposable {
  readonly view: RingView;
  readonly order: KeyOrder = new KeyOrder();
  readonly #env: Env;
  readonly #ring: Ring;
  readonly #shared: ReadCoalescer;
  readonly #earlier: PreviousOwners;
  readonly #reads: Reads;
  readonly #writes: Writes;
  readonly #listing: Listing;
  readonly #exchange: Exchange;
  readonly #pace: Pace;
  readonly #changeLog: ChangeLog;
  readonly #follow: (followed: Followed, follower: Follower) => ChangeSubscription;
  readonly #sweep: ExpirySweep;
  readonly #planner: Planner;
  readonly #members: Members;
  readonly #host: DataHost;
  readonly #gatheringUntil: Instant;
  #isClosed = false;

  constructor({ env, transport, host, members, core, idOf, zone, compareMs = 5000, replaceMs }: PartitionsOptions) {
    this.#env = env;
    this.#members = members;
    this.#host = host;
    this.#shared = new ReadCoalescer(env);
    const { self } = members;
    const ring = new Ring({ env, host, self, core });
    this.#ring = ring;
    const rpc = new PartitionRpc({
      transport,
      ring,
      idOf,
      self,
      reachable: host.replicator.reachable,
      suspicions: host.suspicions,
    });
    const warn = env.log.warn.bind(env.log);
    const { actor, shares, replicator } = host;
    const changeLog = new ChangeLog(env, actor);
    const pace = new Pace(env);
    this.#pace = pace;
    const holdings = new Holdings({ ring, self, actor, shares, changeLog, pace, warn, types: new StoreTypes(host) });
    this.#gatheringUntil = Instant.add(env.clock.monotonic(), GATHERING_MS);
    const quorum = {
      env,
      ring,
      rpc,
      holdings,
      changeLog,
      gatheringUntil: this.#gatheringUntil,
      isClosed: () => this.#isClosed,
    };
    this.view = new RingView(ring, holdings);
    this.#earlier = new PreviousOwners(quorum);
    this.#reads = new Reads(quorum, this.#earlier);
    this.#follow = (followed, follower) => new ChangeSubscription(quorum, followed, follower);
    this.#changeLog = changeLog;
    this.#writes = new Writes(quorum, this.#reads, host.pauses, members);
    this.#listing = new Listing(quorum, this.#reads, this.#earlier);
    this.#exchange = new Exchange({ ...quorum, pace, compareMs });
    this.#sweep = new ExpirySweep(quorum, this.#writes);
    const recovery = new RestartRecovery({
      env,
      ring,
      rpc,
      holdings,
      shares,
      replicator,
      actor,
      zone,
      epoch: () => members.epoch,
    });
    this.#planner = new Planner({ env, ring, members, replicator, recovery, rpc, replaceMs });
    rpc.listen(
      (question) =>
        question.asked === RequestType.edit ? this.#writes.answer(question) : holdings.answerDurably(question),
      async (body, asked) => {
        if (asked === RequestType.changeLog) return changeLog.answer(body);
        const levels = this.#exchange.answerRoots(body);
        return (await holdings.written()) === false ? new Uint8Array(0) : levels;
      },
      (error) => warn('a partition request failed', { reason: reasonOf(error) }),
    );
    transport.onReachable(() => this.#exchange.soon());
  }

  /** Stores that keep each key in so many processes are in use here. */
  use(replicas: number): void {
    this.#planner.use(replicas);
  }

  /** Others count on this process, whether or not it uses such stores. */
  takePart(): void {
    this.#planner.begin();
  }

  /** `until`: of one that may have waited for earlier calls. */
  read<K extends KindName>(target: Target<K>, call: QuorumCall, until?: Instant): Promise<States[K]> {
    if (until !== undefined && this.#env.clock.monotonic() >= until) {
      const message = `${nameOf(target)} was not read: it timed out while queued behind earlier calls`;
      return Promise.reject(new CoreError('unavailable', message, { retryable: true }));
    }
    const { answers, isSloppy, timeoutMs, sight } = call;
    const read = (): Promise<States[K]> =>
      this.#inTouch(this.settings(call), (settings) => this.#reads.read(target, settings));
    // Who has used up a part of his time cannot read for others.
    if (until !== undefined && timeoutMs !== undefined && until < this.settings(call).until - WAITED_MS)
      return this.#inTouch({ ...this.settings(call), until }, (settings) => this.#reads.read(target, settings));
    if (sight !== undefined) return read();
    const name = JSON.stringify([target, answers, isSloppy, timeoutMs]);
    return this.#shared.read(name, read);
  }

  write(target: Target, edit: Edit, settings: WriteSettings): Promise<void> {
    this.#pace.served();
    return this.#inTouch(settings, () => this.#writes.write(target, edit, settings));
  }

  /** Whether one of those who keep it answers. */
  hasOwner(target: Target): boolean {
    return this.#writes.canBeAsked(target);
  }

  /** All keys that hold something, in no order that means anything. */
  keys(replicas: number, namespace: string, kind: KindName, call: QuorumCall): Promise<string[]> {
    return this.#inTouch(this.settings(call), (settings) => this.#listing.keys(replicas, namespace, kind, settings));
  }

  #inTouch<T>(settings: WriteSettings, call: (settings: WriteSettings) => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(stopped());
    const over = this.#host.pauses.over();
    if (over === undefined) return call(settings);
    return within(this.#env, settings.until - this.#env.clock.monotonic(), over).then(() => call(settings));
  }

  /** Tells of each key that changes, from now on, by whomever. */
  follow(replicas: number, namespace: string, follower: Follower): Disposable {
    return this.#follow({ replicas, namespace }, follower);
  }

  get figures(): PartitionFigures {
    const { partitions } = this.view;
    const { self } = this.#exchange;
    const whole = new Set([self, ...this.#members.others].filter((name) => this.#planner.isWhole(name)));
    if (this.#host.diskFailure !== undefined) whole.delete(self);
    const hasIt = (owner: string): boolean => whole.has(owner);
    return {
      partitions: partitions.filter(({ owners }) => owners.includes(self)).length,
      partitionsMoving: partitions.filter(({ owners, next }) => !sameNames(owners, next)).length,
      partitionsShort: partitions.filter(({ owners, replicas }) => owners.filter(hasIt).length < replicas).length,
      partitionsLent: this.#exchange.lent,
      partitionDifferences: this.#exchange.differences,
      keysGiven: this.#exchange.keysGiven,
      repairs: this.#reads.repairs,
      readsShared: this.#shared.spared,
      siblings: this.#exchange.withSiblings,
    };
  }

  /** Resolves when no copy waits for this process, so that another one may go. Also at `until`, with a warning, for a large share takes long; and when `signal` aborts. */
  async caughtUp(until: Instant, signal: AbortSignal | undefined): Promise<void> {
    const { clock, log } = this.#env;
    while (this.#planner.isCatchingUp && signal?.aborted !== true) {
      if (clock.monotonic() >= until)
        return log.warn(
          'this process has not received its partitions yet: do not stop another one while partitions_moving is above 0',
        );
      await pause(this.#env, LOOK_MS);
    }
  }

  /** Gives all that this process keeps to others. Resolves when it keeps nothing. Rejects when too few stay who could take it: then it goes on keeping. */
  async leave(): Promise<void> {
    const { clock } = this.#env;
    let possibleAt = clock.monotonic();
    const isPossible = (): boolean => {
      if (this.#takers.length >= this.#takersNeeded) possibleAt = clock.monotonic();
      return !this.#isClosed && this.#host.diskFailure === undefined && clock.monotonic() - possibleAt < NOBODY_MS;
    };
    await this.#awaitNewcomers();
    if (await this.#giveAway(isPossible)) return this.#awaitCopies();
    if (this.#isClosed)
      throw new CoreError('stopped', 'this node was stopped before the others had received all its partitions');
    this.#planner.stay();
    const cause = this.#host.diskFailure;
    if (cause !== undefined)
      throw new CoreError(
        'unavailable',
        `this process cannot hand its partitions over, because its disk has failed (${cause.message}): stop it, and start it with free space or another disk`,
        { cause },
      );
    const message = `it takes ${this.#takersNeeded} remaining processes to hold this one's partitions, and there are ${this.#takers.length}`;
    throw new CoreError('unavailable', message, { retryable: true });
  }

  /**
   * The same for a process that stops, and has no disk: what it keeps would be gone, and with the next one that a deployment replaces a second copy. For as long as enough others
   * stay, and no longer than a process is commonly given to end.
   */
  async handOver(): Promise<void> {
    const { clock } = this.#env;
    const startedAt = clock.monotonic();
    this.#pace.hurry();
    // Else all stop, and nobody expects anything to stay.
    const mayBeMissed = (): boolean => this.#takers.length + this.#lost.length >= this.#takersNeeded;
    // What it has taken for others nobody else may have, and a cut may just have ended.
    const isPossible = (): boolean =>
      clock.monotonic() - startedAt < HAND_OVER_MS &&
      (this.#takers.length >= this.#takersNeeded || (this.#exchange.lent > 0 && mayBeMissed()));
    await this.#awaitNewcomers();
    if (this.#takersNeeded === 0 || (isPossible() && (await this.#giveAway(isPossible)))) return;
    if (mayBeMissed())
      this.#env.log.warn(
        'this process is stopping before the others have all its partitions, so data may be lost: await drain() first',
      );
  }

  /** Without them there would be fewer copies for a while. */
  async #awaitNewcomers(): Promise<void> {
    const { clock } = this.#env;
    const until = Instant.add(clock.monotonic(), NEWCOMER_MS);
    const copies = Math.max(0, ...this.view.partitions.map(({ replicas }) => replicas));
    const known = new Set([...this.#takers, ...this.view.partitions.flatMap(({ owners }) => owners)]);
    const newcomers = [...this.#members.others].filter((name) => !known.has(name));
    const isAwaited = (name: string): boolean => this.#members.others.has(name) && !this.#takers.includes(name);
    while (copies > 0 && newcomers.some(isAwaited) && clock.monotonic() < until) await pause(this.#env, LOOK_MS);
  }

  /** Owners that were passed over leave partitions a copy short, which whoever is stopped next would take away altogether. Not for long: they may have crashed. */
  async #awaitCopies(): Promise<void> {
    const { clock } = this.#env;
    const until = Instant.add(clock.monotonic(), NOBODY_MS);
    const isShort = (): boolean => {
      const { length } = this.#takers;
      return this.view.partitions.some(({ owners, replicas }) => owners.length < Math.min(replicas, length));
    };
    while (!this.#isClosed && clock.monotonic() < until && isShort()) await pause(this.#env, LOOK_MS);
  }

  /** Whether all is given. */
  async #giveAway(isPossible: () => boolean): Promise<boolean> {
    this.#planner.leave();
    // Else they are asked only now and then whether they are back.
    this.#members.seek(this.#lost);
    const { clock } = this.#env;
    let [left, warnAt] = [Number.POSITIVE_INFINITY, clock.monotonic()];
    while (this.#exchange.isNeeded) {
      if (!isPossible()) return false;
      const { partitions, partitionsLent } = this.figures;
      if (partitions + partitionsLent !== left) warnAt = Instant.add(clock.monotonic(), STALLED_MS);
      left = partitions + partitionsLent;
      if (clock.monotonic() >= warnAt) {
        warnAt = Instant.of(Number.POSITIVE_INFINITY);
        this.#env.log.warn(
          'no partition has been handed over for 30 seconds: moving one needs a majority of its replicas to be reachable, and working disks on them and on the recipient',
          { left, away: this.#lost.join() },
        );
      }
      await pause(this.#env, LOOK_MS);
      this.#exchange.soon();
    }
    return true;
  }

  /** Others that are there, and take part. */
  get #takers(): string[] {
    return this.view.keepers.flatMap(({ name }) => (this.#members.others.has(name) ? [name] : []));
  }

  /** Those who take part and have died, or are cut off. */
  get #lost(): string[] {
    const dead = new Set(this.#members.all.flatMap(({ member, state }) => (state.rank === 'dead' ? [member] : [])));
    return this.view.keepers.flatMap(({ name }) => (dead.has(name) ? [name] : []));
  }

  get #takersNeeded(): number {
    return Math.max(0, ...this.view.partitions.map(({ replicas }) => majority(replicas)));
  }

  /** Others who have heard of this ask other owners to write. */
  sayStopping(): void {
    this.#ring.say({ stops: this.#members.epoch });
  }

  /** Resolves when the writes that others have asked for are answered, or after `timeoutMs`. */
  async answered(timeoutMs: number): Promise<void> {
    const { clock } = this.#env;
    const until = Instant.add(clock.monotonic(), timeoutMs);
    while (this.#writes.owed > 0 && clock.monotonic() < until) await pause(this.#env, ANSWERED_MS);
  }

  /** Sees to it that the others have all that this process has, as far as that can be done within `timeoutMs`. */
  async flush(timeoutMs: number): Promise<void> {
    this.#pace.hurry();
    await within(this.#env, timeoutMs, this.#exchange.flush());
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#exchange[Symbol.dispose]();
    this.#earlier[Symbol.dispose]();
    this.#sweep[Symbol.dispose]();
    this.#changeLog[Symbol.dispose]();
    this.#planner[Symbol.dispose]();
  }

  /** Of a call that is made now. */
  settings({ timeoutMs, ...call }: QuorumCall): WriteSettings {
    const until = Instant.add(this.#env.clock.monotonic(), timeoutMs ?? TIMEOUT_MS);
    return { ...call, until: timeoutMs === undefined && until < this.#gatheringUntil ? this.#gatheringUntil : until };
  }
}

export function targetOf<K extends KindName>(replicas: number, namespace: string, kind: K, key: string): Target<K> {
  const within = kind === 'cells' ? [key] : undefined;
  const kept = within === undefined ? key : recordOf(key);
  return { place: { replicas, partition: partitionOf(kept, PARTITIONS) }, namespace, kind, key: kept, within };
}
