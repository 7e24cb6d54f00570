/**
 * Decides how far a restarted node may trust its own copies, and publishes its status.
 *
 * A disk cannot tell whether it is an outdated copy of itself, or who owns its partitions by now. Its data therefore
 * counts only after the node has synchronized with a majority of the storage nodes. They know the node's last run ID.
 * If the disk does not have that ID, it is outdated, and the node must recover its partitions from the other owners.
 */
import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { Run, Shares } from '../../disk/shares.ts';
import type { Replicator } from '../../replication/replicator.ts';
import type { NodeAvailability } from '../placement/node-availability.ts';
import { keyOf, majority, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import { AddressChange, type DiskHistory } from './address-change.ts';
import { InheritedPartitions } from './inherited-partitions.ts';
import type { Retention } from './retention.ts';

export interface RestartRecoveryOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly nodes: NodeAvailability;
  readonly holdings: Holdings;
  readonly retention: Retention;
  readonly shares: Shares;
  readonly replicator: Replicator;
  /** Unique to this run of the process. */
  readonly actor: string;
  /** Returns this node's membership epoch. */
  readonly epoch: () => number;
  /** Starts a round of anti-entropy soon. */
  readonly resync: () => void;
  readonly zone?: string | undefined;
  readonly acceptLossAfterMs?: number | undefined;
}

/** Interval between run IDs. A copy of the disk that is less outdated than this is not detected. */
const CHECKPOINT_MS = 5000;

type State =
  /** Started with a disk that has not been verified. `publishedId` is the run ID that the disk knows the peers had. */
  | { readonly kind: 'restarting'; readonly lastRun: Run; readonly publishedId: string | undefined }
  /** Verified, and taking its partitions along to a new address. `before` is as in `NodeStatus`. */
  | { readonly kind: 'moving-address'; readonly change: AddressChange; readonly before: string | undefined }
  | { readonly kind: 'running' };

