/** Messages of a channel: each arrives at most once, those of one publisher in their order, and all of them when nothing is wrong. */
import type { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { whileAway } from './participant.ts';

interface Message {
  /** One run of a process. */
  readonly from: string;
  readonly number: number;
  readonly filling: string;
}

/** Among many processes, one of this size goes along the tree. */
const LARGE = 'x'.repeat(1100);

/** What one run of a process publishes and hears. */
export class Chatter {
  readonly #who: string;
  readonly #node: DataNode;
  readonly #random: SeededStream;
  readonly #violations: Violations;
  readonly #lastHeard: Map<string, number> = new Map();
  #published = 0;

  /** `who`: another for each run. */
  constructor(who: string, node: DataNode, random: SeededStream, violations: Violations) {
    this.#who = who;
    this.#node = node;
    this.#random = random;
    this.#violations = violations;
    this.#listen().catch(whileAway);
  }

  /** A few at once, so that they may overtake each other. */
  speak(): void {
    for (let left = 1 + this.#random.below(3); left > 0; left--) {
      this.#published += 1;
      const message = { from: this.#who, number: this.#published, filling: this.#random.chance(0.5) ? LARGE : '' };
      this.#node.channel<Message>('news').publish(message).catch(whileAway);
    }
  }

  expectLastOf(other: Chatter): void {
    const heard = this.#lastHeard.get(other.#who) ?? 0;
    if (heard === other.#published) return;
    const what = `${this.#who} has message ${heard} of ${other.#who} and not ${other.#published}, without any fault`;
    this.#violations.report('channel', what);
  }

  async #listen(): Promise<void> {
    for await (const { from, number } of this.#node.channel<Message>('news')) {
      const before = this.#lastHeard.get(from) ?? 0;
      if (number <= before)
        this.#violations.report('channel', `${this.#who} gets message ${number} of ${from} after ${before}`);
      this.#lastHeard.set(from, number);
    }
  }
}
