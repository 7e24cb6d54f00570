/**
 * Leader failover: fence enough replicas, then promote the most up-to-date one. This kernel runs in the controller, for
 * example a process that holds a lease.
 *
 *     fencing --(enough have responded, and all have or gatherMs has passed)--> chosen
 *        |  \--(too few but at least one, and lossAfterMs has passed)---------> chosen, may lose data
 *        +--(a higher generation is seen)-------------------------------------> superseded
 *
 * Fencing must come before reading positions. A replica that reported its position and kept accepting records would
 * help the old leader to acknowledge records that the new one lacks. Here, the response is itself the promise to accept
 * no more. There are enough responses when they intersect every possible write quorum (`replicationFacts`).
 *
 * Replicas are ranked by (synced, end), not by length alone: a longer log may hold unacknowledged records from an
 * earlier leader. Oki and Liskov, "Viewstamped Replication", PODC 1988; Joshi, "Patterns of Distributed Systems", 2023,
 * "Leader and Followers".
 *
 * The class does no I/O. O(replicas).
 */
import { Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import type { LogMessage } from './log-types.ts';
import { type ReplicationMode, replicationFacts } from './replication-mode.ts';

export interface FailoverOptions {
  /**
   * The new generation, which must be higher than all earlier ones. Use a fencing token from an election or a consensus
   * store.
   */
  readonly generation: number;
  readonly mode: ReplicationMode;
  readonly replicas: readonly string[];
  /**
   * In synchronous mode: the in-sync set at the time this generation was issued. From then on, the controller must
   * reject changes to it that an older generation proposes.
   */
  readonly inSync?: readonly string[];
  /** How long to wait for all replicas before settling for enough. Longer gives a better choice but a longer outage. */
  readonly gatherMs: number;
  /** How long to wait before resending `fence` to replicas that have not responded. */
  readonly retryMs: number;
  /** How long to wait before choosing a leader even if acknowledged records may be lost. Default: never. */
  readonly lossAfterMs?: number;
}

export type FailoverInput =
  | { readonly kind: 'start' }
  | { readonly kind: 'message'; readonly from: string; readonly message: LogMessage }
  | { readonly kind: 'tick' };

export type FailoverEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: LogMessage }
  /**
   * Make `leader` lead `generation`, and all others follow it. If `mayLose` is set, acknowledged records may be
   * missing. `why` is a human-readable explanation.
   */
  | {
      readonly kind: 'chosen';
      readonly generation: number;
      readonly leader: string;
      readonly mayLose: boolean;
      readonly why: string;
    }
  /** Too few replicas responded within `gatherMs`. The failover keeps waiting. */
  | { readonly kind: 'short'; readonly answers: number; readonly needed: number }
  /** Another failover with a higher generation has started, so this one has ended. */
  | { readonly kind: 'superseded'; readonly generation: number };

interface Answer {
  readonly replica: string;
  readonly synced: number;
  readonly end: number;
}

