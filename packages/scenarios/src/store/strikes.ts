/** What befalls processes that share data, drawn by lot, and how they come back. */
import type { SeededStream } from '@quorate/sim/random';
import { OF_DISKS, STORE_FAULTS, type StoreFault } from './faults.ts';
import type { Keeping } from './keeping.ts';
import type { Ledger } from './ledger.ts';
import type { Processes } from './processes.ts';

export interface StrikesOptions {
  readonly processes: Processes;
  readonly keeping: Keeping;
  readonly ledger: Ledger;
  readonly random: SeededStream;
  readonly faults: readonly StoreFault[];
}

/** Beyond those that a run begins with. */
const JOINED_MAX = 2;
const STAY_MIN = 2;
/** That a cut is between two processes only. */
const OF_TWO_CHANCE = 0.3;
const AWAY_MS = { least: 100, most: 30_000 } as const;

export class Strikes {
  readonly struck: Map<string, number> = new Map();
  readonly #options: StrikesOptions;
  readonly #faults: readonly StoreFault[];
  readonly #most: number;

  constructor(options: StrikesOptions) {
    const { faults, processes } = options;
    this.#options = options;
    // A slow disk is slow for the whole run.
    this.#faults = STORE_FAULTS.filter(
      (fault) => fault !== 'slow-disk' && faults.includes(fault) && (processes.onDisk || !OF_DISKS.includes(fault)),
    );
    this.#most = processes.names.size + JOINED_MAX;
  }

  strike(): void {
    const { random, processes, keeping } = this.#options;
    const ofCore = processes.core?.strike(this.#options.faults, [...processes.names]);
    if (ofCore !== undefined) this.#count(ofCore);
    const name = random.pick([...processes.names]);
    const forMs = random.between(AWAY_MS.least, AWAY_MS.most);
    const fault = random.pick([...this.#faults, undefined]);
    if (fault === undefined || !processes.running.has(name)) return;
    if (fault === 'join' && processes.names.size >= this.#most) return;
    if ((fault === 'leave' || fault === 'drain') && processes.names.size <= STAY_MIN) return;
    if (!keeping.mayHappen(fault, name)) return;
    this.#count(fault);
    if (fault !== 'clock' && fault !== 'join') keeping.away(name, forMs);
    this.#befall(name, fault, forMs);
  }

  /** Before any process runs, where there is a core: two halves that reach it, and not each other. Each makes a first plan. */
  divide(): void {
    const { processes, keeping, random } = this.#options;
    const { world, names } = processes;
    if (!this.#faults.includes('partition') || random.chance(0.5)) return;
    const [all, half, forMs] = [[...names], names.size >> 1, random.between(2000, 8000)];
    const cut = world.net.partition(all.slice(0, half), all.slice(half));
    world.at(world.nowMs + forMs, 'the cut ends', () => cut[Symbol.dispose]());
    for (const name of all) keeping.away(name, forMs);
    this.#count('partition');
  }

  /** It starts again after a while. */
  end(name: string, fault: StoreFault, forMs: number): void {
    const { processes, keeping } = this.#options;
    const { world, names } = processes;
    if (!world.node(name).isRunning) return;
    const node = processes.end(name, fault);
    if (keeping.isLoss(fault)) keeping.lost(name);
    world.at(world.nowMs + forMs, 'starts again', () => {
      if (!node.isRunning && names.has(name)) processes.start(name);
    });
  }

  #count(fault: string): void {
    this.struck.set(fault, (this.struck.get(fault) ?? 0) + 1);
  }

  #befall(name: string, fault: StoreFault, forMs: number): void {
    const { random, processes, ledger } = this.#options;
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
        return this.#dismiss(name, fault);
      case 'disk-full':
        disks.fill(node);
        return void world.at(world.nowMs + forMs, 'there is room again', () => disks.makeRoom(node));
      case 'old-disk':
        // Alone with what it remembers, it must not write what others take for known.
        processes.cutOff(name, forMs + random.below(5000));
        return this.end(name, fault, forMs);
      case 'blackout':
        ledger.lieInWait = () => this.#blackOut(undefined);
        return;
      case 'ruin':
        ledger.lieInWait = ({ copies, process }) => {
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

  #dismiss(name: string, how: 'leave' | 'drain'): void {
    const { processes, keeping, ledger } = this.#options;
    const [gone, sinceMs] = [processes.dismiss(name, how), processes.world.nowMs];
    if (!keeping.isLoss(how)) return;
    if (!ledger.isMadeElsewhere) return keeping.lost(name);
    // While it looks for somebody to take its part it goes on acknowledging.
    ledger.losing(name);
    void gone.then(() => ledger.lostSince(sinceMs));
  }

  /** All lose power at once, and one may lose its disk too. */
  #blackOut(ruined: string | undefined): void {
    const { processes, ledger, random } = this.#options;
    const { world } = processes;
    ledger.lieInWait = undefined;
    world.at(world.nowMs, 'the lights go out', () => {
      for (const name of processes.names)
        this.end(name, name === ruined ? 'new-disk' : 'crash', random.between(100, 5000));
    });
  }
}
