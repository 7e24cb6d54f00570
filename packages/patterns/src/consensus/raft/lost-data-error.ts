import { InvariantError } from '../../base/index.ts';

/**
 * Thrown when this node lacks an entry that it acknowledged to the leader, which means that its disk has reverted to an
 * older state. The node must stop, and be restarted with `damaged` set.
 */
export class LostDataError extends InvariantError {
  /** An index that the node is known to have acknowledged. */
  readonly commit: number;

  constructor(commit: number, lastIndex: number) {
    const end =
      lastIndex < commit
        ? `this node's log ends at ${lastIndex}`
        : "this node's log has a different entry at that index";
    super(`the leader has committed index ${commit}, but ${end}: this node has lost acknowledged data`);
    this.commit = commit;
  }
}
