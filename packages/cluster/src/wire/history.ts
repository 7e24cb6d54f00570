/** The protocol version from which nodes tell each other which history they have. */
export const HISTORIES_SINCE = 9;

/** The id of a member that has not taken part in a founding, nor heard from a leader. */
export const NO_HISTORY = 0;
/**
 * The id of every history that began while a node of an earlier version could be a member. Such a node stores no id,
 * so this one needs neither agreement nor a write. No founding draws it.
 */
export const INHERITED_HISTORY = 1;

/** Which founding of a Raft group a member's log comes from. See `raft/histories/group-history.ts`. */
export interface History {
  readonly id: number;
  /** Whether the member knows that the id is committed. It then never changes. */
  readonly isSettled: boolean;
}
