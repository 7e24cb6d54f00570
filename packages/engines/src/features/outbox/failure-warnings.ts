import type { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../runtime/async/time.ts';

/** With the usual pauses, after a quarter of a minute. */
const ATTEMPTS_UNTOLD = 4;
const PARKED_AGAIN_MS = 3_600_000;

const warn = (message: string): void => globalThis.process?.emitWarning?.(message, { code: 'QUORATE_OUTBOX' });

/** What a relay says of deliveries that fail: nobody awaits them. For one term. */
export class FailureWarnings {
  readonly #env: EngineEnv;
  readonly #outbox: string;
  /** Since the last delivery that was taken. */
  #failures = 0;
  #hasToldFailures = false;
  #hasToldLine = false;
  #toldParkedAt: Instant | undefined;

  constructor(env: EngineEnv, outbox: string) {
    this.#env = env;
    this.#outbox = outbox;
  }

  delivered(): void {
    this.#failures = 0;
    this.#hasToldFailures = false;
  }

  /** A wrong address would else be told only an hour later, by the first message that is parked. */
  failed(attempt: number, why: string): void {
    this.#failures += 1;
    if (this.#hasToldFailures || Math.min(attempt, this.#failures) <= ATTEMPTS_UNTOLD) return;
    this.#hasToldFailures = true;
    warn(`the last ${this.#failures} deliveries of outbox ${this.#outbox} have all failed: ${why}`);
  }

  parked(why: string): void {
    const now = this.#env.clock.monotonic();
    if (this.#toldParkedAt !== undefined && now - this.#toldParkedAt < PARKED_AGAIN_MS) return;
    this.#toldParkedAt = now;
    warn(`outbox ${this.#outbox} dead-lettered a message (deadLetters() lists it and any later ones): ${why}`);
  }

  suspects(deaths: number): void {
    warn(
      `the last ${deaths} relays of outbox ${this.#outbox} crashed or lost their lease soon after starting: to find a poison message, the oldest are delivered one at a time, for up to a minute`,
    );
  }

  /** Others got through while the time of a delivery ran out: it may only have stood in line. */
  overtaken(sendMs: number, underWay: number): void {
    if (this.#hasToldLine) return;
    this.#hasToldLine = true;
    warn(
      `a delivery of outbox ${this.#outbox} timed out after ${sendMs} ms and will be retried. Time spent waiting for a rate limit or a pool counts: lower sendingMax (${underWay} are in flight), or raise sendMs`,
    );
  }
}
