/**
 * Chooses probe targets: every member once per pass, reshuffled for each pass.
 *
 * SWIM (DSN 2002), section 4.3. Round robin bounds the time to first detection at 2N - 1 periods, whereas random
 * selection bounds only its mean. A new member is inserted at a random position.
 *
 * Randomness is injected. `next` is O(1) amortised, and `add` and `remove` are O(n).
 */
import { type RandomNumber, randomBelow, randomSample } from '../base/index.ts';

export class ProbeOrder {
  readonly #random: RandomNumber;
  #members: string[] = [];
  #at = 0;

  constructor(random: RandomNumber) {
    this.#random = random;
  }

  get size(): number {
    return this.#members.length;
  }

  add(member: string): void {
    if (this.#members.includes(member)) return;
    const place = randomBelow(this.#random, this.#members.length + 1);
    this.#members.splice(place, 0, member);
    if (place < this.#at) this.#at += 1;
  }

  remove(member: string): void {
    const place = this.#members.indexOf(member);
    if (place < 0) return;
    this.#members.splice(place, 1);
    if (place < this.#at) this.#at -= 1;
  }

  next(): string | undefined {
    if (this.#at >= this.#members.length) {
      this.#members = randomSample(this.#random, this.#members, this.#members.length);
      this.#at = 0;
    }
    const member = this.#members[this.#at];
    this.#at += 1;
    return member;
  }

  /** Returns up to `count` random members other than `except`. O(n). */
  others(count: number, except: string): string[] {
    const chosen = randomSample(this.#random, this.#members, count + 1).filter((member) => member !== except);
    return chosen.slice(0, count);
  }
}
