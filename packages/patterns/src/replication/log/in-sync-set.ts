/**
 * The in-sync replica set of synchronous mode: the replicas that have every acknowledged record, so that any of them
 * can become leader. The leader proposes changes, and an external controller decides and versions them. Lin et al.,
 * "PacificA", 2008; Kafka's in-sync replicas. As in KIP-497, a pending change counts both the old and the proposed
 * members.
 *
 * The set never shrinks below `copiesMin`, so that many replicas always remain eligible to lead. KIP-966 adds this to
 * Kafka, where the last replica left in the set used to be the only candidate.
 *
 * The class does no I/O. Memory is bounded by the number of replicas.
 */
import { assert, Instant } from '../../base/index.ts';
import type { InSync, LogEffect } from './log-types.ts';

export interface InSyncCandidate {
  readonly replica: string;
  /** When the replica last had the leader's whole log. */
  readonly caughtUpAt: Instant;
  /** Whether the replica has all acknowledged records. */
  readonly hasAcknowledged: boolean;
}

export class InSyncSet {
  readonly #lagMaxMs: number;
  readonly #copiesMin: number;
  #decided: InSync;
  #proposed: InSync | undefined;
  #askedAt: Instant = Instant.of(Number.NEGATIVE_INFINITY);

  constructor(decided: InSync, copiesMin: number, lagMaxMs: number) {
    this.#decided = distinct(decided);
    this.#copiesMin = copiesMin;
    this.#lagMaxMs = lagMaxMs;
  }

  get decided(): InSync {
    return this.#decided;
  }

  /** The replicas that an acknowledgement must wait for: the current members and any proposed ones. */
  get counted(): readonly string[] {
    const proposed = this.#proposed?.members ?? [];
    return [...this.#decided.members, ...proposed.filter((one) => !this.#decided.members.includes(one))];
  }

  /** When `review` is next due, if nothing else happens first. */
  deadline(candidates: readonly InSyncCandidate[]): number {
    if (this.#proposed !== undefined) return this.#askedAt + this.#lagMaxMs;
    const { members } = this.#decided;
    if (members.length <= this.#copiesMin) return Number.POSITIVE_INFINITY;
    const inSet = candidates.filter((one) => members.includes(one.replica));
    return Math.min(...inSet.map(({ caughtUpAt }) => caughtUpAt + this.#lagMaxMs), Number.POSITIVE_INFINITY);
  }

  /**
   * Applies a decision from the controller. A pending proposal ends only at its own version or a higher one, because a
   * lower version may be a stale message while the proposal is still being decided.
   */
  decide(inSync: InSync): void {
    if (inSync.version > this.#decided.version) this.#decided = distinct(inSync);
    if (this.#proposed !== undefined && this.#decided.version >= this.#proposed.version) this.#proposed = undefined;
  }

  /** The number of members that caught up within `lagMaxMs`, including the leader. */
  liveCount(candidates: readonly InSyncCandidate[], now: Instant): number {
    const { members } = this.#decided;
    return 1 + candidates.filter((one) => members.includes(one.replica) && this.#isLive(one, now)).length;
  }

  /** Proposes at most one change at a time, and repeats a proposal that got no response. */
  review(candidates: readonly InSyncCandidate[], generation: number, now: Instant, out: LogEffect[]): void {
    if (this.#proposed !== undefined) {
      if (now >= this.#askedAt + this.#lagMaxMs) this.#ask(this.#proposed, generation, now, out);
      return;
    }
    const members = this.#wanted(candidates, now);
    if (members === undefined) return;
    this.#proposed = { version: this.#decided.version + 1, members };
    this.#ask(this.#proposed, generation, now, out);
  }

  #ask(proposed: InSync, generation: number, now: Instant, out: LogEffect[]): void {
    this.#askedAt = now;
    out.push({ kind: 'propose-in-sync', generation, ...proposed });
  }

  #wanted(candidates: readonly InSyncCandidate[], now: Instant): readonly string[] | undefined {
    const { members } = this.#decided;
    // Reaching the high-water mark is not enough to join: a straggler that barely does would flap (KAFKA-19996).
    const ready = candidates.find(
      (one) => !members.includes(one.replica) && one.hasAcknowledged && this.#isLive(one, now),
    );
    if (ready !== undefined) return [...members, ready.replica];
    if (members.length <= this.#copiesMin) return undefined;
    const late = candidates
      .filter((one) => members.includes(one.replica) && !this.#isLive(one, now))
      .sort((a, b) => a.caughtUpAt - b.caughtUpAt)[0];
    return late === undefined ? undefined : members.filter((one) => one !== late.replica);
  }

  #isLive({ caughtUpAt }: InSyncCandidate, now: Instant): boolean {
    return now < caughtUpAt + this.#lagMaxMs;
  }
}

/** Rejects duplicate members, which would be counted as two copies. */
function distinct(inSync: InSync): InSync {
  const { members } = inSync;
  assert(new Set(members).size === members.length, `members must be distinct, not ${members.join(', ')}`);
  return inSync;
}
