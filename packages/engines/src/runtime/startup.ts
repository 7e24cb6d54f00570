/**
 * Lets features wait for their backend when they start. In a process that embeds a cluster member, a start that failed
 * during an election would end the process, and so take another voter from the cluster.
 */
import { retry } from './async/retry.ts';
import type { Context } from './context.ts';
import { isOutage } from './errors/classify.ts';
import { WarningThrottle } from './warnings.ts';

const RETRY_MS = 250;
const WARNING_INTERVAL_MS = 10_000;

export interface StartLimits {
  readonly signal?: AbortSignal | undefined;
  /** After this long, a failed attempt is not repeated. */
  readonly timeoutMs?: number | undefined;
}

export class Startup {
  /** Set for the coordinator of an embedded node. */
  waitsForBackend = false;
  readonly #context: Context<unknown>;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** @param what Names the call in warnings. */
  run<T>(what: string, start: () => Promise<T>, limits?: StartLimits): Promise<T> {
    if (!this.waitsForBackend) return start();
    const { signal, timeoutMs } = limits ?? {};
    const { env, warnings, shutdown } = this.#context;
    const deadline = env.clock.monotonic() + (timeoutMs ?? Number.POSITIVE_INFINITY);
    const throttle = new WarningThrottle(env.clock, WARNING_INTERVAL_MS);
    const retryIf = (error: unknown): boolean => {
      // Unlike an outage, a full backend needs an operator.
      if (!isOutage(error) || error.reason === 'no-space' || env.clock.monotonic() >= deadline) return false;
      if (throttle.isDue(what))
        warnings.emit('QUORATE_UNAVAILABLE', `${what} is waiting for the cluster: ${error.message}`);
      return true;
    };
    return retry(env, () => start(), { delayMs: RETRY_MS, retryIf, signals: [signal, shutdown.closing] });
  }
}
