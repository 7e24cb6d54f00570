import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { GroupStatus, RaftGroup } from '../../../raft/types.ts';

/** Caches the current leader and term, because building the group's full status is too slow to do per request. */
export class LeaderView implements Disposable {
  readonly #self: NodeId;
  readonly #subscription: Disposable;
  readonly #listeners: Set<() => void> = new Set();
  #leader: NodeId | undefined;
  #leads: boolean;
  #term: number;
  #changes = 0;
  #countedTerm: number | undefined;

  constructor(group: RaftGroup, self: NodeId) {
    this.#self = self;
    const { role, leader, term } = group.status;
    this.#leader = leader;
    this.#leads = role === 'leader';
    this.#term = term;
    this.#subscription = group.onChange((status) => this.#changed(status));
  }

  /** The leader's id, which may be this node's. */
  get leader(): NodeId | undefined {
    return this.#leads ? this.#self : this.#leader;
  }

  get leads(): boolean {
    return this.#leads;
  }

  get term(): number {
    return this.#term;
  }

  /** The number of times a different leader has become known. */
  get changes(): number {
    return this.#changes;
  }

  /** Called after the leader, or the term, has changed. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  #changed({ role, leader, term }: GroupStatus): void {
    const leads = role === 'leader';
    if (leads === this.#leads && leader === this.#leader && term === this.#term) return;
    this.#leads = leads;
    this.#leader = leader;
    this.#term = term;
    // A member can lose sight of a leader and find it again. A term has only one.
    if (this.leader !== undefined && term !== this.#countedTerm) {
      this.#changes += 1;
      this.#countedTerm = term;
    }
    for (const listener of [...this.#listeners]) listener();
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#listeners.clear();
  }
}
