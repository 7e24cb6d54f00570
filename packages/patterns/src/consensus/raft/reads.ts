/**
 * Linearizable reads on the leader without writing to the log: ReadIndex (thesis 6.4) and leases (thesis 6.4.1). Serves
 * both local reads and those forwarded by followers.
 *
 * A read waits for a heartbeat round that was sent after it arrived. Its read index is the commit index at the time
 * that round was sent. All waiting reads are batched into the next round. Several rounds may be in flight, so that a
 * read waits for one round trip to a quorum rather than two.
 */
import type { RaftState } from './raft-state.ts';
import type { NodeId } from './types.ts';

/** The maximum number of rounds in flight for reads. Periodic heartbeat rounds do not count towards it. */
const ROUNDS_MAX = 4;
/** The maximum number of pending reads, local and forwarded. Further reads fail, and the caller retries. */
export const READS_MAX: number = 65_536;

interface Remote {
  readonly to: NodeId;
  readonly id: number;
  /** True for a repair request, which needs the index to catch up to rather than a read index. See `repair.ts`. */
  readonly repair: boolean;
}

/** The reads that share one heartbeat round. */
interface Readers {
  readonly ids: number[];
  readonly remotes: Remote[];
}

interface Round extends Readers {
  readonly round: number;
  /** The commit index when the round was sent. */
  readonly index: number;
}

export class Reads {
  readonly #raft: RaftState;
  #waiting: Readers = { ids: [], remotes: [] };
  /** Invariant: in ascending round order, and at most `ROUNDS_MAX`. */
  #inFlight: Round[] = [];
  /** Invariant: the number of reads in `#waiting` and `#inFlight`, at most `READS_MAX`. */
  #count = 0;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  get idle(): boolean {
    return this.#count === 0;
  }

  read(id: number): void {
    const { out, commitIndex } = this.#raft;
    if (this.#readable && this.#raft.heartbeats.leaseHolds) {
      out.push({ kind: 'read-ready', ids: [id], index: commitIndex });
    } else if (this.#count >= READS_MAX) {
      out.push({ kind: 'read-failed', ids: [id] });
    } else {
      this.#count += 1;
      this.#waiting.ids.push(id);
      this.#sendRound();
    }
  }

  readFor(to: NodeId, id: number): void {
    const { term, commitIndex, isLeader } = this.#raft;
    if (!isLeader) {
      this.#raft.send(to, { kind: 'read-response', term, id, index: undefined });
    } else if (this.#readable && this.#raft.heartbeats.leaseHolds) {
      this.#raft.send(to, { kind: 'read-response', term, id, index: commitIndex });
    } else if (this.#count >= READS_MAX) {
      this.#raft.send(to, { kind: 'read-response', term, id, index: undefined });
    } else {
      this.#register({ to, id, repair: false });
    }
  }

  /** Sends a `repair-response` once a quorum has confirmed a round sent after this call. Never relies on the lease. */
  confirmFor(to: NodeId, id: number): void {
    const known = (each: Remote): boolean => each.repair && each.to === to && each.id === id;
    if (this.#waiting.remotes.some(known) || this.#inFlight.some((readers) => readers.remotes.some(known))) return;
    if (this.#count < READS_MAX) this.#register({ to, id, repair: true });
  }

  /** Called when a follower responds to a heartbeat. */
  confirmed(): void {
    if (this.#inFlight.length > 0) this.#finish(this.#raft.heartbeats.confirmedRound);
    this.#sendRound();
  }

  /** Called when the commit index advances. Reads may have been waiting for the first commit of this term. */
  committed(): void {
    this.#sendRound();
  }

  /** Fails all pending reads. Called when this node loses leadership. */
  abandon(): void {
    for (const readers of [...this.#inFlight, this.#waiting]) {
      if (readers.ids.length > 0) this.#raft.out.push({ kind: 'read-failed', ids: readers.ids });
      for (const { to, id, repair } of readers.remotes) {
        if (!repair) this.#raft.send(to, { kind: 'read-response', term: this.#raft.term, id, index: undefined });
      }
    }
    this.#inFlight = [];
    this.#waiting = { ids: [], remotes: [] };
    this.#count = 0;
  }

  get #readable(): boolean {
    const { rules, log, commitIndex, term } = this.#raft;
    return rules.mayRead(log.termAt(commitIndex), term);
  }

  #register(remote: Remote): void {
    this.#count += 1;
    this.#waiting.remotes.push(remote);
    this.#sendRound();
  }

  #sendRound(): void {
    if (this.#waiting.ids.length === 0 && this.#waiting.remotes.length === 0) return;
    if (this.#inFlight.length >= ROUNDS_MAX || !this.#readable) return;
    const readers = this.#waiting;
    this.#waiting = { ids: [], remotes: [] };
    this.#inFlight.push({ ...readers, index: this.#raft.commitIndex, round: this.#raft.heartbeats.sendRound() });
    // A group of one is its own quorum.
    this.#finish(this.#raft.heartbeats.confirmedRound);
  }

  #finish(confirmedRound: number): void {
    let first = this.#inFlight[0];
    while (first !== undefined && this.#raft.rules.roundConfirmed(first.round, confirmedRound)) {
      this.#inFlight.shift();
      this.#count -= first.ids.length + first.remotes.length;
      this.#answer(first);
      first = this.#inFlight[0];
    }
  }

  #answer(readers: Round): void {
    const { term, log, out, replication } = this.#raft;
    if (readers.ids.length > 0) out.push({ kind: 'read-ready', ids: readers.ids, index: readers.index });
    for (const { to, id, repair } of readers.remotes) {
      if (!repair) {
        this.#raft.send(to, { kind: 'read-response', term, id, index: readers.index });
        continue;
      }
      this.#raft.send(to, { kind: 'repair-response', term, id, index: log.lastIndex });
      const peer = replication.peer(to);
      if (peer !== undefined) replication.resume(peer);
    }
  }
}
