import type { NodeId } from '@quorate/patterns/consensus/raft';

/**
 * Tracks the last log index of each node that has requested a vote since a leader was last known. An index of 0 shows
 * that the node has no data.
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
