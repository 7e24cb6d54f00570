import type { NodeId } from '@quorate/patterns/consensus/raft';

/**
 * The last log index of each node that has requested a vote since a leader was last known. It shows which have data.
 */
export class Candidates {
  readonly #lastIndexes: Map<NodeId, number> = new Map();

  get lastIndexes(): ReadonlyMap<NodeId, number> {
    return this.#lastIndexes;
  }

  /** Records a vote request. Returns true if it changes what is known about whether that node has data. */
  asked(from: NodeId, lastIndex: number): boolean {
    const before = this.#lastIndexes.get(from);
    this.#lastIndexes.set(from, lastIndex);
    return before === undefined || before > 0 !== lastIndex > 0;
  }

  clear(): void {
    this.#lastIndexes.clear();
  }
}
