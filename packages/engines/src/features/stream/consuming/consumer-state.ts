import type { Instant } from '@quorate/patterns/base';
import { randomId } from '../../../runtime/random-id.ts';
import type { Batch, ConsumerConfig } from './batch.ts';

/** What the loop of a consumer and its planner share. */
export class ConsumerState<Tx> {
  readonly id: string;
  /** The batch of each partition, from its claim until its outcome is stored. */
  readonly batches: Map<number, Batch<Tx>> = new Map();
  readonly draining: AbortController = new AbortController();
  /** When to start the next round. */
  roundAt: number = Number.NEGATIVE_INFINITY;
  /**
   * The time until which the consumer delays claiming a partition, so that more events arrive for its batch. A round is
   * already scheduled for this time, and wake-ups do not start an earlier one.
   */
  gathersUntil: number = Number.NEGATIVE_INFINITY;
  readonly #config: ConsumerConfig<Tx>;

  constructor(config: ConsumerConfig<Tx>) {
    this.#config = config;
    this.id = randomId(config.log.context.env);
  }

  get now(): Instant {
    return this.#config.log.context.env.clock.monotonic();
  }

  get isWorking(): boolean {
    return !this.draining.signal.aborted;
  }

  get running(): number {
    return [...this.batches.values()].filter(({ outcome }) => outcome === undefined).length;
  }

  /** The number of batches that the consumer can start. */
  get room(): number {
    return this.isWorking ? this.#config.settings.concurrentMax - this.running : 0;
  }

  /** Whether something that is due in `inMs` milliseconds is due now. If not, schedules a round for when it is. */
  isDue(inMs: number): boolean {
    if (inMs > 0) this.roundAt = Math.min(this.roundAt, this.now + inMs);
    return inMs <= 0;
  }

  warn(text: string): void {
    const { log, group } = this.#config;
    log.context.warnings.once('QUORATE_STREAM', `the consumer ${group} of stream ${log.name} ${text}`);
  }
}
