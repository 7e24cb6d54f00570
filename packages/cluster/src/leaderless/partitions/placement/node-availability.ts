/** Classifies the storage nodes for the planner: which are present, which to replace, and which may take partitions. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { PlacementNode } from '@quorate/patterns/partitioning';
import type { Members } from '../../../membership/index.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import { CrashLoops } from './crash-loops.ts';
import type { NodeConditions } from './partition-state.ts';
import { majority } from './placement.ts';
import type { Ring } from './ring.ts';

const REPLACE_MS = 60_000;
/** Time until a node that announced its exit is replaced. It may be restarting. */
const LEFT_MS = 5000;
/** How long a bypassed owner stays bypassed. Longer than a process in a crash loop lives. */
const BYPASS_MS = 10_000;
/** After this many times `replaceMs`, an absent node whose data others also have is no longer expected back. */
const EXPIRY_FACTOR = 10;

export interface NodeAvailabilityOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly members: Members;
  readonly rpc: Pick<PartitionRpc, 'isUp'>;
  readonly replaceMs?: number | undefined;
  readonly acceptLossAfterMs?: number | undefined;
}

export class NodeAvailability {
  /** Time after which an absent node is no longer expected back, provided that no data depends on it. */
  readonly expiryMs: number;
  readonly #options: NodeAvailabilityOptions;
  readonly #replaceMs: number;
  readonly #absentSince: Map<string, Instant> = new Map();
  /** Owners that were unreachable while another node was leaving, and until when they count as gone. */
  readonly #bypassedUntil: Map<string, Instant> = new Map();
  readonly #crashLoops: CrashLoops;

  constructor(options: NodeAvailabilityOptions) {
    this.#options = options;
    const { env, members, replaceMs = REPLACE_MS } = options;
    this.#replaceMs = replaceMs;
    this.expiryMs = EXPIRY_FACTOR * replaceMs;
    this.#crashLoops = new CrashLoops(env, members);
    members.onChange(({ member, state }) => {
      if (state.rank !== 'left') return;
      this.#absentSince.set(member, Instant.add(env.clock.monotonic(), Math.min(0, LEFT_MS - replaceMs)));
    });
  }

  /** The live members, including this node. */
  get alive(): Set<string> {
    const { self, others } = this.#options.members;
    return new Set([self, ...others]);
  }

