/**
 * Keeps the logs of two foundings of one group apart.
 *
 * Raft identifies an entry by its index and term. If a majority loses its disks and founds the group again, both start
 * over, and a survivor would take the new entries for its own. So every founding has a random id, which each message
 * carries.
 *
 *     no id --elected with an empty log, or hears from a leader--> tentative --commits, or hears that--> settled
 *                                                                   |     ^
 *                                                                   +-----+ hears from a later leader
 *
 * A member stores a leader's id before its entries. Once the first leader has committed its empty entry, a majority has
 * both, and so does every later leader. Until then another leader may draw another id. No leader proposes anything
 * while its id is tentative, so a member that changes its id has no data.
 *
 * A settled member ignores all members with another id. That includes their votes, because a member without the id
 * may have had it on a disk that was lost.
 */
import type { RandomStream } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { NodeId, RaftMessage, RaftRestart } from '@quorate/patterns/consensus/raft';
import { type History, INHERITED_HISTORY, NO_HISTORY } from '../../wire/index.ts';
import { FOUNDING_INDEX } from '../persistence/restart.ts';

const IDS = 2 ** 48;
/** How long a member counts as having a rival's history after its last message. A candidate repeats itself sooner. */
const REMEMBERED_TIMEOUTS = 4;

export interface GroupHistoryParts {
  /** The id on the disk, if any. */
  readonly stored: number | undefined;
  readonly restart: RaftRestart;
  /** The highest index that the log on the disk knows to be committed. */
  readonly commitIndex: number;
  readonly electionTimeoutMs: number;
  readonly random: RandomStream;
  /** False if a node of an earlier version, which stores no id, may be or become a member. */
  readonly mayDraw: () => boolean;
  /** Stores an id, and calls `durable` unless the disk fails. */
  readonly save: (id: number, durable: () => void) => void;
}

export class GroupHistory {
  readonly #parts: GroupHistoryParts;
  #own: History;
  #saves = 0;
  /** The last term in which this member has led with a tentative id. */
  #ledTerm = 0;
  /** The last leader that had this member's id, and had settled it. */
  #leader: NodeId | undefined;
  /** When each member was last heard with a settled id that is not this member's. */
  readonly #strangers = new Map<NodeId, Instant>();

  constructor(parts: GroupHistoryParts) {
    const { mark, entries } = parts.restart;
    this.#parts = parts;
    const hasData = entries.some(({ kind }) => kind !== 'empty');
    const isSettled = hasData || Math.max(mark.index, parts.commitIndex) > FOUNDING_INDEX;
    this.#own = { id: parts.stored ?? (isSettled || entries.length > 0 ? INHERITED_HISTORY : NO_HISTORY), isSettled };
  }

  get own(): History {
    return this.#own;
  }

  /** Whether the id is not durable yet. The group must write and send nothing meanwhile. */
  get isSaving(): boolean {
    return this.#saves > 0;
  }

  /** The members that have recently shown another history than this member's settled one. */
  rivals(now: Instant): readonly NodeId[] {
    return this.#own.isSettled ? this.#recentStrangers(now) : [];
  }

  /** Snapshots carry no id, so the sender's messages must have shown it. */
  acceptsSnapshotFrom(node: NodeId): boolean {
    return node === this.#leader && !this.isSaving;
  }

  /**
   * Whether the kernel may see a message. `theirs` is undefined if the sender runs an earlier version. `termNow`
   * returns the kernel's term.
   */
  admits(
    from: NodeId,
    message: RaftMessage,
    theirs: History | undefined,
    now: Instant,
    termNow: () => number,
  ): boolean {
    const isFromLeader = message.kind === 'append-request' || message.kind === 'heartbeat';
    const { id, isSettled } = theirs ?? { id: INHERITED_HISTORY, isSettled: isFromLeader };
    const mayAdopt = isFromLeader && !this.#own.isSettled && id !== NO_HISTORY;
    if (mayAdopt && (isSettled || message.term >= termNow())) this.#adopt(id);
    const isSame = id === this.#own.id;
    if (isSettled && !isSame) this.#strangers.set(from, now);
    else if (this.#strangers.size > 0) this.#strangers.delete(from);
    if (isSame && isSettled && isFromLeader) {
      this.settle();
      this.#leader = from;
    } else if (!isSame && from === this.#leader) this.#leader = undefined;
    // A pre-vote changes nothing, and tells the operator that its sender has no data.
    const isPreVoteOfEmpty = id === NO_HISTORY && message.kind === 'vote-request' && message.preVote;
    if (this.#own.isSettled) return isSame || isPreVoteOfEmpty;
    if (isSettled) return isSame || message.kind === 'vote-request';
    // The group exists if any member has settled. Founding it again would hide that member's data.
    return (isSame && id !== NO_HISTORY) || this.#recentStrangers(now).length === 0;
  }

  /** Called while this member leads with a tentative id. `isFirst` says whether its log was empty at the election. */
  lead(term: number, isFirst: boolean): void {
    if (term === this.#ledTerm) return;
    this.#ledTerm = term;
    if (!isFirst && this.#own.id !== NO_HISTORY) return;
    const { mayDraw, random } = this.#parts;
    this.#adopt(mayDraw() ? INHERITED_HISTORY + 1 + random.below(IDS) : INHERITED_HISTORY);
  }

  /** Called when an entry is known to be committed. */
  settle(): void {
    if (!this.#own.isSettled) this.#own = { id: this.#own.id, isSettled: true };
  }

  #adopt(id: number): void {
    if (id === this.#own.id) return;
    this.#own = { id, isSettled: false };
    this.#strangers.clear();
    this.#saves += 1;
    this.#parts.save(id, () => {
      this.#saves -= 1;
    });
  }

  #recentStrangers(now: Instant): readonly NodeId[] {
    const since = now - REMEMBERED_TIMEOUTS * this.#parts.electionTimeoutMs;
    for (const [node, at] of this.#strangers) if (at < since) this.#strangers.delete(node);
    return [...this.#strangers.keys()];
  }
}
