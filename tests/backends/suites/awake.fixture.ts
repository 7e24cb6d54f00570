import { setTimeout } from 'node:timers/promises';

const SAMPLE_INTERVAL_MS = 20;
const ATTEMPTS_MAX = 5;

/**
 * Runs a test that depends on leases of `ttlMs`, and retries it if it fails after this process was paused.
 *
 * A process that is paused for a tenth of the TTL or more may rightly lose its lease, so that failure says nothing
 * about the engine. The retry starts once the earlier leases have expired. Any other failure is final.
 */
export async function retryIfPaused(ttlMs: number, run: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    let longestMs = 0;
    let seenAt = performance.now();
    const sampler = setInterval(() => {
      const now = performance.now();
      longestMs = Math.max(longestMs, now - seenAt - SAMPLE_INTERVAL_MS);
      seenAt = now;
    }, SAMPLE_INTERVAL_MS);
    try {
      return await run();
    } catch (error) {
      longestMs = Math.max(longestMs, performance.now() - seenAt);
      if (attempt === ATTEMPTS_MAX || longestMs < ttlMs / 10) throw error;
      console.warn(
        `retrying: this process was paused for ${longestMs.toFixed()} ms with a lease TTL of ${ttlMs} ms (${error})`,
      );
    } finally {
      clearInterval(sampler);
    }
    await setTimeout(1.5 * ttlMs);
  }
}
