/**
 * The model of a partitioned store: each key is stored on some processes, and the others query them. A write
 * acknowledged by N processes may be lost if N processes lose their data concurrently.
 */
import type { StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import { DISK_LOSS_FAULTS, type StoreFault } from './faults.ts';
import { Processes } from './processes.ts';
import type { ReplicationModel } from './replication-model.ts';
import type { RecordedWrite, WriteHistory } from './write-history.ts';

/** Time after which a restarted process has discovered the others. */
const DISCOVERY_MS = 5000;

export class PartitionedReplication implements ReplicationModel {
  readonly options: StoreOptions;
  readonly convergenceTimeoutMs = 400_000;
  readonly sessionLosses: number;
  readonly #processes: Processes;
  readonly #writeHistory: WriteHistory;
  readonly #replicas: number;
  readonly #majority: number;
  /** For each process, the time until which it is unreachable or has not caught up. */
  readonly #unavailableUntilMs: Map<string, number> = new Map();

  constructor(processes: Processes, writeHistory: WriteHistory, replicas: number, sloppy: boolean) {
    this.#processes = processes;
    this.#writeHistory = writeHistory;
    this.#replicas = replicas;
    this.#majority = Math.floor(replicas / 2) + 1;
    this.options = { replicas, sloppy };
    this.sessionLosses = sloppy ? 0 : this.#majority;
  }

  copies(random: SeededStream): number {
    return random.between(1, this.#replicas);
  }

  /** A quorum read sees every write that a majority of the replicas had when the read began. */
  isVisible({ outcome, copies }: RecordedWrite): boolean {
    return this.options.sloppy !== true && outcome === 'acknowledged' && copies >= this.#majority;
  }

  isLoss(fault: StoreFault): boolean {
    return fault === 'leave' || DISK_LOSS_FAULTS.includes(fault) || (fault === 'kill' && !this.#processes.onDisk);
  }

  /**
   * Allows a fault only if at least two other processes stay available. A process that starts while all others are down
   * would form a new cluster, unaware of earlier data.
   */
  mayInject(fault: StoreFault, name: string): boolean {
    if (fault === 'clock' || fault === 'join') return true;
    const isGone = fault === 'leave' || fault === 'drain';
    return (!isGone || this.#processes.names.size > this.#replicas) && this.#availableOthers(name) >= 2;
  }

  markUnavailable(name: string, forMs: number): void {
    this.#unavailableUntilMs.set(name, this.#processes.world.nowMs + forMs + DISCOVERY_MS);
  }

  lost(name: string): void {
    this.#writeHistory.lost(name);
  }

  /** Whether every partition is stored by its owners and no other process, and all its replicas are identical. */
  isSettled(): boolean {
    const { running, names, haveDiscoveredAll } = this.#processes;
    const nodes = [...running];
    const first = nodes[0]?.[1];
    if (first === undefined || !haveDiscoveredAll || nodes.some(([, { digest }]) => digest !== first.digest))
      return false;
    if (nodes.some(([, { isFilling, ring }]) => isFilling || ring.held.some(({ isWhole }) => !isWhole))) return false;
    const held = new Map(nodes.map(([name, { ring }]) => [Processes.addressOf(name), digestsOf(ring.held)] as const));
    const copies = Math.min(this.#replicas, names.size);
    const { partitions } = first.ring;
    const ownersAgree = partitions.every(({ partition, owners, next }) => {
      const digests = new Set(owners.map((owner) => held.get(owner)?.get(partition) ?? owner));
      return owners.length === copies && owners.every((owner) => next.includes(owner)) && digests.size === 1;
    });
    const kept = [...held.values()].reduce((sum, { size }) => sum + size, 0);
    return ownersAgree && partitions.length > 0 && kept === partitions.length * copies && this.#isAgreed();
  }

  /** Whether all processes agree on the partition table. */
  #isAgreed(): boolean {
    const known = [...this.#processes.running.values()].map(({ ring }) =>
      ring.partitions.map(({ partition, epoch, owners }) => `${partition} ${epoch} ${owners}`).join(),
    );
    return new Set(known).size === 1;
  }

  settled(): void {
    this.#writeHistory.settled(this.#replicas);
  }

  #availableOthers(except: string): number {
    const { names, world } = this.#processes;
    return [...names].filter((name) => name !== except && (this.#unavailableUntilMs.get(name) ?? 0) <= world.nowMs)
      .length;
  }
}

/** Returns the digest of each partition, or undefined for one that this process has not fully received. */
function digestsOf(
  held: readonly { readonly partition: number; readonly digest: string; readonly isWhole: boolean }[],
): Map<number, string | undefined> {
  return new Map(held.map(({ partition, digest, isWhole }) => [partition, isWhole ? digest : undefined]));
}
