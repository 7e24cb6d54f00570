import { type RandomNumber, randomBelow } from '../../base/index.ts';
import type { LogCluster, Machine } from './log-cluster.fixture.ts';

interface LogChaosOptions {
  readonly destroyedMax: number;
  readonly slow?: number;
  /** Whether readers release records, so that they are dropped. */
  readonly releases?: boolean;
}

/**
 * Injects faults into a cluster. Each run draws its own fault rates, so a fault that is rare in one is common in
 * another.
 */
export class LogChaos {
  readonly #cluster: LogCluster;
  readonly #random: RandomNumber;
  readonly #destroyedMax: number;
  readonly #releases: number;
  /** Probabilities per 1,000 turns. For `far` and `slow`, one turn in this many. */
  readonly #odds: { readonly [what in 'crash' | 'cut' | 'failOver' | 'far' | 'slow']: number };

  constructor(cluster: LogCluster, random: RandomNumber, options: LogChaosOptions) {
    this.#cluster = cluster;
    this.#random = random;
    this.#destroyedMax = options.destroyedMax;
    this.#releases = options.releases === true ? 30 : 0;
    const oneOf = (...odds: readonly number[]): number => odds[randomBelow(random, odds.length)]!;
    this.#odds = {
      crash: oneOf(2, 15, 40),
      cut: oneOf(0, 10, 30),
      failOver: oneOf(4, 10, 40),
      far: oneOf(2, 4, 16),
      slow: options.slow ?? oneOf(1, 2),
    };
  }

  turn(): void {
    const cluster = this.#cluster;
    const { far, slow } = this.#odds;
    cluster.now += randomBelow(this.#random, 8);
    cluster.tick();
    if (randomBelow(this.#random, slow) === 0) cluster.flush(this.#any());
    if (randomBelow(this.#random, far) === 0) cluster.deliverFar();
    for (let i = 0; i < 3; i++) cluster.deliverAny();
    this.#befall();
  }

  #befall(): void {
    const cluster = this.#cluster;
    const { crash, cut, failOver, slow } = this.#odds;
    const machine = this.#any();
    let fate = randomBelow(this.#random, 1000);
    const isNow = (odds: number): boolean => {
      fate -= odds;
      return fate < 0 && fate >= -odds;
    };
    if (isNow(crash)) cluster.crash(machine);
    if (isNow(40)) cluster.start(machine);
    if (isNow(cut)) cluster.cut(machine.name, this.#any().name);
    if (isNow(15)) cluster.mend();
    if (isNow(failOver)) cluster.failOver();
    if (isNow(15)) cluster.refresh(machine);
    if (isNow(2) && cluster.machines.filter(({ burnt }) => burnt).length < this.#destroyedMax)
      cluster.destroyDisk(machine);
    if (isNow(this.#releases)) {
      const { highWaterMark } = machine.up ? machine.replica.status : { highWaterMark: 0 };
      cluster.feed(machine, { kind: 'release', index: Math.max(0, highWaterMark - randomBelow(this.#random, 6)) });
    }
    if (isNow(400 / slow)) cluster.flush(machine);
    if (fate >= 0) this.#append();
  }

  #append(): void {
    // Clients may still write to a deposed leader.
    const leaders = this.#cluster.machines.filter(({ up, replica }) => up && replica.status.role === 'leader');
    const leader = leaders[randomBelow(this.#random, Math.max(1, leaders.length))];
    if (leader !== undefined) this.#cluster.append(leader, 1 + randomBelow(this.#random, 2));
  }

  #any(): Machine {
    const { machines } = this.#cluster;
    return machines[randomBelow(this.#random, machines.length)]!;
  }
}
