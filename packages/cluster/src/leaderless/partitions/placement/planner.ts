/**
 * The control loop that registers this node as a storage node and assigns partitions to owners.
 *
 * One storage node plans. Unless it sees a majority of them, it changes only partitions of which it sees most owners,
 * so the two sides of a network partition do not both reassign the same one. If two nodes plan anyway, the newer
 * placement wins and no data is lost, because a node hands data that it does not own to the owners. With a Raft core,
 * only one of the two plans is committed.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Replicator } from '../../replication/replicator.ts';
import type { RestartRecovery } from '../lifecycle/restart-recovery.ts';
import type { Retention } from '../lifecycle/retention.ts';
import type { NodeAvailability } from './node-availability.ts';
import type { NodeConditions } from './partition-state.ts';
import { majority, placeOf } from './placement.ts';
import { hasQuorum, type PlanRequest, planStep, targetOf } from './plan.ts';
import type { NodeStatus, Ring } from './ring.ts';

const TICK_MS = 1000;
/** The interval while partitions are unassigned, or a node is joining or leaving. */
const FAST_TICK_MS = 100;
/** Nothing is planned until the membership has been unchanged for this long. */
const SETTLE_MS = 500;
/** Delay before asking the planning node for the first partitions. Usually it opens the same stores itself. */
const FIRST_PLAN_MS = 3000;

export interface PlannerOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly self: string;
  readonly nodes: NodeAvailability;
  readonly replicator: Replicator;
  readonly recovery: RestartRecovery;
  readonly retention: Retention;
}

/** This node's part in the ring. */
type Role =
  /** It has opened no partitioned store, and owns nothing. */
  | { readonly kind: 'none' }
  | { readonly kind: 'member' }
  /** It unregisters, so that its partitions move. `status` is what it had published until then. */
  | { readonly kind: 'draining' | 'stopping'; readonly status?: NodeStatus | undefined }
  | { readonly kind: 'closed' };

export class Planner implements Disposable {
  readonly #options: PlannerOptions;
  /** The values of `replicas` of the stores that were opened here. */
  readonly #used: Set<number> = new Set();
  #role: Role = { kind: 'none' };
  /** The members that were present at the last tick, and since when they have been the same. */
  #membership: { readonly names: string; readonly since: Instant };
  /** The nodes that were named in the last warning about a loss. */
  #warnedOf = '';
  /** The inputs of the last plan. Planning is skipped while they are unchanged. */
  #plannedFrom = '';
  /** Whether this node has fetched the placements that its peers had when it started. */
  #hasSynced = false;
  #nextTick: { readonly at: Instant; readonly timer: Disposable } | undefined;