export class RestartRecovery {
  readonly #options: RestartRecoveryOptions;
  /** The address under which the disk was last used, if it differs from the current one. */
  readonly #formerAddress: string | undefined;
  readonly #history: DiskHistory;
  readonly #inherited: InheritedPartitions | undefined;
  readonly #startedAt: Instant;
  #state: State = { kind: 'running' };
  /** Whether this run has announced that it has caught up. */
  #hasCaughtUp = false;
  #checkpoint: { readonly count: number; readonly at: number; readonly version: number } = {
    count: 0,
    at: Number.NEGATIVE_INFINITY,
    version: -1,
  };

  constructor(options: RestartRecoveryOptions) {
    this.#options = options;
    const { env, ring, rpc, shares, holdings } = options;
    const lastRun = shares.run;
    this.#startedAt = env.clock.monotonic();
    this.#formerAddress = lastRun?.name === rpc.self ? undefined : lastRun?.name;
    this.#history = {
      storageNodes: new Set(ring.storageNodes.map(({ name }) => name)),
      partitions: new Set(lastRun && ring.heldBy(lastRun.name).map(keyOf)),
    };
    holdings.hadData = (place) => this.#hadData(place);
    if (lastRun === undefined) return;
    this.#state = { kind: 'restarting', lastRun, publishedId: ring.statusOf(lastRun.name).run };
    this.#inherited = new InheritedPartitions(options, this.#formerAddress !== undefined);
    if (this.#formerAddress !== undefined) ring.noteRenamed(rpc.self, this.#formerAddress);
  }

  /** Whether the disk has not been verified yet. */
  get isRestarting(): boolean {
    return this.#state.kind === 'restarting';
  }

  /** Whether this node owns a partition of which it may lack acknowledged writes. */
  get isRecovering(): boolean {
    const { holdings } = this.#options;
    return this.#owned.some((place) => (holdings.at(place)?.level ?? 0) < majority(place.replicas));
  }

  /** Registers this node, advances its recovery and publishes its status. */
  async tick(): Promise<void> {
    const { ring, rpc, nodes, zone, shares, retention } = this.#options;
    const { retained } = retention;
    if (!ring.isStorageNode(rpc.self)) ring.register(rpc.self, { zone, was: this.#formerAddress, retained });
    const voters = nodes.voters(nodes.alive);
    if (this.#state.kind === 'restarting') await this.#verifyDisk(this.#state, voters);
    void this.#inherited?.tick(voters, nodes.expiryMs);
    if (this.isRecovering) this.#recover();
    if (!this.isRecovering) this.#announceCaughtUp();
    const state = this.#state;
    if (state.kind === 'restarting' || !shares.isKept) return;
    if (state.kind === 'moving-address') {
      state.change.tick({ present: nodes.alive, isUpToDate: (name) => nodes.isUpToDate(name) });
      if (state.change.isOver) {
        this.#state = { kind: 'running' };
        if (state.before !== undefined) ring.announce({ before: undefined });
      }
    }
    await this.#writeCheckpoint();
  }

  get #owned(): Place[] {
    const { ring, rpc } = this.#options;
    return ring.heldBy(rpc.self).filter((place) => ring.at(place)!.owners.includes(rpc.self));
  }

  /**
   * Whether an earlier run at this address had data of the partition that has not been given up. If so, finding that
   * all other owners are empty too does not prove that the partition is empty.
   */
  #hadData(place: Place): boolean {
    const { env, ring, rpc, acceptLossAfterMs = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#hasCaughtUp || env.clock.monotonic() - this.#startedAt >= acceptLossAfterMs) return false;
    // After changes of address the data is on other nodes' disks, and reads consult those as previous owners.
    if (this.#formerAddress !== undefined || ring.previousOwners(place).length > 0) return false;
    const { owned, lost } = ring.statusOf(rpc.self);
    return owned?.includes(place.replicas) === true && lost !== true;
  }

  /** Checks the recovering partitions again, because a peer may have caught up or the loss may have been accepted. */
  #recover(): void {
    const { ring, rpc, holdings, resync } = this.#options;
    for (const place of this.#owned) holdings.at(place)?.reassess(ring.at(place)!, rpc.self);
    if (this.#state.kind !== 'restarting') resync();
  }

  /** Until this is announced, the node does not count towards replacing absent owners, because it may be empty. */
  #announceCaughtUp(): void {
    const { ring, rpc, zone, epoch } = this.#options;
    const status = ring.statusOf(rpc.self);
    const owned = [...new Set(this.#owned.map(({ replicas }) => replicas))];
    const isCurrent = status.whole === epoch() && owned.every((replicas) => status.owned?.includes(replicas));
    if (status.lost !== true && (isCurrent || owned.length === 0)) return;
    if (owned.length === 0) return ring.announce({ lost: undefined, owned: undefined });
    this.#hasCaughtUp = true;
    ring.announce({ zone, whole: epoch(), owned, lost: undefined });
  }

  async #verifyDisk(
    { lastRun, publishedId }: State & { kind: 'restarting' },
    voters: readonly string[],
  ): Promise<void> {
    const { ring, rpc, replicator, holdings } = this.#options;
    if (!this.#isMajorityUp(voters) || !(await replicator.compareWithAll()) || !this.isRestarting) return;
    const isKnown = (id: string | undefined): boolean => id === lastRun.id || id === publishedId;
    const { run, before = run } = ring.statusOf(lastRun.name);
    // If another node has taken over the former address, it has moved this node's last ID to `before`.
    const isCurrent = isKnown(run) || (this.#formerAddress !== undefined && isKnown(before));
    for (const holding of holdings)
      if (isCurrent) holding.recall();
      else holding.forget();
    if (this.#formerAddress === undefined) this.#state = { kind: 'running' };
    else {
      const change = new AddressChange(this.#options, this.#formerAddress, this.#history);
      this.#state = { kind: 'moving-address', change, before: ring.statusOf(rpc.self).run };
    }
  }

  #isMajorityUp(voters: readonly string[]): boolean {
    const { ring, rpc } = this.#options;
    const up = ring.storageNodes.map(({ name }) => name).filter((name) => rpc.isUp(name));
    const addresses = up.flatMap((name) => [name, ring.statusOf(name).was]);
    if (voters.filter((name) => addresses.includes(name)).length >= majority(voters.length)) return true;
    // A node that took over another's address has not published its former one yet, so count processes instead.
    const upVoters = up.filter((name) => voters.includes(name));
    const listedTwice = upVoters.filter(
      (name) => !this.#history.storageNodes.has(name) && voters.includes(ring.statusOf(name).was!),
    );
    return upVoters.length >= majority(voters.length - listedTwice.length);
  }

  /** Writes a new run ID to the disk and then publishes it, if the data has changed. */
  async #writeCheckpoint(): Promise<void> {
    const { env, ring, rpc, holdings, shares, actor, zone } = this.#options;
    const at = env.clock.monotonic();
    const version = [...holdings].reduce((sum, holding) => sum + holding.version, 0);
    const last = this.#checkpoint;
    if (at - last.at < CHECKPOINT_MS || version === last.version) return;
    this.#checkpoint = { count: last.count + 1, at, version };
    const run = `${actor}.${last.count}`;
    shares.begin({ name: rpc.self, id: run });
    if ((await holdings.written()) === false) return;
    const before = this.#state.kind === 'moving-address' ? this.#state.before : undefined;
    ring.announce({ zone, was: this.#formerAddress, run, before });
  }
}
