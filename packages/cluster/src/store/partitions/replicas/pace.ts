/**
 * Transfers yield to users. While this process serves reads and writes, what it exchanges with each other one goes at a rate that is halved when an answer takes long, and grows while
 * none does. While it serves nobody nothing waits: slow answers then only say that the transfer itself is using the machines.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { HandoffThrottle } from '@quorate/patterns/replication';
import { pause } from '../../replication/within.ts';
import type { PartitionResponse } from '../rpc/partition-rpc.ts';

const MIB = 1 << 20;
const RATES = {
  minBytesPerSecond: MIB,
  startBytesPerSecond: 4 * MIB,
  maxBytesPerSecond: 32 * MIB,
  slowMs: 100,
} as const;
/** So long after the last read or write there are users. */
const BUSY_MS = 1000;
/** Less is not worth a timer, and is made up for by the next. */
const WAIT_MIN_MS = 5;

export class Pace {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** By the other process; forgotten when there are no users. */
  readonly #rates: Map<string, HandoffThrottle> = new Map();
  #busyUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #isHurried = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** A user's read or write is served here. */
  served(): void {
    this.#busyUntil = Instant.add(this.#env.clock.monotonic(), BUSY_MS);
  }

  /** From now on nothing waits: this process stops, and what it has not given away by then may be lost. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Asks when it is the turn of so many bytes. Those of the answer count, too. */
  async ask(member: string, sizeBytes: number, ask: () => Promise<PartitionResponse>): Promise<PartitionResponse> {
    const { clock } = this.#env;
    const now = clock.monotonic();
    if (this.#isHurried || now >= this.#busyUntil) {
      this.#rates.clear();
      return ask();
    }
    const rate = this.#rates.get(member) ?? new HandoffThrottle(RATES);
    this.#rates.set(member, rate);
    const waitMs = rate.nextAt - now;
    rate.sent(sizeBytes, now);
    if (waitMs >= WAIT_MIN_MS) await pause(this.#env, waitMs);
    const askedAt = clock.monotonic();
    const answer = await ask();
    const answeredAt = clock.monotonic();
    if (answer.kind === 'failed') rate.failed(answeredAt);
    else rate.took(answeredAt - askedAt, answeredAt);
    if (answer.kind === 'done') rate.sent(answer.body.length, answeredAt);
    return answer;
  }
}
