import { type RandomNumber, randomBelow, randomSample } from '../base/index.ts';
import type { World, WorldOptions } from './world.fixture.ts';

/** Injects network and process faults, then stops, so that a test can check that the protocol recovers. */
export class Faults {
  readonly #random: RandomNumber;
  #cut: ReadonlySet<string> = new Set();
  #lossRate = 0;
  #delayRate = 0;

  constructor(random: RandomNumber) {
    this.#random = random;
  }

  get network(): WorldOptions {
    const random = this.#random;
    return {
      random,
      lost: (from, to) => this.#cut.has(from) !== this.#cut.has(to) || random() < this.#lossRate,
      repeated: () => random() < this.#lossRate,
      latencyMs: () => (random() < this.#delayRate ? random() * 20_000 : undefined),
    };
  }

  /**
   * Injects partitions, loss, delays, pauses and restarts until `until`. `restart` must add a new instance of the
   * member.
   */
  play(world: World<never> | World<unknown>, names: readonly string[], until: number, restart: (name: string) => void) {
    const random = this.#random;
    while (world.now < until) {
      const name = names[randomBelow(random, names.length)]!;
      const fate = randomBelow(random, 6);
      if (fate === 0) this.#cut = new Set(randomSample(random, names, 1 + randomBelow(random, names.length - 1)));
      else if (fate === 1) this.#cut = new Set();
      else if (fate === 2) this.#lossRate = random() * 0.5;
      else if (fate === 3) this.#delayRate = random() * 0.3;
      else if (fate === 4) world.stall(name, world.now + random() * 60_000);
      else {
        world.crash(name);
        world.run(world.now + random() * 20_000);
        restart(name);
      }
      world.run(world.now + random() * 30_000);
    }
    this.#cut = new Set();
    this.#lossRate = 0;
    this.#delayRate = 0;
  }
}
