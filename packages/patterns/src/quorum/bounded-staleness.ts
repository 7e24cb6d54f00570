/**
 * How stale a read from a partial quorum (R + W ≤ N) is likely to be. Bailis et al., "Probabilistically Bounded
 * Staleness for Practical Partial Quorums", VLDB 2012: the closed forms (section 3), and the WARS latency model
 * (section 4) as a Monte Carlo simulation.
 *
 * The closed forms ignore time. They assume that replicas are never repaired, so they are a lower bound on real
 * freshness. The simulation takes an operation's four delays from the caller. Like the paper, it assumes that reads and
 * writes go to all N replicas, and that there is no read repair or anti-entropy.
 */

/** The four WARS delays of a replica in milliseconds: write request, acknowledgement, read request and response. */
export interface StalenessDelays {
  readonly write: (copy: number) => number;
  readonly acknowledge: (copy: number) => number;
  readonly read: (copy: number) => number;
  readonly respond: (copy: number) => number;
}

export interface StalenessOptions {
  readonly copies: number;
  readonly read: number;
  readonly write: number;
  /**
   * Delay samplers, called for each replica in each round. Pass a function to create new samplers per round, so that a
   * round's delays can be correlated. A replica whose `read` delay is infinite is not queried.
   */
  readonly delays: StalenessDelays | (() => StalenessDelays);
  readonly rounds: number;
}

/**
 * The probability that a read reaches none of the W replicas that acknowledged the latest write: C(N − W, R) / C(N, R).
 * It is 0 when R + W > N. Section 3.1. O(R).
 */
export function missProbability(copies: number, read: number, write: number): number {
  check(copies, read, write);
  let probability = 1;
  for (let i = 0; i < read; i++) probability *= Math.max(0, copies - write - i) / (copies - i);
  return probability;
}

/** The probability that a read returns one of the latest `versions` versions: 1 − miss^k. Section 3.1. */
export function kFreshness(copies: number, read: number, write: number, versions: number): number {
  if (!(versions >= 1)) throw new RangeError(`versions must be at least 1, got ${versions}`);
  return 1 - missProbability(copies, read, write) ** versions;
}

/**
 * The probability that a client's read is not older than its previous one, given its read rate and the write rate of
 * all clients: 1 − miss^(1 + writes / reads). Section 3.2.
 */
export function monotonicReads(
  copies: number,
  read: number,
  write: number,
  writesPerSecond: number,
  readsPerSecond: number,
): number {
  if (!(writesPerSecond >= 0 && readsPerSecond > 0))
    throw new RangeError(
      `readsPerSecond must be positive and writesPerSecond non-negative, got ${readsPerSecond} and ${writesPerSecond}`,
    );
  return 1 - missProbability(copies, read, write) ** (1 + writesPerSecond / readsPerSecond);
}

/**
 * The probability that a read t milliseconds after a write's acknowledgement returns that write or a later one.
 * `reached[c]` is the probability that at least c replicas have the write by then, for c from 0 to N (it is 1 for c ≤
 * W). Section 3.4, equation 4. O(N · R).
 */
export function tFreshness(copies: number, read: number, write: number, reached: readonly number[]): number {
  if (reached.length !== copies + 1)
    throw new RangeError(
      `reached must have ${copies + 1} probabilities, for 0 to ${copies} copies, got ${reached.length}`,
    );
  let missed = 0;
  // Stop before N: a read cannot miss a write that all replicas have.
  for (let has = write; has < copies; has++)
    missed += (reached[has]! - reached[has + 1]!) * missProbability(copies, read, has);
  return 1 - missed;
}

/** The result of a staleness simulation. All times are in milliseconds. */
export class Staleness {
  /** For each round, how long after the acknowledgement a read must start to see the write. Sorted ascending. */
  readonly #visibleAfter: Float64Array;
  readonly #readLatency: Float64Array;
  readonly #writeLatency: Float64Array;

  /** Takes ownership of the arrays and sorts them in place. */
  constructor(visibleAfterMs: Float64Array, readLatencyMs: Float64Array, writeLatencyMs: Float64Array) {
    this.#visibleAfter = visibleAfterMs.sort();
    this.#readLatency = readLatencyMs.sort();
    this.#writeLatency = writeLatencyMs.sort();
  }

  /** The fraction of reads that see a write if they start `ms` after its acknowledgement. O(log rounds). */
  freshAfter(ms: number): number {
    let low = 0;
    let high = this.#visibleAfter.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#visibleAfter[middle]! <= ms) low = middle + 1;
      else high = middle;
    }
    return low / this.#visibleAfter.length;
  }

  /** How long after an acknowledgement a read sees the write with this probability. */
  visibilityMs(probability: number): number {
    return quantile(this.#visibleAfter, probability);
  }

  readLatencyMs(probability: number): number {
    return quantile(this.#readLatency, probability);
  }

  writeLatencyMs(probability: number): number {
    return quantile(this.#writeLatency, probability);
  }
}

function quantile(ascending: Float64Array, probability: number): number {
  return ascending[Math.max(0, Math.ceil(probability * ascending.length) - 1)]!;
}

/**
 * Simulates the WARS model. A write is acknowledged when W replicas have responded. A read that starts t later returns
 * when R replicas have responded, and is stale if it reached each of them before the write did. Section 4.1. Time
 * O(rounds · N · log N), memory O(rounds).
 */
export function simulateStaleness(options: StalenessOptions): Staleness {
  const { copies, read, write, delays, rounds } = options;
  check(copies, read, write);
  if (!Number.isInteger(rounds) || rounds < 1) throw new RangeError(`rounds must be a positive integer, got ${rounds}`);
  const visibleAfter = new Float64Array(rounds);
  const readLatency = new Float64Array(rounds);
  const writeLatency = new Float64Array(rounds);
  const arrived = new Float64Array(copies);
  const acknowledged = new Float64Array(copies);
  const asked = new Float64Array(copies);
  const answered = new Float64Array(copies);
  const order = Array.from({ length: copies }, (_, copy) => copy);
  for (let round = 0; round < rounds; round++) {
    const { write: writing, acknowledge, read: asking, respond } = typeof delays === 'function' ? delays() : delays;
    for (let copy = 0; copy < copies; copy++) {
      arrived[copy] = writing(copy);
      acknowledged[copy] = arrived[copy]! + acknowledge(copy);
      asked[copy] = asking(copy);
      answered[copy] = asked[copy]! + respond(copy);
    }
    const done = acknowledged.sort()[write - 1]!;
    order.sort((a, b) => answered[a]! - answered[b]!);
    // The read is fresh if it reaches one of its first R replicas after the write: done + t + asked ≥ arrived.
    let needed = Number.POSITIVE_INFINITY;
    for (let i = 0; i < read; i++) needed = Math.min(needed, arrived[order[i]!]! - asked[order[i]!]! - done);
    visibleAfter[round] = Math.max(0, needed);
    readLatency[round] = answered[order[read - 1]!]!;
    writeLatency[round] = done;
  }
  return new Staleness(visibleAfter, readLatency, writeLatency);
}

function check(copies: number, read: number, write: number): void {
  for (const [name, size] of Object.entries({ read, write }))
    if (!Number.isInteger(size) || size < 1 || size > copies)
      throw new RangeError(`${name} must be a whole number from 1 to the number of copies (${copies}), got ${size}`);
}
