/**
 * Detects deadlocks among turns, on one or many machines, by sending probes along the edges of the wait-for graph (edge
 * chasing).
 *
 * Follows Chandy, Misra and Haas, "Distributed Deadlock Detection", ACM TOCS 1(2), 1983, section 3 (the AND model). A
 * probe passes only through turns ordered before its initiator, so only the last turn of a cycle detects it and becomes
 * the victim (Sinha and Natarajan, "A Priority Based Distributed Deadlock Detection Algorithm", IEEE TSE 1985).
 *
 *     a turn that has waited for `probeAfterMs` ── probe ──> the turns that block its request
 *         those that are also waiting ── probe ──> … until the probe returns to the initiator: a cycle
 *
 * Without cancellation, every cycle is found and there are no false positives. With deadlines, a cycle that has just
 * been broken may be reported; the victim then has an unknown outcome, as after a timeout. Probes are repeated, so they
 * may be lost.
 *
 * The driver reports the requests that each turn awaits (`asked`, `settled`). For an incoming probe it supplies the
 * blockers: the turn that is handling the request, or `TurnScheduler.blockers` if the request is still in a mailbox.
 * Pure.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface WaitForGraphOptions {
  /** The name of the local `TurnScheduler`. */
  readonly scheduler: string;
  /**
   * How long a turn waits before its first probe, and between probes. Should exceed nearly all call durations. Default
   * 1,000.
   */
  readonly probeAfterMs?: number;
  /** A probe is dropped after this many hops. Longer cycles end only by timeout. Default 100. */
  readonly hopsMax?: number;
  /** Maximum number of tracked turns. Cycles through untracked turns are not detected. Default 100,000. */
  readonly waitingMax?: number;
}

export interface Probe {
  readonly initiator: { readonly scheduler: string; readonly turn: number };
  /** The initiator's request along which the probe was first sent. */
  readonly first: string;
  /** Increases each time the initiator sends probes. */
  readonly round: number;
  /** The request that the last visited turn is awaiting. */
  readonly request: string;
  /** The visited actors, starting with the initiator's. */
  readonly path: readonly string[];
}

export type WaitForInput =
  /** A local turn awaits a request with a globally unique id. `to` is the callee's scheduler. */
  | {
      readonly kind: 'asked';
      readonly turn: number;
      readonly actor: string;
      readonly request: string;
      readonly to: string;
    }
  /** The request is no longer awaited, for any reason. */
  | { readonly kind: 'settled'; readonly request: string }
  /** `blockers` are the local turns that block `probe.request`. Empty if the request is unknown or not blocked. */
  | { readonly kind: 'probe'; readonly probe: Probe; readonly blockers: readonly number[] }
  | { readonly kind: 'tick' };

export type WaitForEffect =
  /** Deliver the probe to the graph of scheduler `to`, which may be this one. */
  | { readonly kind: 'send'; readonly to: string; readonly probe: Probe }
  /** Cancel this request. `circle` is the cycle of actors, starting and ending with the actor of `turn`. */
  | {
      readonly kind: 'deadlock';
      readonly turn: number;
      readonly request: string;
      readonly circle: readonly string[];
    };

interface Waiting {
  readonly turn: number;
  readonly actor: string;
  /** Maps each awaited request to the scheduler it was sent to. */
  readonly requests: Map<string, string>;
  /** The latest round, by initiator, of the probes that have passed this turn. */
  readonly passed: Map<string, number>;
  probeAt: number;
}

/** Maximum number of initiators that a turn remembers. A forgotten probe may be forwarded again, up to `hopsMax`. */
const PASSED_MAX = 1_000;

/**
 * Detects distributed deadlocks by sending probes along wait-for edges.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/actors/src/calls/caller.ts.
 */
export class WaitForGraph {
  readonly #scheduler: string;
  readonly #probeAfterMs: number;
  readonly #hopsMax: number;
  readonly #waitingMax: number;
  /** Ordered by next probe time. */
  readonly #waiting = new Map<number, Waiting>();
  readonly #turnOf = new Map<string, number>();
  #round = 0;
  #unwatched = 0;

