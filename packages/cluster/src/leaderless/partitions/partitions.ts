/** The partitioned data of a node, on which stores with `replicas` are built. This file connects its parts. */

import type { Env } from '@quorate/env';
import { sleep, waitAtMost } from '@quorate/env/async';
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { partitionOf } from '@quorate/patterns/partitioning';
import type { Members } from '../../membership/index.ts';
import { CoreError } from '../../protocol/errors.ts';
import { highestCost, type LossCost, NO_COST } from '../../protocol/health.ts';
import type { PeerTransport } from '../../transport/index.ts';
import type { Edit } from '../api/edits.ts';
import { TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import { recordOf } from '../expiry/expiring-record.ts';
import type { KindName, States } from '../records/kinds.ts';
import type { NodeLifecycle } from '../recovery/node-lifecycle.ts';
import { ChangeLog, type SubscribedStore } from './changes/change-log.ts';
import { ChangeSubscription, type Follower } from './changes/change-subscription.ts';
import { DataLoss } from './lifecycle/data-loss.ts';
import { Decommission } from './lifecycle/decommission.ts';
import { RestartRecovery } from './lifecycle/restart-recovery.ts';
import { Retention } from './lifecycle/retention.ts';
import type { CoreLink } from './placement/core-link.ts';
import { NodeAvailability } from './placement/node-availability.ts';
import { majority, type Place, sameNames } from './placement/placement.ts';
import { Planner } from './placement/planner.ts';
import { PARTITIONS, Ring } from './placement/ring.ts';
import { RingView } from './placement/ring-view.ts';
import { StoreTypes } from './placement/store-types.ts';
import { ExpirySweep } from './quorum/expiry-sweep.ts';
import { KeyOrder } from './quorum/key-order.ts';
import { Listing } from './quorum/listing.ts';
import { PartitionCopier } from './quorum/partition-copy.ts';
import { PreviousOwners } from './quorum/previous-owners.ts';
import { ReadCoalescer } from './quorum/read-coalescer.ts';
import { Reads, stopped } from './quorum/reads.ts';
import { type WriteSettings, Writes } from './quorum/writes.ts';
import { Exchange } from './replicas/exchange.ts';
import { Holdings, nameOf, type Target } from './replicas/holdings.ts';
import { TransferThrottle } from './replicas/transfer-throttle.ts';
import { PartitionRpc, RequestType } from './rpc/partition-rpc.ts';

/** A read that was queued for longer than this is not coalesced with others. */
const QUEUED_MS = 100;
const POLL_MS = 5;
/** Time within which nodes that start together find each other and assign the partitions. */
const STARTUP_MS = 10_000;

export interface PartitionsOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  readonly host: DataHost;
  readonly lifecycle: NodeLifecycle;
  readonly members: Members;
  readonly core: CoreLink;
  readonly idOf: (member: string) => NodeId;
  readonly zone?: string | undefined;
  readonly compareMs?: number | undefined;
  readonly replaceMs?: number | undefined;
  readonly acceptLossAfterMs?: number | undefined;
}

export interface QuorumCall extends Omit<WriteSettings, 'until'> {
  /** Default: 2,000, and longer just after startup. */
  readonly timeoutMs: number | undefined;
}

