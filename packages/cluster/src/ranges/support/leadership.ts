import type { Env } from '@quorate/env';
import type { Proposal, RaftGroup } from '../../raft/index.ts';
import { Pauses } from './pauses.ts';
import { Rounds } from './rounds.ts';

/** This node's leadership of one group for one term. Work that belongs to the term ends with it. */
export class Leadership {
  readonly group: RaftGroup;
  readonly term: number;
  readonly pauses: Pauses;
  readonly #confirmations: Rounds<boolean>;
  #isOver = false;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, group: RaftGroup, term: number) {
    this.group = group;
    this.term = term;
    this.pauses = new Pauses(env);
    // A read barrier also succeeds on a follower, so it proves leadership only if the term is still ours afterwards.
    this.#confirmations = new Rounds(
      env.tasks,
      () => new Promise((resolve) => group.readBarrier((error) => resolve(error === undefined && this.#holds))),
    );
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get #holds(): boolean {
    const { role, term } = this.group.status;
    return !this.#isOver && role === 'leader' && term === this.term;
  }

  /** Resolves with true if no other leader had been elected at the time of the call, and all commits are applied. */
  confirm(): Promise<boolean> {
    return this.#confirmations.join();
  }

  /** Proposes an entry that is appended in this term or not at all. A new term cannot begin within one turn. */
  propose(data: Uint8Array, proposal: Proposal): void {
    if (this.#holds) this.group.propose(data, proposal);
    else proposal.refused({ reason: 'not-leader', leader: undefined });
  }

  end(): void {
    this.#isOver = true;
    this.pauses.stop();
  }
}
