/**
 * Leader election. A replica that hears from no leader starts phase 1 with a higher ballot, and becomes the leader if a
 * phase 1 quorum promises. Concurrent candidates preempt each other, so each retries with randomised exponential
 * backoff. This affects only liveness, not safety. Lamport, "Paxos Made Simple", 2001, sections 2.4 and 3.
 */
import type { Instant } from '../../../base/index.ts';
import { type Ballot, type NodeId, sameBallot } from '../ballot.ts';
import type { MultiPaxosMessage } from './messages.ts';
import type { Candidacy, MultiPaxosImage } from './multi-paxos-types.ts';
import type { ReplicaCore } from './replica-core.ts';

export class Election<Value> {
  readonly #core: ReplicaCore<Value>;
  #candidacy: Candidacy<Value> | undefined;
  #standsAt: Instant | undefined;
  #failures: number;
  #delayMs: number;

  constructor(core: ReplicaCore<Value>, { candidacy, standsAt, failures, delayMs }: MultiPaxosImage<Value>) {
    this.#core = core;
    this.#candidacy = candidacy;
    this.#standsAt = standsAt;
    this.#failures = failures;
    this.#delayMs = delayMs;
  }

  get image(): Pick<MultiPaxosImage<Value>, 'candidacy' | 'standsAt' | 'failures' | 'delayMs'> {
    return {
      candidacy: this.#candidacy,
      standsAt: this.#standsAt,
      failures: this.#failures,
      delayMs: this.#delayMs,
    };
  }

  /** The ballot of the election in progress, if any. */
  get ballot(): Ballot | undefined {
    return this.#candidacy?.ballot;
  }

  get deadline(): Instant | undefined {
    return this.#standsAt;
  }

  /** Starts the election timer on the first step after a restart. */
  startTimer(): void {
    if (this.#standsAt === undefined && this.#core.isMember) this.#wait();
  }

  /** Abandons any election and resets the timer, after a message from a leader. */
  heardLeader(): void {
    this.#candidacy = undefined;
    this.#resetBackoff();
    if (this.#core.isMember) this.#wait();
  }

  campaign(): void {
    const core = this.#core;
    if (!core.isMember) return;
    // Forget the leader, so that stickiness does not stop this replica from promising its own ballot.
    core.leader = undefined;
    const ballot = core.takeBallot();
    const from = core.log.chosen + 1;
    this.#candidacy = { ballot, from, promises: [] };
    this.#failures += 1;
    this.#delayMs = core.backOffMs(this.#failures, this.#delayMs);
    this.#standsAt = core.after(core.options.electionTimeoutMs + this.#delayMs);
    for (const to of core.options.quorums.members)
      core.out.push({ kind: 'send', to, message: { kind: 'prepare', ballot, from }, after: core.ticket });
  }

  /** Records a promise. Returns the candidacy if it now has a phase 1 quorum. */
  promised(
    from: NodeId,
    { ballot, chosen, accepted }: Extract<MultiPaxosMessage<Value>, { readonly kind: 'promise' }>,
  ): Candidacy<Value> | undefined {
    const { rules, options } = this.#core;
    const candidacy = this.#candidacy;
    if (candidacy === undefined || !sameBallot(candidacy.ballot, ballot)) return undefined;
    if (!options.quorums.members.includes(from) || candidacy.promises.some((promise) => promise.from === from))
      return undefined;
    const promises = [...candidacy.promises, { from, chosen, accepted }];
    this.#candidacy = { ...candidacy, promises };
    if (
      !rules.isQuorum(
        options.quorums,
        'read',
        promises.map((promise) => promise.from),
      )
    )
      return undefined;
    const won = this.#candidacy;
    this.#candidacy = undefined;
    this.#resetBackoff();
    return won;
  }

  /** Abandons the election after its ballot was preempted, and backs off. */
  refused(): void {
    this.#candidacy = undefined;
    this.#standsAt = this.#core.after(this.#delayMs);
  }

  /** Restarts the election timer after this replica has stepped down. */
  deposed(): void {
    this.#wait();
  }

  tick(): void {
    if (this.#standsAt !== undefined && this.#core.now >= this.#standsAt) this.campaign();
  }

  /** Resets the backoff once there is a leader. */
  #resetBackoff(): void {
    this.#failures = 0;
    this.#delayMs = 0;
  }

  #wait(): void {
    const { electionTimeoutMs, random } = this.#core.options;
    this.#standsAt = this.#core.after(electionTimeoutMs * (1 + random()));
  }
}