  constructor(options: PlannerOptions) {
    this.#options = options;
    this.#membership = { names: '', since: options.env.clock.monotonic() };
    // React to a leaving node quickly, because a process manager may kill it within a second or two.
    options.ring.onStatusChange(() => this.#nextTick !== undefined && this.#schedule());
    if (options.recovery.isRestarting) this.join();
  }

  use(replicas: number): void {
    if (this.#used.has(replicas)) return;
    this.#used.add(replicas);
    this.join();
  }

  /** Makes this node a storage node, unless it is leaving. */
  join(): void {
    if (this.#role.kind === 'none') this.#role = { kind: 'member' };
    this.#schedule();
  }

  /** Gives up this node's partitions. */
  leave(kind: 'draining' | 'stopping'): void {
    if (this.#role.kind === 'closed') return;
    this.#role = { ...this.#role, kind };
    this.#unregister();
    this.#schedule();
  }

  /** Makes this node a storage node again after a drain has failed. */
  cancelDrain(): void {
    if (this.#role.kind === 'draining') this.#role = { kind: 'member' };
  }

  /** Explains why this node does not have its share of the partitions yet. Undefined if it has. */
  get obstacle(): string | undefined {
    const { ring, self, nodes, recovery } = this.#options;
    if (this.#role.kind !== 'member') return undefined;
    if (!ring.isStorageNode(self)) return 'it has not registered as a storage node yet';
    const members = nodes.eligible;
    if (this.#unassigned.some((replicas) => hasQuorum({ replicas, members, present: nodes.alive })))
      return 'the partitions have not been assigned yet';
    if (ring.replicas.length === 0) return undefined;
    if (recovery.isRestarting) return 'it cannot verify its disk until a majority of the storage nodes is reachable';
    if (recovery.isRecovering) return 'it has not recovered its partitions from the other replicas yet';
    const lacksPartitions = (replicas: number): boolean => {
      const current = ring.all(replicas);
      const target = targetOf({ replicas, members, current });
      return current.some((placed, at) => placed?.owners.includes(self) === false && target[at]!.includes(self));
    };
    const isEligible = members.some(({ id }) => id === self);
    return !isEligible || ring.replicas.some(lacksPartitions) ? 'it has not received its partitions yet' : undefined;
  }

  /**
   * Ends the loop. A node that still owns partitions registers again, so that the others wait for its disk and can
   * recognise an outdated copy of it.
   */
  [Symbol.dispose](): void {
    const { ring, self } = this.#options;
    const role = this.#role;
    this.#role = { kind: 'closed' };
    this.#nextTick?.timer[Symbol.dispose]();
    this.#nextTick = undefined;
    if ('status' in role && role.status !== undefined && ring.heldBy(self).length > 0) ring.register(self, role.status);
  }

  get #isLeaving(): boolean {
    return this.#role.kind === 'draining' || this.#role.kind === 'stopping';
  }

  get #isClosed(): boolean {
    return this.#role.kind === 'closed';
  }

  get #unassigned(): number[] {
    return [...this.#used].filter((replicas) => this.#options.ring.at({ replicas, partition: 0 }) === undefined);
  }

  /**
   * A recovering node stays registered, because only the status tells others that it may lack data. Without it, they
   * would count this node as up to date and replace an absent owner.
   */
  #unregister(): void {
    const { ring, self, recovery } = this.#options;
    const role = this.#role;
    if ((role.kind !== 'draining' && role.kind !== 'stopping') || recovery.isRecovering) return;
    if (!ring.isStorageNode(self)) return;
    this.#role = { kind: role.kind, status: ring.statusOf(self) };
    ring.unregister(self);
  }

  #schedule(): void {
    const { env, ring, self, nodes, recovery } = this.#options;
    if (this.#isClosed) return;
    const isRegistered = ring.isStorageNode(self);
    const isChanging = this.#isLeaving
      ? isRegistered || this.#role.kind === 'stopping'
      : !isRegistered || nodes.isAnyLeaving;
    const isUrgent = isChanging || this.#unassigned.length > 0 || recovery.isRestarting;
    const at = Instant.add(env.clock.monotonic(), isUrgent ? FAST_TICK_MS : TICK_MS);
    if (this.#nextTick !== undefined && this.#nextTick.at <= at) return;
    this.#nextTick?.timer[Symbol.dispose]();
    this.#nextTick = { at, timer: env.timers.at(at, () => void this.#tick()) };
  }

  async #tick(): Promise<void> {
    const { ring, self, nodes, recovery, retention, replicator } = this.#options;
    this.#nextTick = undefined;
    if (!this.#hasSynced) this.#hasSynced = await replicator.compareWithAll();
    if (this.#isClosed) return;
    nodes.refresh();
    // The registration of an earlier run may have arrived only now.
    this.#unregister();
    if (!this.#isLeaving || ring.isStorageNode(self)) await recovery.tick();
    if (this.#isClosed) return;
    retention.tick({ isRestarting: recovery.isRestarting, hasShare: () => this.obstacle === undefined });
    const conditions = nodes.conditions;
    const settledMs = this.#settledMs(conditions.present);
    if (this.#hasSynced && settledMs >= SETTLE_MS) {
      if (this.#role.kind === 'stopping' && !ring.isStorageNode(self)) this.#planOwnExit(conditions);
      else if (nodes.planningNode(conditions.present) === self) this.#plan(conditions);
      else if (ring.replicas.length > 0 || settledMs >= FIRST_PLAN_MS) ring.requestPartitions(this.#unassigned);
    }
    this.#schedule();
  }

  #plan(conditions: NodeConditions): void {
    const { ring, nodes } = this.#options;
    const { present, recovering = [], lost } = conditions;
    const voters = nodes.voters(present);
    const isMinority = voters.filter((name) => present.has(name)).length < majority(voters.length);
    if (isMinority && ring.replicas.length === 0) return;
    const [members, gone, expendable] = [nodes.eligible, nodes.gone, nodes.expendable];
    const requested = ring.storageNodes.flatMap(({ name }) => ring.statusOf(name).wants ?? []);
    const groups = new Set([...this.#used, ...ring.replicas, ...requested]);
    const inputs = JSON.stringify([
      [groups, gone, lost, recovering, present].map((each) => [...each].sort()),
      [members, expendable, isMinority, ring.version, ring.hasCore, ring.contested.length],
    ]);
    if (inputs === this.#plannedFrom) return;
    for (const replicas of groups) {
      const current = ring.all(replicas);
      // Have the core commit placements from before it existed. A step below overrides this.
      if (ring.hasCore && !isMinority)
        for (const [partition, placement] of current.entries())
          if (placement?.isCommitted === false) ring.change({ replicas, partition }, placement);
      const request = { ...conditions, replicas, members, gone, isMinority, current };
      if (hasQuorum(request)) this.#apply({ ...request, retained: this.#retained(replicas) });
    }
    for (const name of nodes.expendable) ring.unregister(name);
    this.#plannedFrom = ring.isProposing ? '' : inputs;
  }

  /**
   * The planning node does nothing while fewer nodes remain than a quorum. A stopping node then moves its own
   * partitions to those few, so that the data is complete when replacements arrive.
   */
  #planOwnExit(conditions: NodeConditions): void {
    const { ring, self, nodes } = this.#options;
    const members = nodes.eligible.filter(({ id }) => conditions.present.has(id));
    for (const replicas of ring.replicas) {
      const request = { ...conditions, replicas, members, gone: nodes.gone, current: ring.all(replicas) };
      if (hasQuorum(request)) continue;
      for (const [partition, to] of planStep({ ...request, isMinority: true })) {
        const leaving = request.current[partition]!.owners.filter((owner) => !ring.isStorageNode(owner));
        // Of several leaving owners only the first plans, to avoid conflicting placements.
        if (leaving.find((owner) => conditions.present.has(owner)) === self) ring.change({ replicas, partition }, to);
      }
    }
  }

  #apply(request: PlanRequest): void {
    const { env, ring } = this.#options;
    const { replicas, current, lost } = request;
    const steps = planStep(request);
    for (const [partition, to] of steps) ring.change({ replicas, partition }, to);
    const losses = steps.flatMap(([partition]) => {
      const owners = current[partition]?.owners ?? [];
      const lostOwners = owners.filter((owner) => lost.has(owner));
      return lostOwners.length >= majority(owners.length) ? [lostOwners] : [];
    });
    const away = [...new Set(losses.flat())].sort().join();
    if (lost.size === 0) this.#warnedOf = '';
    if (away === '' || away === this.#warnedOf) return;
    this.#warnedOf = away;
    env.log.warn(
      'partitions were reassigned without a majority of their replicas, whose loss was accepted: unless those return, reads may miss their data',
      { partitions: losses.length, away },
    );
  }

  #retained(replicas: number): Map<string, number[]> {
    const { ring } = this.#options;
    const partitionsOf = (name: string): number[] =>
      (ring.statusOf(name).retained ?? []).map(placeOf).flatMap((at) => (at.replicas === replicas ? at.partition : []));
    return new Map(ring.storageNodes.map(({ name }) => [name, partitionsOf(name)]));
  }

  /** Returns how long the set of present nodes has been unchanged. */
  #settledMs(present: ReadonlySet<string>): number {
    const now = this.#options.env.clock.monotonic();
    const names = [...present].sort().join();
    if (names !== this.#membership.names) this.#membership = { names, since: now };
    return now - this.#membership.since;
  }
}
