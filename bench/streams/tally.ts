import { setTimeout as delay } from 'node:timers/promises';

/** The numbered events that one group has received. */
export class Tally {
  count = 0;
  /** For each remainder modulo 16, which in a filled log is one of Quorate's partitions. */
  readonly #highest = new Array<number>(16).fill(0);
  readonly #seen: Uint8Array;

  constructor(numberMax: number) {
    this.#seen = new Uint8Array(numberMax + 1);
  }

  readonly add = ({ n }: { readonly n: number }): void => {
    this.count += 1 - this.#seen[n]!;
    this.#seen[n] = 1;
    this.#highest[n % 16] = Math.max(this.#highest[n % 16]!, n);
  };

  /** The events after the number `after` that it has passed over. */
  gapsAfter(after: number): number {
    return this.#highest.reduce((sum, highest) => sum + Math.max(0, Math.ceil((highest - after) / 16)), 0) - this.count;
  }

  /** Waits until it has `total` events, or has received none for two seconds. Returns how many are missing. */
  async missingOf(total: number): Promise<number> {
    for (let [last, at] = [this.count, performance.now()]; this.count < total && performance.now() - at < 2000;) {
      await delay(1);
      if (this.count > last) [last, at] = [this.count, performance.now()];
    }
    return total - this.count;
  }
}
