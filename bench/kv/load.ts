/** Generates load, and the keys that it goes to. */

export interface LoadResult {
  readonly perSecond: number;
  /** Operations that failed, as they do when load makes a cluster change its leader. They are not in the rate. */
  readonly errors: readonly unknown[];
  readonly medianMs: number;
  readonly p99Ms: number;
  /** The longest that any caller waited, including those that were still waiting at the end. */
  readonly longestMs: number;
}

/** Runs `operation` in concurrent loops, after a warm-up. Latencies include retries. */
export async function runLoad(
  inFlight: number,
  forMs: number,
  operation: (isOver: () => boolean) => Promise<unknown>,
): Promise<LoadResult> {
  const from = performance.now() + forMs / 3;
  const until = from + forMs;
  const isOver = (): boolean => performance.now() >= until;
  const latencies: number[] = [];
  const errors: unknown[] = [];
  let completed = 0;
  const loop = async (): Promise<void> => {
    for (let began = performance.now(); began < until;) {
      const hasFailed = await operation(isOver).then(
        () => false,
        (error: unknown) => errors.push(error) > 0,
      );
      const ended = performance.now();
      if (ended >= from) latencies.push(ended - began);
      if (!hasFailed && ended >= from && ended < until) completed++;
      began = ended;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
  const sorted = Float64Array.from(latencies).sort();
  const quantile = (fraction: number): number => sorted[Math.floor(fraction * (sorted.length - 1))]!;
  return {
    errors,
    perSecond: (1000 * completed) / forMs,
    medianMs: quantile(0.5),
    p99Ms: quantile(0.99),
    longestMs: quantile(1),
  };
}

export const below = (bound: number): number => Math.floor(Math.random() * bound);

/** A prime that is no factor of any record count, which spreads the popular records over the key space. */
const SCRAMBLE = 7919;

/** Returns a generator of numbers below `count`, with YCSB's Zipf exponent of 0.99. */
export function zipfian(count: number): () => number {
  let total = 0;
  const cumulative = Float64Array.from({ length: count }, (_, rank) => (total += 1 / (rank + 1) ** 0.99));
  return () => {
    const point = Math.random() * total;
    let [low, high] = [0, count - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (cumulative[middle]! < point) low = middle + 1;
      else high = middle;
    }
    return (low * SCRAMBLE) % count;
  };
}
