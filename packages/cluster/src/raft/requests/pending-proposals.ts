import { assert, clear } from '@quorate/patterns/base';
import type { Proposal, ProposalRefusal } from '../types.ts';

/** The consecutive entries of one batch. Proposal `i` has index `firstIndex + i`. */
interface Run {
  readonly firstIndex: number;
  readonly term: number;
  readonly proposals: readonly Proposal[];
}

/**
 * Tracks a group's local proposals until their outcome is known (Request Waiting List). Each one is either passed to
 * the state machine by `claim`, or reported as `refused` or `lost`.
 *
 * A deposed leader reports all its uncommitted proposals as lost immediately, because it may never learn their fate.
 * The list is bounded by `queuedMax` per turn and by the kernel's limit on uncommitted bytes.
 */
export class PendingProposals {
  readonly #queuedMax: number;
  #data: (Uint8Array | (() => Uint8Array))[] = [];
  #queued: Proposal[] = [];
  /** Proposals refused by `add`. They are notified at the end of the turn, because `add` must not call back. */
  #turnedAway: { readonly proposal: Proposal; readonly refusal: ProposalRefusal }[] = [];
  readonly #asked: Map<number, readonly Proposal[]> = new Map();
  /** In ascending index order. Those before `#head` have been claimed. */
  #runs: Run[] = [];
  #head = 0;
  /** The number of claimed proposals in the run at `#head`. */
  #claimed = 0;

  constructor(queuedMax: number) {
    this.#queuedMax = queuedMax;
  }

  get queued(): number {
    return this.#queued.length;
  }

  add(data: Uint8Array | (() => Uint8Array), proposal: Proposal): void {
    if (this.#queued.length >= this.#queuedMax) this.turnAway(proposal, { reason: 'overloaded', leader: undefined });
    else {
      this.#data.push(data);
      this.#queued.push(proposal);
    }
  }

  turnAway(proposal: Proposal, refusal: ProposalRefusal): void {
    this.#turnedAway.push({ proposal, refusal });
  }

  /** Turns all queued proposals into batch `id`. `accepted` or `refused` must follow. */
  takeBatch(id: number): readonly Uint8Array[] {
    const data = this.#data;
    this.#asked.set(id, this.#queued);
    this.#data = [];
    this.#queued = [];
    return data.map((item) => (typeof item === 'function' ? item() : item));
  }

  /** Notifies the proposals that `add` refused. */
  flushTurnedAway(): void {
    if (this.#turnedAway.length === 0) return;
    const turnedAway = this.#turnedAway;
    this.#turnedAway = [];
    for (const { proposal, refusal } of turnedAway) proposal.refused(refusal);
  }

  /** Records the log indexes that the kernel gave batch `id`. Returns false if `id` is not a batch of proposals. */
  accepted(id: number, firstIndex: number, lastIndex: number, term: number): boolean {
    const proposals = this.#asked.get(id);
    if (proposals === undefined) return false;
    this.#asked.delete(id);
    assert(lastIndex - firstIndex + 1 === proposals.length, 'each proposal of a batch must be one entry');
    this.#runs.push({ firstIndex, term, proposals });
    return true;
  }

  refused(id: number, refusal: ProposalRefusal): boolean {
    const proposals = this.#asked.get(id);
    if (proposals === undefined) return false;
    this.#asked.delete(id);
    for (const proposal of proposals) proposal.refused(refusal);
    return true;
  }

  /** Returns the local proposal for a committed entry, if any. Entries must be claimed once each, in order. */
  claim(index: number, term: number): Proposal | undefined {
    for (;;) {
      const run = this.#runs[this.#head];
      if (run === undefined || index < run.firstIndex) return undefined;
      const at = index - run.firstIndex;
      if (at >= run.proposals.length) {
        this.#loseRest(run);
        continue;
      }
      // A snapshot skipped the entries between the last claim and this one.
      for (let i = this.#claimed; i < at; i++) run.proposals[i]!.lost();
      this.#claimed = at + 1;
      const proposal = run.proposals[at]!;
      if (this.#claimed === run.proposals.length) this.#advance();
      if (run.term === term) return proposal;
      proposal.lost();
      return undefined;
    }
  }

  /** Reports the proposals above `commitIndex` as lost, after leadership has ended. The others will be claimed. */
  loseAfter(commitIndex: number): void {
    const kept: Run[] = [];
    const lost: Proposal[] = [];
    for (let r = this.#head; r < this.#runs.length; r++) {
      const run = this.#runs[r]!;
      const start = r === this.#head ? this.#claimed : 0;
      const cut = Math.max(start, Math.min(run.proposals.length, commitIndex + 1 - run.firstIndex));
      for (let i = cut; i < run.proposals.length; i++) lost.push(run.proposals[i]!);
      if (cut > start) kept.push({ ...run, proposals: run.proposals.slice(0, cut) });
    }
    // If any run is kept, the first is the partly claimed one, so `#claimed` stays valid.
    if (kept.length === 0) this.#claimed = 0;
    this.#runs = kept;
    this.#head = 0;
    for (const proposal of lost) proposal.lost();
  }

  /** Reports the proposals in the log as lost, and refuses the queued ones. */
  stop(): void {
    this.flushTurnedAway();
    const queued = this.#queued;
    this.#queued = [];
    this.#data = [];
    for (const proposal of queued) proposal.refused({ reason: 'stopped', leader: undefined });
    for (const proposals of this.#asked.values()) for (const proposal of proposals) proposal.lost();
    this.#asked.clear();
    this.loseAfter(-1);
  }

  #loseRest(run: Run): void {
    for (let i = this.#claimed; i < run.proposals.length; i++) run.proposals[i]!.lost();
    this.#advance();
  }

  #advance(): void {
    this.#head += 1;
    this.#claimed = 0;
    if (this.#head === this.#runs.length) {
      clear(this.#runs);
      this.#head = 0;
    } else if (this.#head >= 1024) {
      this.#runs.splice(0, this.#head);
      this.#head = 0;
    }
  }
}