/**
 * Fences the replicas of a log, and chooses the most up-to-date one as the next leader.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class Failover {
  readonly #options: FailoverOptions;
  readonly #eligible: readonly string[];
  readonly #needed: number;
  readonly #answers = new Map<string, Answer>();
  #startedAt: Instant | undefined;
  #askAt: Instant = Instant.of(0);
  #reportedShort = false;
  #over = false;

  /** Throws `RangeError` if the mode does not fit the replicas, a replica is listed twice, or `inSync` is missing. */
  constructor(options: FailoverOptions) {
    this.#options = options;
    // A duplicate would be counted as two fenced replicas.
    for (const names of [options.replicas, options.inSync ?? []])
      if (new Set(names).size < names.length)
        throw new RangeError(`replicas must be distinct, not ${names.join(', ')}`);
    const { gatherMs, retryMs, lossAfterMs = 0 } = options;
    for (const [name, value] of Object.entries({ gatherMs, retryMs, lossAfterMs }))
      if (!(value >= 0)) throw new RangeError(`${name} must be >= 0, not ${value}`);
    const { answers, answersFrom } = replicationFacts(options.mode, options.replicas.length);
    if (answersFrom === 'in-sync' && options.inSync === undefined)
      throw new RangeError('a synchronous failover needs the in-sync set');
    this.#eligible = answersFrom === 'in-sync' ? (options.inSync ?? []) : options.replicas;
    this.#needed = answers;
  }

  get deadline(): Instant | undefined {
    if (this.#over || this.#startedAt === undefined) return undefined;
    const { gatherMs, lossAfterMs } = this.#options;
    let earliest: number = this.#askAt;
    if (!this.#reportedShort || this.#isEnough) earliest = Math.min(earliest, this.#startedAt + gatherMs);
    if (lossAfterMs !== undefined && this.#answers.size > 0)
      earliest = Math.min(earliest, this.#startedAt + lossAfterMs);
    return Instant.of(earliest);
  }

  step(input: FailoverInput, now: Instant, out: FailoverEffect[]): void {
    expectTime(now);
    if (this.#over) return;
    switch (input.kind) {
      case 'start':
        this.#startedAt ??= now;
        return this.#ask(now, out);
      case 'message':
        return this.#message(input.from, input.message, now, out);
      case 'tick':
        if (now >= this.#askAt) this.#ask(now, out);
        return this.#decide(now, out);
    }
  }

  #ask(now: Instant, out: FailoverEffect[]): void {
    const { generation, replicas, retryMs } = this.#options;
    this.#askAt = Instant.add(now, retryMs);
    for (const to of replicas)
      if (!this.#answers.has(to)) out.push({ kind: 'send', to, message: { kind: 'fence', generation } });
  }

  #message(from: string, message: LogMessage, now: Instant, out: FailoverEffect[]): void {
    const { generation, replicas } = this.#options;
    if (message.kind === 'superseded' && message.generation > generation) {
      this.#over = true;
      out.push({ kind: 'superseded', generation: message.generation });
    }
    if (message.kind !== 'position' || message.generation !== generation || !replicas.includes(from)) return;
    // Ignore an invalid position such as NaN, which could otherwise be ranked as the most up-to-date.
    if (!(message.synced >= 0 && message.end >= 0)) return;
    this.#answers.set(from, { replica: from, synced: message.synced, end: message.end });
    this.#decide(now, out);
  }

  get #isEnough(): boolean {
    return this.#eligible.filter((replica) => this.#answers.has(replica)).length >= this.#needed;
  }

  #decide(now: Instant, out: FailoverEffect[]): void {
    if (this.#over || this.#startedAt === undefined) return;
    const { gatherMs, lossAfterMs, replicas } = this.#options;
    const waitedMs = now - this.#startedAt;
    if (this.#isEnough && (waitedMs >= gatherMs || this.#answers.size === replicas.length))
      return this.#choose(this.#eligible, false, out);
    if (this.#isEnough || waitedMs < gatherMs) return;
    if (lossAfterMs !== undefined && waitedMs >= lossAfterMs && this.#answers.size > 0)
      return this.#choose(replicas, true, out);
    if (!this.#reportedShort) out.push({ kind: 'short', answers: this.#answers.size, needed: this.#needed });
    this.#reportedShort = true;
  }

  #choose(from: readonly string[], mayLose: boolean, out: FailoverEffect[]): void {
    const candidates = from.flatMap((replica) => this.#answers.get(replica) ?? []);
    // Ties go to the first in the list, which lets an operator state a preference.
    const best = candidates.reduce((a, b) => (b.synced > a.synced || (b.synced === a.synced && b.end > a.end) ? b : a));
    this.#over = true;
    const { generation } = this.#options;
    const told = `${candidates.length} of ${from.length} replicas that could have every acknowledged record have answered, ${this.#needed} needed`;
    const why = mayLose ? `acknowledged records may be lost: ${told}` : `no acknowledged record is lost: ${told}`;
    out.push({ kind: 'chosen', generation, leader: best.replica, mayLose, why });
  }
}
