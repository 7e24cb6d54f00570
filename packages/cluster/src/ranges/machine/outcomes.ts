import type { Decision, Ledger } from '../protocol/commands.ts';
import { type AttemptId, nameOf, type Stamp } from '../protocol/transactions.ts';

interface Session {
  settledBelow: number;
  latestBirth: number;
  /** By sequence number. Undefined for an aborted attempt. */
  readonly outcomes: Map<number, Stamp | undefined>;
  /** The number of outcomes at which the settled ones are next removed. */
  pruneAt: number;
}

const PRUNE_AT_MIN = 32;

/**
 * The outcomes of the attempts whose home is this range.
 *
 * Invariant: an attempt whose record has been dropped is `forgotten`, and can never commit. A commit is not forgotten
 * while another range may still hold its locks, so those ranges can treat `forgotten` as aborted.
 */
export class Outcomes {
  /** Attempts born before this timestamp are forgotten. */
  forgottenBefore = 0;
  readonly decisions: Map<string, Decision> = new Map();
  /** The number of attempts that this replica has aborted. It is a statistic, and is not saved. */
  aborts = 0;
  readonly #sessions = new Map<string, Session>();

  get isEmpty(): boolean {
    return this.#sessions.size === 0;
  }

  of(id: AttemptId): Stamp | 'aborted' | 'forgotten' | 'open' {
    const decision = this.decisions.size === 0 ? undefined : this.decisions.get(nameOf(id));
    if (decision !== undefined) return decision.stamp;
    const session = this.#sessions.get(id.client);
    if (id.sequence < (session?.settledBelow ?? 0)) return 'forgotten';
    if (session?.outcomes.has(id.sequence) === true) return session.outcomes.get(id.sequence) ?? 'aborted';
    return id.birth < this.forgottenBefore ? 'forgotten' : 'open';
  }

  record(id: AttemptId, stamp: Stamp | undefined, settledBelow: number): void {
    const session = this.#session(id.client, settledBelow, id.birth);
    if (stamp === undefined && !session.outcomes.has(id.sequence)) this.aborts += 1;
    session.outcomes.set(id.sequence, stamp);
    if (session.outcomes.size < session.pruneAt) return;
    for (const sequence of session.outcomes.keys())
      if (sequence < session.settledBelow) session.outcomes.delete(sequence);
    session.pruneAt = Math.max(PRUNE_AT_MIN, 2 * session.outcomes.size);
  }

  forgetBefore(timestamp: number): void {
    this.forgottenBefore = Math.max(this.forgottenBefore, timestamp);
    for (const [client, { latestBirth }] of this.#sessions) {
      if (latestBirth < this.forgottenBefore) this.#sessions.delete(client);
    }
  }

  save(): Pick<Ledger, 'forgottenBefore' | 'sessions' | 'decisions'> {
    const sessions = Array.from(this.#sessions, ([client, { settledBelow, latestBirth, outcomes }]) => ({
      client,
      settledBelow,
      latestBirth,
      outcomes: [...outcomes]
        .filter(([sequence]) => sequence >= settledBelow)
        .map(([sequence, stamp]) => ({ sequence, stamp })),
    }));
    return { forgottenBefore: this.forgottenBefore, sessions, decisions: [...this.decisions.values()] };
  }

  /** Adds saved outcomes. An attempt has one home at a time, so two ranges never disagree about it. */
  merge({ forgottenBefore, sessions, decisions }: Ledger): void {
    this.forgottenBefore = Math.max(this.forgottenBefore, forgottenBefore);
    for (const { client, settledBelow, latestBirth, outcomes } of sessions) {
      const session = this.#session(client, settledBelow, latestBirth);
      for (const { sequence, stamp } of outcomes) session.outcomes.set(sequence, stamp);
    }
    for (const decision of decisions) this.decisions.set(nameOf(decision.id), decision);
  }

  #session(client: string, settledBelow: number, birth: number): Session {
    let session = this.#sessions.get(client);
    if (session === undefined) {
      session = { settledBelow, latestBirth: birth, outcomes: new Map(), pruneAt: PRUNE_AT_MIN };
      this.#sessions.set(client, session);
    }
    session.settledBelow = Math.max(session.settledBelow, settledBelow);
    session.latestBirth = Math.max(session.latestBirth, birth);
    return session;
  }
}