  get conditions(): NodeConditions {
    const present = this.alive;
    for (const name of this.#bypassedUntil.keys()) present.delete(name);
    return { present, recovering: new Set(this.#names.filter((name) => !this.isUpToDate(name))), lost: this.lost };
  }

  /** Nodes that are to be replaced. */
  get gone(): Set<string> {
    return new Set([...this.#absentFor(this.#replaceMs), ...this.#bypassedUntil.keys(), ...this.lost]);
  }

  /** Absent nodes whose loss was accepted, by an operator or through `acceptLossAfterMs`. */
  get lost(): Set<string> {
    const { ring, acceptLossAfterMs = Number.POSITIVE_INFINITY } = this.#options;
    const accepted = [...this.#absentSince.keys()].filter((name) => ring.statusOf(name).lost === true);
    return new Set([...accepted, ...this.#absentFor(acceptLossAfterMs)]);
  }

  /** Whether a live node still owns partitions although it has unregistered. */
  get isAnyLeaving(): boolean {
    const { ring, members } = this.#options;
    const isLeaving = (owner: string): boolean => !ring.isStorageNode(owner) && members.others.has(owner);
    return [...ring.named('owners')].some(isLeaving);
  }

  /** The nodes that should own partitions. */
  get eligible(): PlacementNode[] {
    const { ring, rpc } = this.#options;
    const [gone, newcomers] = [this.gone, this.#newcomers];
    const formerAddresses = new Set(this.#names.map((name) => ring.statusOf(name).was));
    const isVacated = (name: string): boolean =>
      formerAddresses.has(name) && !rpc.isUp(name) && !ring.named('owners').has(name);
    const isUnreliable = (name: string): boolean =>
      newcomers.has(name) && (!rpc.isUp(name) || this.#crashLoops.has(name));
    return ring.storageNodes
      .filter(({ name }) => !gone.has(name) && !isVacated(name) && !isUnreliable(name) && !this.hasStopped(name))
      .map(({ name, ...about }) => ({ id: name, ...about }));
  }

  /** The storage nodes that count for a majority. One that disappeared before it owned anything does not. */
  voters(present: ReadonlySet<string>): string[] {
    const [lost, newcomers] = [this.lost, this.#newcomers];
    return this.#names.filter(
      (name) => !lost.has(name) && (!newcomers.has(name) || (present.has(name) && this.#options.rpc.isUp(name))),
    );
  }

  /**
   * The node that plans: the present storage node with the lowest name. A crashed node stays present for some seconds,
   * or indefinitely in a crash loop. It is skipped if it is in such a loop, or if a leaving node is waiting.
   */
  planningNode(present: ReadonlySet<string>): string | undefined {
    const isWorthWaitingFor = (name: string): boolean =>
      this.#options.rpc.isUp(name) || !(this.#crashLoops.has(name) || this.isAnyLeaving);
    return this.#names.sort().find((name) => present.has(name) && isWorthWaitingFor(name));
  }

  /** Whether the node is alive, and has announced in its current run that it has caught up. */
  isUpToDate(name: string): boolean {
    const { ring, members } = this.#options;
    const { whole } = ring.statusOf(name);
    return whole !== undefined && members.isThere(name, whole);
  }

  /** Whether the latest run of the node has announced its exit. */
  hasStopped(name: string): boolean {
    const { ring, members } = this.#options;
    const { stops } = ring.statusOf(name);
    return stops !== undefined && stops === members.epochOf(name);
  }

  /** Absent nodes that can be unregistered, because no data depends on them. */
  get expendable(): string[] {
    const { ring } = this.#options;
    const [lost, expired] = [this.lost, this.#absentFor(this.expiryMs)];
    const isAbsent = (name: string): boolean => this.#absentSince.has(name) && ring.isStorageNode(name);
    const mayHaveData = (name: string): boolean =>
      ring.contested.some((place) => {
        const previous = ring.previousOwners(place);
        const isQuorumAbsent = previous.filter(isAbsent).length >= majority(place.replicas);
        return previous.includes(name) && (!expired.has(name) || isQuorumAbsent);
      });
    return [...new Set([...this.#absentFor(this.#replaceMs), ...lost])].filter(
      (name) => ring.isStorageNode(name) && ring.heldBy(name).length === 0 && (lost.has(name) || !mayHaveData(name)),
    );
  }

  /** Updates the times since which nodes have been absent or bypassed. */
  refresh(): void {
    const { env, ring } = this.#options;
    const [now, alive] = [env.clock.monotonic(), this.alive];
    const known = new Set([...this.#names, ...ring.named('writers')]);
    for (const name of known)
      if (alive.has(name)) this.#absentSince.delete(name);
      else if (!this.#absentSince.has(name)) this.#absentSince.set(name, now);
    for (const name of this.#absentSince.keys()) if (!known.has(name)) this.#absentSince.delete(name);
    this.#bypassUnreachable(now);
  }

  get #names(): string[] {
    return this.#options.ring.storageNodes.map(({ name }) => name);
  }

  /** Nodes that joined after the partitions were assigned, and have received none yet. */
  get #newcomers(): Set<string> {
    const { ring } = this.#options;
    const withData = new Set([...ring.named('owners'), ...ring.contested.flatMap((at) => ring.previousOwners(at))]);
    return new Set(withData.size === 0 ? [] : this.#names.filter((name) => !withData.has(name)));
  }

  /**
   * A move cannot finish while an owner is unreachable, and a leaving node cannot wait for it: after its exit, two
   * owners would be missing. Unreachable owners are therefore replaced immediately while a node is leaving.
   */
  #bypassUnreachable(now: Instant): void {
    const { ring, rpc } = this.#options;
    if (!this.isAnyLeaving) return this.#bypassedUntil.clear();
    // A node that is back may consider itself the planning node, and would undo each step of another.
    const isBack = (name: string): boolean => rpc.isUp(name) && !this.#crashLoops.has(name);
    for (const [name, until] of this.#bypassedUntil) if (now >= until || isBack(name)) this.#bypassedUntil.delete(name);
    for (const name of ring.named('writers'))
      if (!rpc.isUp(name)) this.#bypassedUntil.set(name, Instant.add(now, BYPASS_MS));
  }

  #absentFor(forMs: number): Set<string> {
    const now = this.#options.env.clock.monotonic();
    return new Set([...this.#absentSince].flatMap(([name, since]) => (now - since >= forMs ? [name] : [])));
  }
}
