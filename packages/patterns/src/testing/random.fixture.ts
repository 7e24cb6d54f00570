/**
 * A seeded random generator for reproducible tests. Steele, Lea, Flood, "Fast splittable pseudorandom number
 * generators" (SplitMix).
 */
import type { RandomNumber } from '../base/index.ts';

export class SeededRandom {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  uint32(): number {
    this.#state = (this.#state + 0x9e3779b9) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return (mixed ^ (mixed >>> 15)) >>> 0;
  }

  below(bound: number): number {
    return this.uint32() % bound;
  }

  chance(probability: number): boolean {
    return this.uint32() < probability * 2 ** 32;
  }

  pick<T>(from: readonly T[]): T {
    return from[this.below(from.length)]!;
  }

  fill(target: Uint8Array): void {
    for (let i = 0; i < target.length; i++) target[i] = this.uint32() >>> 24;
  }
}

/** Returns a seeded source of numbers in [0, 1). */
export function seeded(seed: number): RandomNumber {
  const random = new SeededRandom(seed);
  return () => random.uint32() / 2 ** 32;
}
