/**
 * Decides when a disk may be corrupted or replaced without exceeding the fault model, in which only a minority may
 * fail.
 *
 * A member that may have lost data counts as failed until it has caught up. So does an initial member that has never
 * had contact with the others: it looks like one with a replaced disk, and letting it vote could lose acknowledged
 * writes.
 */
import type { RaftWitness } from './checks/raft-witness.ts';
import type { CoreCluster } from './core-cluster.ts';

export class DiskDamagePolicy {
  readonly #cluster: CoreCluster;
  readonly #witness: RaftWitness;
  /** For each node with a damaged disk, how many times it had started when the damage occurred. */
  readonly #damaged = new Map<string, number>();

  constructor(cluster: CoreCluster, witness: RaftWitness) {
    this.#cluster = cluster;
    this.#witness = witness;
  }

  /** Decides whether the disk of `name` may be corrupted now, and records the damage if so. */
  mayDamage(name: string): boolean {
    const cluster = this.#cluster;
    const others = cluster.machines.filter((other) => other !== name && cluster.roleOf(other) !== 'out');
    const failed = others.filter((other) => !this.#isHealthy(other)).length + 1;
    if (failed > Math.floor((cluster.names.length - 1) / 2)) return false;
    this.#damaged.set(name, this.#witness.startsOf(name));
    return true;
  }

  /** Decides whether the disk may be replaced by an empty one (`all`) or an older copy (`some`). */
  mayForget(name: string, what: 'all' | 'some'): boolean {
    // A member that joined later must be added again after losing its disk, which needs an operator.
    if (this.#cluster.roleOf(name) !== 'founder') return false;
    const others = this.#cluster.names.filter((other) => other !== name);
    // The loss must be detectable, which requires the other nodes to have some data.
    const isSafe =
      what === 'all' ? others.every((other) => this.#witness.hasStoredEntries(other)) : this.#isNotNeeded(name);
    if (!isSafe || !this.mayDamage(name)) return false;
    if (what === 'some') this.#cluster.rewound.add(name);
    this.#cluster.world.mark(`disk replaced by an ${what === 'all' ? 'empty one' : 'older copy'}`);
    return true;
  }

  /**
   * True if every other member follows the leader and has all of this node's log entries. Only then is it safe to roll
   * back this node's disk, because the others cannot distinguish a rolled-back node from a lagging one.
   */
  #isNotNeeded(name: string): boolean {
    const cluster = this.#cluster;
    const members = cluster.members?.filter((other) => other !== name);
    const leader = cluster.running.get(cluster.leader ?? '')?.status;
    if (members === undefined || leader === undefined || leader.name === name) return false;
    return members.every((other) => {
      const raft = cluster.running.get(other)?.status.raft;
      const follows = raft?.leader === leader.memberId && raft.term === leader.raft.term;
      return follows && this.#witness.holdsAllOf(name, other);
    });
  }

  #isHealthy(name: string): boolean {
    return this.#witness.isRecovered(name) && this.#witness.startsOf(name) !== this.#damaged.get(name);
  }
}
