/** Injects random faults into store processes and schedules their recovery. */
import type { SeededStream } from '@quorate/sim/random';
import { DISK_FAULTS, STORE_FAULTS, type StoreFault } from './faults.ts';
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
const JOINED_MAX = 2;
const STAY_MIN = 2;
/** Probability that a network partition separates only two processes. */
const OF_TWO_CHANCE = 0.3;
const AWAY_MS = { least: 100, most: 30_000 } as const;

export class FaultInjector {
  readonly injected: Map<string, number> = new Map();
  readonly #options: FaultInjectorOptions;
  readonly #faults: readonly StoreFault[];
  readonly #most: number;

  constructor(options: FaultInjectorOptions) {
    const { faults, processes } = options;
    this.#options = options;
    // `slow-disk` applies to the whole run, so it is not injected here.
    this.#faults = STORE_FAULTS.filter(
      (fault) => fault !== 'slow-disk' && faults.includes(fault) && (processes.onDisk || !DISK_FAULTS.includes(fault)),
    );
    this.#most = processes.names.size + JOINED_MAX;
  }

  inject(): void {
    const { random, processes, model } = this.#options;
    const ofCore = processes.core?.inject(this.#options.faults, [...processes.names]);
    if (ofCore !== undefined) this.#count(ofCore);
    const name = random.pick([...processes.names]);
    const forMs = random.between(AWAY_MS.least, AWAY_MS.most);
    const fault = random.pick([...this.#faults, undefined]);
    if (fault === undefined || !processes.running.has(name)) return;
    if (fault === 'join' && processes.names.size >= this.#most) return;
    if ((fault === 'leave' || fault === 'drain') && processes.names.size <= STAY_MIN) return;
    if (!model.mayHappen(fault, name)) return;
    this.#count(fault);
    if (fault !== 'clock' && fault !== 'join') model.away(name, forMs);
    this.#applyFault(name, fault, forMs);
  }

  /**
   * May split the processes into two halves before they start. Both reach the core and propose an initial placement.
   */
  divide(): void {
    const { processes, model, random } = this.#options;
    const { world, names } = processes;
    if (!this.#faults.includes('partition') || random.chance(0.5)) return;
    const [all, half, forMs] = [[...names], names.size >> 1, random.between(2000, 8000)];
    const cut = world.net.partition(all.slice(0, half), all.slice(half));
    world.at(world.nowMs + forMs, 'the cut ends', () => cut[Symbol.dispose]());
    for (const name of all) model.away(name, forMs);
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
        return void world.at(world.nowMs + forMs, 'there is room again', () => disks.makeRoom(node));
      case 'old-disk':
        // Isolate it too. With only its rolled-back state, it must not make writes that others mistake for known ones.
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
    if (others.length > 1 && random.chance(OF_TWO_CHANCE)) processes.cutBetween(name, random.pick(others), forMs);
    else processes.cutOff(name, forMs);
  }

  #remove(name: string, how: 'leave' | 'drain'): void {
    const { processes, model, writeHistory } = this.#options;
    const [gone, sinceMs] = [processes.remove(name, how), processes.world.nowMs];
    if (!model.isLoss(how)) return;
    if (!writeHistory.isAppliedByOwners) return model.lost(name);
    // It keeps acknowledging writes while it looks for a process to hand over to.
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
