/**
 * The model of full replication: every process stores all data and serves reads locally. Data can be lost permanently
 * if processes fail faster than it spreads, so the next loss is allowed only after they have converged.
 */
import type { SeededStream } from '@quorate/sim/random';
import { DISK_LOSS_FAULTS, type StoreFault } from './faults.ts';
import type { Processes } from './processes.ts';
import type { ReplicationModel } from './replication-model.ts';
import type { RecordedWrite, WriteHistory } from './write-history.ts';

export class FullReplication implements ReplicationModel {
  readonly options = {};
  readonly convergenceTimeoutMs = 120_000;
  readonly sessionLosses: number = Number.POSITIVE_INFINITY;
  readonly #processes: Processes;
  readonly #writeHistory: WriteHistory;
  #mayLose = false;

  constructor(processes: Processes, writeHistory: WriteHistory) {
    this.#processes = processes;
    this.#writeHistory = writeHistory;
  }

  copies(random: SeededStream): number {
    return random.pick([1, 2, 2]);
  }

  isVisible(entry: RecordedWrite, own: ReadonlySet<RecordedWrite>): boolean {
    return entry.outcome === 'acknowledged' && own.has(entry);
  }

  /** A process that leaves permanently loses any writes that it could not replicate. */
  isLoss(fault: StoreFault): boolean {
    const isGone = fault === 'leave' || fault === 'drain';
    return isGone || DISK_LOSS_FAULTS.includes(fault) || (fault === 'kill' && !this.#processes.onDisk);
  }

  mayInject(fault: StoreFault): boolean {
    return this.#mayLose || !this.isLoss(fault);
  }

  markUnavailable(): void {}

  lost(name: string): void {
    this.#mayLose = false;
    this.#writeHistory.lost(name);
  }

  isSettled(): boolean {
    const { running, haveDiscoveredAll } = this.#processes;
    const nodes = [...running.values()];
    if (!haveDiscoveredAll || nodes.some(({ isFilling }) => isFilling)) return false;
    return new Set(nodes.map(({ digest }) => digest)).size === 1;
  }

  settled(): void {
    this.#mayLose = true;
    this.#writeHistory.settled(this.#processes.names.size);
  }
}
