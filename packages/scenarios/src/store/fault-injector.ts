/** Injects random faults into store processes and schedules their recovery. */
import type { SeededStream } from '@quorate/sim/random';
import { DEPLOYMENTS, DISK_FAULTS, STORE_FAULTS, type StoreFault } from './faults.ts';
import type { Processes } from './processes.ts';
import type { ReplicationModel } from './replication-model.ts';
import type { WriteHistory } from './write-history.ts';

export interface FaultInjectorOptions {
  readonly processes: Processes;
  readonly model: ReplicationModel;
  readonly writeHistory: WriteHistory;
  readonly random: SeededStream;
  readonly faults: readonly StoreFault[];
}

/** Maximum number of processes beyond the initial count. */
const ADDED_PROCESSES_MAX = 2;
/** No process leaves the cluster while it has only this many. */
const PROCESSES_MIN = 2;
/** Probability that a network partition separates only two processes. */
const PAIR_PARTITION_CHANCE = 0.3;
const FAULT_DURATION_MS = { least: 100, most: 30_000 } as const;

export class FaultInjector {
  readonly injected: Map<string, number> = new Map();
  readonly #options: FaultInjectorOptions;
  readonly #faults: readonly StoreFault[];
  readonly #most: number;

  constructor(options: FaultInjectorOptions) {
    const { faults, processes } = options;
    this.#options = options;
    // `slow-disk` applies to the whole run, and deployments have their own phase.
    const notInjected: readonly StoreFault[] = ['slow-disk', ...DEPLOYMENTS];
    this.#faults = STORE_FAULTS.filter(
      (fault) =>
        !notInjected.includes(fault) && faults.includes(fault) && (processes.onDisk || !DISK_FAULTS.includes(fault)),
    );
    this.#most = processes.names.size + ADDED_PROCESSES_MAX;
  }

  inject(): void {
    const { random, processes, model } = this.#options;
    const coreFault = processes.core?.inject(this.#options.faults, [...processes.names]);
    if (coreFault !== undefined) this.#count(coreFault);
    const name = random.pick([...processes.names]);
    const forMs = random.between(FAULT_DURATION_MS.least, FAULT_DURATION_MS.most);
    const fault = random.pick([...this.#faults, undefined]);
    if (fault === undefined || !processes.running.has(name)) return;
    if (fault === 'join' && processes.names.size >= this.#most) return;
    if ((fault === 'leave' || fault === 'drain') && processes.names.size <= PROCESSES_MIN) return;
    if (!model.mayInject(fault, name)) return;
    this.#count(fault);
    if (fault !== 'clock' && fault !== 'join') model.markUnavailable(name, forMs);
    this.#applyFault(name, fault, forMs);
  }

  /**
   * With probability 1/2, partitions the processes into two halves before they start. Both halves can reach the core,
   * so each proposes its own initial assignment of partitions to owners.
   */
  divide(): void {
    const { processes, model, random } = this.#options;
    const { world, names } = processes;
    if (!this.#faults.includes('partition') || random.chance(0.5)) return;
    const [all, half, forMs] = [[...names], names.size >> 1, random.between(2000, 8000)];
    const cut = world.net.partition(all.slice(0, half), all.slice(half));
    world.at(world.nowMs + forMs, 'the cut ends', () => cut[Symbol.dispose]());
    for (const name of all) model.markUnavailable(name, forMs);
    this.#count('partition');
  }

  /** Ends a process with the given fault, and restarts it after `forMs`. */
  end(name: string, fault: StoreFault, forMs: number): void {
    const { processes, model } = this.#options;
    const { world, names } = processes;
    if (!world.node(name).isRunning) return;
    const node = processes.end(name, fault);
    if (model.isLoss(fault)) model.lost(name);
    world.at(world.nowMs + forMs, 'starts again', () => {
      if (!node.isRunning && names.has(name)) processes.start(name);
    });
  }

  #count(fault: string): void {
    this.injected.set(fault, (this.injected.get(fault) ?? 0) + 1);
  }

  #applyFault(name: string, fault: StoreFault, forMs: number): void {
    const { random, processes, writeHistory } = this.#options;
    const { world, disks } = processes;
    const node = world.node(name);
    switch (fault) {
      case 'partition':
        return this.#cut(name, forMs);
      case 'pause':
        return node.pause(forMs);
      case 'suspend':
        return node.suspend(forMs);
      case 'clock':
        return node.clock.jump(random.between(-100_000, 100_000));
      case 'join':
        return processes.start(processes.add());
      case 'leave':
      case 'drain':
        return this.#remove(name, fault);
      case 'disk-full':
        disks.fill(node);
        return void world.at(world.nowMs + forMs, 'there is room again', () => disks.restoreCapacity(node));
      case 'old-disk':
        // Also isolate the process, so that it writes for a while with only its rolled-back state. The others must not
        // mistake those writes for ones that they have already seen.
        processes.cutOff(name, forMs + random.below(5000));
        return this.end(name, fault, forMs);
      case 'blackout':
        writeHistory.onAcknowledged = () => this.#blackOut(undefined);
        return;
      case 'ruin':
        writeHistory.onAcknowledged = ({ copies, process }) => {
          if (copies > 1) this.#blackOut(process);
        };
        return;
      default:
        return this.end(name, fault, forMs);
    }
  }

  #cut(name: string, forMs: number): void {
    const { random, processes } = this.#options;
    const others = processes.others(name);
    if (others.length > 1 && random.chance(PAIR_PARTITION_CHANCE))
      processes.cutBetween(name, random.pick(others), forMs);
    else processes.cutOff(name, forMs);
  }

  #remove(name: string, how: 'leave' | 'drain'): void {
    const { processes, model, writeHistory } = this.#options;
    const [gone, sinceMs] = [processes.remove(name, how), processes.world.nowMs];
    if (!model.isLoss(how)) return;
    if (!writeHistory.isAppliedByOwners) return model.lost(name);
    // The process keeps acknowledging writes while it looks for a peer to take over its data, so those can be lost too.
    writeHistory.losing(name);
    void gone.then(() => writeHistory.lostSince(sinceMs));
  }

  /** Cuts power to all machines at once. The `ruined` one, if any, also loses its disk. */
  #blackOut(ruined: string | undefined): void {
    const { processes, writeHistory, random } = this.#options;
    const { world } = processes;
    writeHistory.onAcknowledged = undefined;
    world.at(world.nowMs, 'the lights go out', () => {
      for (const name of processes.names)
        this.end(name, name === ruined ? 'new-disk' : 'crash', random.between(100, 5000));
    });
  }
}
