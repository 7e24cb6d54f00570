/**
 * Throttles background transfers in favour of reads and writes. While this node serves any, the rate to each peer is
 * halved after a slow response and grows otherwise. An idle node does not throttle, because slow responses then only
 * reflect the transfer itself.
 */
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { HandoffThrottle } from '@quorate/patterns/replication';
import type { PartitionResponse } from '../rpc/partition-rpc.ts';

const MIB = 1 << 20;
const RATES = {
  minBytesPerSecond: MIB,
  startBytesPerSecond: 4 * MIB,
  maxBytesPerSecond: 32 * MIB,
  slowMs: 100,
} as const;
/** The node counts as busy for this long after a read or write. */
const BUSY_MS = 1000;
/** Shorter waits are not worth a timer. The next wait makes up for them. */
const WAIT_MIN_MS = 5;

export class TransferThrottle {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** By peer. Cleared when the node is idle. */
  readonly #rates: Map<string, HandoffThrottle> = new Map();
  #busyUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #isHurried = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Records that a read or write was served. */
  served(): void {
    this.#busyUntil = Instant.add(this.#env.clock.monotonic(), BUSY_MS);
  }

  /** Stops throttling, because the process is stopping and data that it has not handed over may be lost. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Sends a request when the rate allows. The response's bytes count too. */
  async ask(member: string, sizeBytes: number, ask: () => Promise<PartitionResponse>): Promise<PartitionResponse> {
    const { clock } = this.#env;
    const now = clock.monotonic();
    if (this.#isHurried || now >= this.#busyUntil) {
      this.#rates.clear();
      return ask();
    }
    const rate = this.#rates.getOrInsertComputed(member, () => new HandoffThrottle(RATES));
    const waitMs = rate.nextAt - now;
    rate.sent(sizeBytes, now);
    if (waitMs >= WAIT_MIN_MS) await sleep(this.#env, waitMs);
    const askedAt = clock.monotonic();
    const answer = await ask();
    const answeredAt = clock.monotonic();
    if (answer.kind === 'failed') rate.failed(answeredAt);
    else rate.took(answeredAt - askedAt, answeredAt);
    if (answer.kind === 'done') rate.sent(answer.body.length, answeredAt);
    return answer;
  }
}
