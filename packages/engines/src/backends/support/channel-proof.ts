import type { EngineEnv } from '../../runtime/async/time.ts';
import type { ReleaseSubscription } from './leases/release-subscription.ts';

/** A process sends a message to its own channel at about this interval. */
export const ECHO_MS = 30_000;
/** No queue has this name, because names are at most 600 bytes long. */
export const ECHO: string = 'echo '.repeat(121);
const VALID_MS = 1.5 * ECHO_MS;

/** Tells whether notifications really arrive. A pooler, a firewall or a missing permission can drop them silently. */
export class ChannelProof {
  readonly #clock: EngineEnv['clock'];
  #received = 0;
  #heardAt = Number.NEGATIVE_INFINITY;

  constructor(clock: EngineEnv['clock']) {
    this.#clock = clock;
  }

  /** The time since a call of this method last found that a message had arrived. */
  silentMs(subscription: ReleaseSubscription): number {
    const now = this.#clock.monotonic();
    if (subscription.received !== this.#received) [this.#received, this.#heardAt] = [subscription.received, now];
    return now - this.#heardAt;
  }

  holdsFor(subscription: ReleaseSubscription | undefined): boolean {
    return subscription?.isLive === true && this.silentMs(subscription) < VALID_MS;
  }
}
