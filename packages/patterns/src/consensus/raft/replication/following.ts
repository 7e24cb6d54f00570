/**
 * The follower's side of replication: section 5.3, "AppendEntries RPC, receiver implementation" in figure 2.
 */
import { InvariantError } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { NodeId, RaftMessage } from '../types.ts';

type AppendRequest = Extract<RaftMessage, { kind: 'append-request' }>;
type Heartbeat = Extract<RaftMessage, { kind: 'heartbeat' }>;

export class Following {
  readonly #raft: RaftState;
  /** The term to which the two indexes below apply. */
  #leaderTerm = 0;
  /** The highest index verified against the leader's log since this process started. */
  #agreedIndex = 0;
  /** The highest index that the leader believes this node has acknowledged, possibly before a restart. */
  #promisedIndex = 0;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  /** Recognises `leader` as the leader of the current term. */
  follow(leader: NodeId): void {
    const raft = this.#raft;
    if (raft.isLeader)
      throw new InvariantError(`node ${leader} and this node both claim to be the leader of term ${raft.term}`);
    raft.becomeFollower(raft.term, leader);
    raft.election.heardLeader();
  }

  appendRequested(from: NodeId, request: AppendRequest): void {
    this.follow(from);
    const { repair, log, commitIndex } = this.#raft;
    if (repair.intercepts(from)) return;
    const lastIndex = request.prevIndex + request.entries.length;
    if (lastIndex <= commitIndex) return this.#accept(from, commitIndex);
    // Committed entries match the log of every later leader (section 5.4.3), so compare only what follows them.
    const startsBeforeCommit = request.prevIndex < commitIndex;
    const agrees = startsBeforeCommit || !this.#raft.rules.conflicts(log.termAt(request.prevIndex), request.prevTerm);
    if (!agrees) {
      this.#resetIfNewTerm();
      if (request.prevIndex <= this.#promisedIndex) this.#raft.throwLostData(request.prevIndex);
      return this.#reject(from, request);
    }
    this.#take(request, startsBeforeCommit ? commitIndex - request.prevIndex : 0);
    this.#accept(from, lastIndex);
    this.#raft.commitTo(this.#raft.rules.followerCommit(request.commit, lastIndex));
  }

  heartbeat(from: NodeId, message: Heartbeat): void {
    this.follow(from);
    const raft = this.#raft;
    if (raft.repair.intercepts(from)) return;
    // The leader believes that this log matches up to `commit`. During a repair, that belief may be out of date.
    if (!raft.repair.damaged && this.#agreesAt(message.commit)) raft.commitTo(message.commit);
    if (message.quiesce) raft.quiescence.agree(message.commit);
    raft.out.push({
      kind: 'send',
      to: from,
      message: { kind: 'heartbeat-response', term: raft.term, round: message.round },
      // Wait for the term to be durable, but not for entries. The leader's lease may rely on this node remembering the
      // term after a crash.
      after: raft.rules.promiseAfter(raft.durability.stateBarrier),
    });
  }

  /**
   * Responds to a leader of an earlier term with the current term, so that it steps down. Otherwise this node could
   * never rejoin the group.
   */
  outdated(from: NodeId, message: AppendRequest | Heartbeat): void {
    const { term } = this.#raft;
    if (message.kind === 'heartbeat') this.#raft.send(from, { kind: 'heartbeat-response', term, round: 0 });
    else this.#reject(from, message);
  }

  /**
   * Whether a heartbeat's commit index can be trusted. A node restarted from an old copy of its disk may hold different
   * entries from those it acknowledged. The leader's view is therefore trusted only for entries verified since the
   * restart, and for an entry of the current term, which is identical on all nodes. If the entry is missing altogether,
   * this returns true so that `commitTo` reports the data loss.
   */
  #agreesAt(commit: number): boolean {
    const { log, term } = this.#raft;
    this.#resetIfNewTerm();
    this.#promisedIndex = Math.max(this.#promisedIndex, commit);
    return commit <= this.#agreedIndex || commit > log.lastIndex || log.termAt(commit) === term;
  }

  #resetIfNewTerm(): void {
    const { term } = this.#raft;
    if (term === this.#leaderTerm) return;
    this.#leaderTerm = term;
    this.#agreedIndex = 0;
    this.#promisedIndex = 0;
  }

  /**
   * Acknowledges that the log matches the leader's up to `index`. The response is sent once the entries are durable.
   */
  #accept(from: NodeId, index: number): void {
    const raft = this.#raft;
    this.#resetIfNewTerm();
    this.#agreedIndex = Math.max(this.#agreedIndex, index);
    raft.repair.agreed(index);
    raft.sendWhenDurable(from, { kind: 'append-accepted', term: raft.term, matchIndex: index });
  }

  /** Section 5.3, steps 3 and 4: truncates the log at the first conflicting entry, and appends the rest. */
  #take({ entries }: AppendRequest, skip: number): void {
    const { log, rules } = this.#raft;
    for (let at = skip; at < entries.length; at++) {
      const entry = entries[at]!;
      if (rules.conflicts(log.termAt(entry.index), entry.term)) {
        this.#raft.truncateFrom(entry.index);
        return this.#raft.append(entries.slice(at));
      }
    }
  }

  /**
   * Rejects an append request with a hint: the highest index at which the logs might match. The hint is within this
   * log, has a term of at most `prevTerm`, and is not below the commit index. It skips whole terms, and the leader does
   * the same on its side.
   */
  #reject(from: NodeId, request: AppendRequest): void {
    const { log, term, commitIndex } = this.#raft;
    const hintIndex = Math.max(log.lastIndexAtMost(request.prevIndex, request.prevTerm), commitIndex);
    const hintTerm = log.termAt(hintIndex)!;
    const rejectedIndex = request.prevIndex;
    this.#raft.send(from, { kind: 'append-rejected', term, rejectedIndex, hintIndex, hintTerm });
  }
}