/** Metrics of the partitioned stores. Counters start at 0 when the process starts. */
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
  readonly dataLoss: DataLoss;
  readonly copier: PartitionCopier;
  readonly #decommission: Decommission;
  readonly #nodes: NodeAvailability;
  readonly order: KeyOrder = new KeyOrder();
  readonly #env: Env;
  readonly #ring: Ring;
  readonly #shared: ReadCoalescer;
  readonly #earlier: PreviousOwners;
  readonly #reads: Reads;
  readonly #writes: Writes;
  readonly #listing: Listing;
  readonly #exchange: Exchange;
  readonly #pace: TransferThrottle;
  readonly #changeLog: ChangeLog;
  readonly #follow: (followed: SubscribedStore, follower: Follower) => ChangeSubscription;
  readonly #sweep: ExpirySweep;
  readonly #planner: Planner;
  readonly #recovery: RestartRecovery;
  readonly #rpc: PartitionRpc;
  readonly #members: Members;
  readonly #host: DataHost;
  readonly #startupUntil: Instant;
  #isClosed = false;

  constructor(options: PartitionsOptions) {
    const { env, transport, host, lifecycle, members, core, idOf, zone, compareMs = 5000 } = options;
    const { replaceMs, acceptLossAfterMs } = options;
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
    const pace = new TransferThrottle(env);
    this.#pace = pace;
    const holdings = new Holdings({ ring, self, actor, shares, changeLog, pace, warn, types: new StoreTypes(host) });
    this.#startupUntil = Instant.add(env.clock.monotonic(), STARTUP_MS);
    const nodes = new NodeAvailability({ env, ring, members, rpc, replaceMs, acceptLossAfterMs });
    this.#nodes = nodes;
    this.dataLoss = new DataLoss({ ring, rpc, nodes });
    const resync = (): void => this.#exchange.soon();
    const retention = new Retention({ env, ring, self, holdings, shares, onReleased: resync });
    const quorum = {
      env,
      ring,
      rpc,
      holdings,
      changeLog,
      startupUntil: this.#startupUntil,
      advice: (place: Place) => this.dataLoss.advice(place),
      isClosed: () => this.#isClosed,
    };
    this.view = new RingView(ring, holdings);
    this.#earlier = new PreviousOwners(quorum);
    this.#reads = new Reads(quorum, this.#earlier);
    this.copier = new PartitionCopier(quorum, this.#earlier, this.dataLoss);
    this.#follow = (followed, follower) => new ChangeSubscription(quorum, followed, follower);
    this.#changeLog = changeLog;
    this.#writes = new Writes(quorum, this.#reads, host.pauses, members);
    this.#listing = new Listing(quorum, this.#reads, this.#earlier);
    this.#exchange = new Exchange({ ...quorum, pace, compareMs, retention });
    this.#sweep = new ExpirySweep(quorum, this.#writes);
    const recovery = new RestartRecovery({
      ...{ env, ring, rpc, nodes, holdings, retention, shares, replicator, actor, zone, acceptLossAfterMs, resync },
      epoch: () => members.epoch,
    });
    const planner = new Planner({ env, ring, self, nodes, replicator, recovery, retention });
    this.#planner = planner;
    this.#recovery = recovery;
    this.#rpc = rpc;
    this.#decommission = new Decommission({
      ...{ env, host, members, ring, rpc, nodes, planner, retention },
      exchange: this.#exchange,
      isStopping: () => lifecycle.isStopping,
    });
    rpc.listen(
      (question) =>
        question.asked === RequestType.edit ? this.#writes.answer(question) : holdings.answerDurably(question),
      async (body, asked) => {
        if (asked === RequestType.changeLog) return changeLog.answer(body);
        const levels = await this.#exchange.answerRoots(body);
        return (await holdings.written()) === false ? new Uint8Array(0) : levels;
      },
      (error) => warn('a partition request failed', { reason: reasonOf(error) }),
    );
    transport.onReachable(() => this.#exchange.soon());
  }

  /** Records that a store with this number of replicas was opened, which makes this node a storage node. */
  use(replicas: number): void {
    this.#planner.use(replicas);
  }

  /** Makes this node a storage node, although it may have opened no partitioned store. */
  join(): void {
    this.#planner.join();
  }

  /** `until` is the deadline of a read that may have been queued behind earlier calls. */
  read<K extends KindName>(target: Target<K>, call: QuorumCall, until?: Instant): Promise<States[K]> {
    if (until !== undefined && this.#env.clock.monotonic() >= until) {
      const message = `${nameOf(target)} was not read: it timed out while queued behind earlier calls`;
      return Promise.reject(new CoreError('unavailable', message, { retryable: true }));
    }
    const { answers, isSloppy, timeoutMs, sight } = call;
    const read = (): Promise<States[K]> =>
      this.#afterPause(this.settings(call), (settings) => this.#reads.read(target, settings));
    // A read with less time left must not set the deadline for others.
    if (until !== undefined && timeoutMs !== undefined && until < this.settings(call).until - QUEUED_MS)
      return this.#afterPause({ ...this.settings(call), until }, (settings) => this.#reads.read(target, settings));
    if (sight !== undefined) return read();
    const name = JSON.stringify([target, answers, isSloppy, timeoutMs]);
    return this.#shared.read(name, read);
  }

  write(target: Target, edit: Edit, settings: WriteSettings): Promise<void> {
    this.#pace.served();
    return this.#afterPause(settings, () => this.#writes.write(target, edit, settings));
  }

  /** Whether any owner of the key is responsive. */
  hasOwner(target: Target): boolean {
    return this.#writes.canBeAsked(target);
  }

  /** Returns the keys that have a value, unsorted. */
  keys(replicas: number, namespace: string, kind: KindName, call: QuorumCall): Promise<string[]> {
    return this.#afterPause(this.settings(call), (settings) => this.#listing.keys(replicas, namespace, kind, settings));
  }

  /** Delays a call after a pause of this process, until the connections are restored. */
  #afterPause<T>(settings: WriteSettings, call: (settings: WriteSettings) => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(stopped());
    const over = this.#host.pauses.over();
    if (over === undefined) return call(settings);
    return waitAtMost(this.#env, settings.until - this.#env.clock.monotonic(), over).then(() => call(settings));
  }

  /** Reports each key that any node changes from now on. */
  follow(replicas: number, namespace: string, follower: Follower): Disposable {
    return this.#follow({ replicas, namespace }, follower);
  }

  get figures(): PartitionFigures {
    const { partitions } = this.view;
    const { self } = this.#exchange;
    const whole = new Set([self, ...this.#members.others].filter((name) => this.#nodes.isUpToDate(name)));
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

  /** Explains why this node does not have its share of the partitions yet. Undefined if it has. */
  get obstacle(): string | undefined {
    return this.#planner.obstacle;
  }

  /** See `Host.partitionRecovery`. */
  get recovery(): 'verifying' | 'recovering' | undefined {
    if (!this.#recovery.isRecovering) return undefined;
    return this.#recovery.isRestarting ? 'verifying' : 'recovering';
  }

  /** What the sudden loss of this node would cost the partitions. */
  get lossCost(): LossCost {
    const rpc = this.#rpc;
    const isAble = (name: string): boolean => rpc.isUp(name) && !rpc.isSilent(name) && this.#nodes.isUpToDate(name);
    const costs = this.#ring.heldBy(rpc.self).map((place): LossCost => {
      const { owners } = this.#ring.at(place)!;
      const others = owners.filter((name) => name !== rpc.self);
      const absent = others.filter((name) => !isAble(name));
      const able = others.length - absent.length;
      if (others.length === owners.length || able >= majority(owners.length)) return NO_COST;
      const why = absent.length === 0 ? 'it has too few replicas' : `${absent.join(' and ')} cannot serve it`;
      const reason = `CRDT stores: partition ${place.partition} would lose its quorum, because ${why}`;
      return { kind: able === 0 ? 'data' : 'availability', reason };
    });
    const hints: LossCost = { kind: 'data', reason: 'CRDT stores: this process holds writes that their replicas lack' };
    return highestCost([...costs, this.#exchange.hasHints ? hints : NO_COST]);
  }

  /** See `Decommission.drain`. */
  drain(): Promise<void> {
    return this.#decommission.drain();
  }

  /** Hands the partitions over until the deadline, and then announces that this node is about to exit. */
  async handOff(deadline: Instant): Promise<void> {
    this.#pace.hurry();
    await this.#decommission.handOff(deadline);
    this.#planner[Symbol.dispose]();
    this.#ring.freeze();
    this.#ring.announce({ stops: this.#members.epoch });
  }

  /** Resolves when the writes that this node coordinates for others have finished, or after `timeoutMs`. */
  async answered(timeoutMs: number): Promise<void> {
    const { clock } = this.#env;
    const until = Instant.add(clock.monotonic(), timeoutMs);
    while (this.#writes.owed > 0 && clock.monotonic() < until) await sleep(this.#env, POLL_MS);
  }

  /** Synchronizes the partitions that this node still owns with the other owners, for at most `timeoutMs`. */
  async flush(timeoutMs: number): Promise<void> {
    this.#pace.hurry();
    await waitAtMost(this.#env, timeoutMs, this.#exchange.flush());
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#exchange[Symbol.dispose]();
    this.#earlier[Symbol.dispose]();
    this.#sweep[Symbol.dispose]();
    this.#changeLog[Symbol.dispose]();
    this.#planner[Symbol.dispose]();
  }

  /** Computes the deadline of a call that starts now. */
  settings({ timeoutMs, ...call }: QuorumCall): WriteSettings {
    const until = Instant.add(this.#env.clock.monotonic(), timeoutMs ?? TIMEOUT_MS);
    return { ...call, until: timeoutMs === undefined && until < this.#startupUntil ? this.#startupUntil : until };
  }
}

export function targetOf<K extends KindName>(replicas: number, namespace: string, kind: K, key: string): Target<K> {
  const within = kind === 'cells' ? [key] : undefined;
  const kept = within === undefined ? key : recordOf(key);
  return { place: { replicas, partition: partitionOf(kept, PARTITIONS) }, namespace, kind, key: kept, within };
}
