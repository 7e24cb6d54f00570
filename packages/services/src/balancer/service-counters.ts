import type { AttemptOutcome } from './outcome.ts';

/** The upper bounds of the latency histogram. */
export const LATENCY_BUCKETS_MS: readonly number[] = [1, 3, 10, 30, 100, 300, 1000, 3000, 10_000, Infinity];

/** What this process has sent to one service. */
export class ServiceCounters {
  readonly attempts: Record<AttemptOutcome, number> = {
    success: 0,
    'server-error': 0,
    unavailable: 0,
    'no-response': 0,
    'not-connected': 0,
    'connection-closed': 0,
    cancelled: 0,
  };
  readonly refusals: Record<'no-instances' | 'circuit-open', number> = { 'no-instances': 0, 'circuit-open': 0 };
  /** Attempts per bucket of `LATENCY_BUCKETS_MS`, not cumulative. */
  readonly latencies: number[] = LATENCY_BUCKETS_MS.map(() => 0);
  latencySumMs = 0;
  retries = 0;
  ejections = 0;

  record(outcome: AttemptOutcome, latencyMs: number): void {
    this.attempts[outcome]++;
    this.latencySumMs += latencyMs;
    let bucket = 0;
    while (latencyMs > LATENCY_BUCKETS_MS[bucket]!) bucket++;
    this.latencies[bucket]!++;
  }
}
