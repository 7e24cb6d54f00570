/**
 * A queue of membership updates to piggyback on outgoing messages.
 *
 * SWIM (DSN 2002), section 4.1 (infection-style dissemination). Each update is sent λ·log n times, and the least-sent
 * updates go first. As in memberlist, λ is `multiplier`, and the logarithm is base 10, rounded up.
 *
 * A newer update replaces an older one, so there is at most one per member, or one per member and accuser for
 * suspicions. `take` is O(queued updates).
 */
import { compareMemberStates, type MemberState } from './membership.ts';

export interface MemberUpdate {
  readonly member: string;
  readonly state: MemberState;
  /** The member that raised the suspicion, if the rank is `suspect`. */
  readonly accuser?: string;
  /** How long the sender has known that the member is dead or has left. Default 0. */
  readonly goneMs?: number;
}

/** Returns how many times an update is sent in a cluster of `members`. */
export function retransmitLimit(multiplier: number, members: number): number {
  return multiplier * Math.ceil(Math.log10(members + 1));
}

interface Queued {
  readonly update: MemberUpdate;
  sent: number;
}

export class UpdateQueue {
  #queued: Queued[] = [];

  get size(): number {
    return this.#queued.length;
  }

  /** Queues an update and drops those that it supersedes. */
  offer(update: MemberUpdate): void {
    this.#queued = this.#queued.filter(
      ({ update: old }) =>
        old.member !== update.member ||
        (old.accuser !== update.accuser && compareMemberStates(old.state, update.state) >= 0),
    );
    // Among updates sent equally often, the newest goes first.
    this.#queued.unshift({ update, sent: 0 });
  }

  /** Returns up to `count` updates for one message. Updates that have now been sent `limit` times are removed. */
  take(count: number, limit: number): MemberUpdate[] {
    const taken = this.#queued.splice(0, count);
    for (const queued of taken) queued.sent += 1;
    // Merge the two lists, which are both sorted by send count. On a tie, the updates just taken go first.
    let at = 0;
    for (const queued of taken) {
      if (queued.sent >= limit) continue;
      while (at < this.#queued.length && this.#queued[at]!.sent < queued.sent) at += 1;
      this.#queued.splice(at, 0, queued);
      at += 1;
    }
    return taken.map(({ update }) => update);
  }
}
