import { InvariantError } from '../../base/index.ts';

/**
 * Thrown when this node lacks an entry that it acknowledged to the leader, which means that its disk has reverted to an
 * older state. The node must stop, and be restarted with `damaged` set.
 */
export class LostDataError extends InvariantError {
  /** An index that the node is known to have acknowledged. */
  readonly commit: number;

  constructor(commit: number, lastIndex: number) {
    const end = lastIndex < commit ? `this log ends at ${lastIndex}` : 'this log has another entry there';
    super(`the leader commits ${commit}, ${end}: it lost data`);
    this.commit = commit;
  }
}
