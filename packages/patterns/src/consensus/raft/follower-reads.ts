/**
 * Linearizable reads on a follower: thesis 6.4, last paragraph. The follower requests a read index from the leader and
 * waits until its own state machine has applied that index. A lost message results in `read-failed`, and the caller
 * retries.
 */
import { type Instant, type RandomNumber, randomBits } from '../../base/index.ts';
import type { RaftState } from './raft-state.ts';
import { READS_MAX } from './reads.ts';

interface Pending {
  readonly id: number;
  readonly until: Instant;
}

export class FollowerReads {
  readonly #raft: RaftState;
  /** Pending reads by request token, oldest first. At most `READS_MAX`. */
  readonly #pending = new Map<number, Pending>();
  #token: number;

  constructor(raft: RaftState) {
    this.#raft = raft;
    this.#token = firstToken(raft.settings.random);
  }

  /** When the oldest pending read times out. */
  get deadline(): Instant | undefined {
    return this.#pending.values().next().value?.until;
  }

  read(id: number): void {
    const { leader, term, out, settings } = this.#raft;
    if (leader === undefined || this.#pending.size >= READS_MAX) {
      out.push({ kind: 'read-failed', ids: [id] });
      return;
    }
    this.#token += 1;
    this.#pending.set(this.#token, { id, until: this.#raft.after(settings.electionTimeoutMs) });
    this.#raft.send(leader, { kind: 'read-request', term, id: this.#token });
  }

  answered(token: number, index: number | undefined): void {
    const pending = this.#pending.get(token);
    if (pending === undefined) return;
    this.#pending.delete(token);
    const ids = [pending.id];
    this.#raft.out.push(index === undefined ? { kind: 'read-failed', ids } : { kind: 'read-ready', ids, index });
  }

  tick(): void {
    for (const [token, { until }] of this.#pending) {
      if (until > this.#raft.now) return;
      this.answered(token, undefined);
    }
  }

  /** Fails all pending reads. Called when the leader or term changes, since their responses may never arrive. */
  abandon(): void {
    if (this.#pending.size === 0) return;
    this.#raft.out.push({ kind: 'read-failed', ids: [...this.#pending.values()].map(({ id }) => id) });
    this.#pending.clear();
  }
}

/**
 * Returns a random starting point for request tokens, so that they differ from those used before a restart. A late
 * response to an old request would otherwise cause a stale read.
 */
export function firstToken(random: RandomNumber): number {
  return randomBits(random) * 2 ** 20;
}
