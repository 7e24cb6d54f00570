/**
 * Tracks the peers whose data is still arriving. After a network partition heals, it also tells whether the other side
 * may have acknowledged writes that have not arrived yet.
 */
import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { Members, MemberView } from '../../membership/index.ts';

/** A node that disappeared within this time may have held the second copy of such a write. */
const RECENT_MS = 15 * 60_000;
/** How long a peer stays awaited if its connection breaks before its data has arrived. */
const RECONNECT_MS = 5000;
/** The longest delay between the end of a connection and the announcement that its node has left. */
const LEAVE_NOTICE_MS = 2000;

interface SyncedRun {
  readonly peer: NodeId;
  readonly epoch: number | undefined;
  /** The wall-clock time at which the connection ended. */
  untilMs: number;
}

export class PartitionHealing {
  readonly #clock: Env['clock'];
  readonly #members: Members;
  readonly #idOf: (member: string) => NodeId;
  readonly #heard: ReadonlySet<NodeId>;
  /** For each member, the run that was last synchronized with. */
  readonly #runs: Map<string, SyncedRun> = new Map();
  /** Connected peers whose data has not arrived, and until when each is awaited. */
  readonly #awaited: Map<NodeId, number> = new Map();
  #isOpen: boolean | undefined;

  constructor(clock: Env['clock'], members: Members, idOf: (member: string) => NodeId, heard: ReadonlySet<NodeId>) {
    this.#clock = clock;
    this.#members = members;
    this.#idOf = idOf;
    this.#heard = heard;
  }

  get awaitsData(): boolean {
    for (const [peer, until] of this.#awaited) {
      if (until > this.#clock.monotonic()) continue;
      this.#awaited.delete(peer);
      this.#isOpen = undefined;
    }
    return this.#awaited.size > 0;
  }

  get isOpen(): boolean {
    this.#isOpen ??= this.#compute();
    return this.#isOpen;
  }

  noteConnection(peer: NodeId, isReachable: boolean): void {
    if (isReachable) this.#awaited.set(peer, Number.POSITIVE_INFINITY);
    else if (this.awaitsData && this.#awaited.has(peer))
      this.#awaited.set(peer, this.#clock.monotonic() + RECONNECT_MS);
    this.noteChange();
  }

  noteHeard(): void {
    for (const peer of this.#awaited.keys()) if (this.#heard.has(peer)) this.#awaited.delete(peer);
    this.noteChange();
    for (const member of this.#members.others) {
      const peer = this.#idOf(member);
      const run = { peer, epoch: this.#members.epochOf(member), untilMs: Number.POSITIVE_INFINITY };
      if (this.#heard.has(peer)) this.#runs.set(member, run);
    }
  }

  /** Call this when the membership changes. */
  noteChange(): void {
    this.#isOpen = undefined;
    for (const [member, run] of this.#runs)
      if (this.#members.epochOf(member) === undefined) this.#runs.delete(member);
      else if (!this.#heard.has(run.peer)) run.untilMs = Math.min(run.untilMs, this.#clock.wall());
  }

  /**
   * An acknowledged write is on two nodes, so at least two must be unsynchronized. If all of those have just started,
   * or only new nodes are awaited, this is a deployment and not a network partition.
   */
  #compute(): boolean {
    const { all, others, epoch, self } = this.#members;
    // The connection can be established before gossip reports the node as alive.
    const isThere = (member: string): boolean => others.has(member) || this.#awaited.has(this.#idOf(member));
    const hasKeptRunning = ({ member, state }: MemberView): boolean =>
      isThere(member) && (state.epoch === this.#runs.get(member)?.epoch || state.epoch < epoch);
    const isReturning = ({ member, state }: MemberView): boolean =>
      this.#awaited.has(this.#idOf(member)) && (this.#runs.has(member) || state.epoch < epoch);
    const unsynced = all
      .filter(({ member }) => member !== self && !this.#heard.has(this.#idOf(member)))
      .filter((each) => isThere(each.member) || this.#hasLeftUnsynced(each));
    return unsynced.length > 1 && unsynced.some(hasKeptRunning) && unsynced.some(isReturning);
  }

  /** A node that stayed connected until it left was not on the other side. */
  #hasLeftUnsynced({ member, state, sinceMs }: MemberView): boolean {
    if (this.#clock.wall() - sinceMs >= RECENT_MS) return false;
    return state.rank !== 'left' || sinceMs - (this.#runs.get(member)?.untilMs ?? sinceMs) > LEAVE_NOTICE_MS;
  }
}
