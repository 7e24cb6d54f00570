/** Checks pub/sub: messages arrive at most once, in order per publisher, and without loss if there are no faults. */
import type { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { ignoreUnavailable } from './participant.ts';

interface Message {
  /** Identifies one run of the publishing process. */
  readonly from: string;
  readonly number: number;
  readonly padding: string;
}

/** In a large cluster, a message of this size is forwarded along the broadcast tree. */
const LARGE = 'x'.repeat(1100);

/** Publishes and checks messages for one run of a process. */
export class PubSubCheck {
  readonly #processId: string;
  readonly #node: DataNode;
  readonly #random: SeededStream;
  readonly #violations: Violations;
  readonly #lastReceived: Map<string, number> = new Map();
  #published = 0;

  /** `processId` must be unique for each run of a process. */
  constructor(processId: string, node: DataNode, random: SeededStream, violations: Violations) {
    this.#processId = processId;
    this.#node = node;
    this.#random = random;
    this.#violations = violations;
    this.#listen().catch(ignoreUnavailable);
  }

  /** Publishes a few messages concurrently, so that reordering is possible. */
  publishSome(): void {
    for (let left = 1 + this.#random.below(3); left > 0; left--) {
      this.#published += 1;
      const message = {
        from: this.#processId,
        number: this.#published,
        padding: this.#random.chance(0.5) ? LARGE : '',
      };
      this.#node.channel<Message>('news').publish(message).catch(ignoreUnavailable);
    }
  }

  expectLastOf(other: PubSubCheck): void {
    const received = this.#lastReceived.get(other.#processId) ?? 0;
    if (received === other.#published) return;
    const what = `${this.#processId} last received message ${received} from ${other.#processId} instead of ${other.#published}, although there were no faults`;
    this.#violations.report('channel', what);
  }

  async #listen(): Promise<void> {
    for await (const { from, number } of this.#node.channel<Message>('news')) {
      const before = this.#lastReceived.get(from) ?? 0;
      if (number <= before)
        this.#violations.report(
          'channel',
          `${this.#processId} received message ${number} from ${from} after message ${before}`,
        );
      this.#lastReceived.set(from, number);
    }
  }
}