  constructor(options: WaitForGraphOptions) {
    this.#scheduler = options.scheduler;
    this.#probeAfterMs = options.probeAfterMs ?? 1_000;
    this.#hopsMax = options.hopsMax ?? 100;
    this.#waitingMax = options.waitingMax ?? 100_000;
    assert(this.#probeAfterMs > 0, `probeAfterMs must be > 0, not ${options.probeAfterMs}`);
    assert(this.#hopsMax >= 1, `hopsMax must be >= 1, not ${options.hopsMax}`);
    assert(this.#waitingMax >= 1, `waitingMax must be >= 1, not ${options.waitingMax}`);
  }

  /** Number of tracked waiting turns. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Number of turns that were not tracked because `waitingMax` was reached. */
  get unwatched(): number {
    return this.#unwatched;
  }

  get deadline(): Instant | undefined {
    for (const { probeAt } of this.#waiting.values()) return Instant.of(probeAt);
    return undefined;
  }

  step(input: WaitForInput, now: Instant, out: WaitForEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'asked':
        return this.#asked(input, now);
      case 'settled':
        return this.#settled(input.request);
      case 'probe':
        for (const turn of input.blockers) this.#probed(input.probe, turn, out);
        return;
      case 'tick':
        for (const waiting of this.#waiting.values()) {
          if (waiting.probeAt > now) return;
          this.#initiate(waiting, now, out);
        }
    }
  }

  #asked({ turn, actor, request, to }: WaitForInput & { kind: 'asked' }, now: Instant): void {
    let waiting = this.#waiting.get(turn);
    if (waiting === undefined) {
      if (this.#waiting.size >= this.#waitingMax) {
        this.#unwatched += 1;
        return;
      }
      waiting = { turn, actor, requests: new Map(), passed: new Map(), probeAt: now + this.#probeAfterMs };
      this.#waiting.set(turn, waiting);
    }
    waiting.requests.set(request, to);
    this.#turnOf.set(request, turn);
  }

  #settled(request: string): void {
    const turn = this.#turnOf.get(request);
    if (turn === undefined) return;
    this.#turnOf.delete(request);
    const waiting = this.#waiting.get(turn)!;
    waiting.requests.delete(request);
    if (waiting.requests.size === 0) this.#waiting.delete(turn);
  }

  #initiate(waiting: Waiting, now: Instant, out: WaitForEffect[]): void {
    this.#round += 1;
    const { turn, actor, requests } = waiting;
    for (const [request, to] of requests) {
      const initiator = { scheduler: this.#scheduler, turn };
      out.push({ kind: 'send', to, probe: { initiator, first: request, round: this.#round, request, path: [actor] } });
    }
    waiting.probeAt = now + this.#probeAfterMs;
    // Move it to the end of the map, which is ordered by next probe time.
    this.#waiting.delete(turn);
    this.#waiting.set(turn, waiting);
  }

  #probed(probe: Probe, turn: number, out: WaitForEffect[]): void {
    const waiting = this.#waiting.get(turn);
    if (waiting === undefined) return;
    const { initiator, first, round, path } = probe;
    if (initiator.scheduler === this.#scheduler && initiator.turn === turn) {
      // If the original request has completed meanwhile, there is no cycle.
      if (waiting.requests.has(first))
        out.push({ kind: 'deadlock', turn, request: first, circle: [...path, waiting.actor] });
      return;
    }
    if (!this.#isBefore(turn, initiator) || path.length >= this.#hopsMax) return;
    const key = `${initiator.turn} ${initiator.scheduler}`;
    // Deduplicate per initiating request, so that the request that leads into the cycle can be identified.
    if (!this.#isFirst(waiting, `${key} ${first}`, round)) return;
    for (const [request, to] of waiting.requests)
      out.push({ kind: 'send', to, probe: { initiator, first, round, request, path: [...path, waiting.actor] } });
  }

  #isFirst(waiting: Waiting, key: string, round: number): boolean {
    if ((waiting.passed.get(key) ?? 0) >= round) return false;
    if (waiting.passed.size >= PASSED_MAX) waiting.passed.clear();
    waiting.passed.set(key, round);
    return true;
  }

  /**
   * Orders turns by number, then by scheduler. The last turn is usually the youngest, so cancelling it wastes the least
   * work.
   */
  #isBefore(turn: number, other: Probe['initiator']): boolean {
    return turn < other.turn || (turn === other.turn && this.#scheduler < other.scheduler);
  }
}
