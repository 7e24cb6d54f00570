/**
 * Majority quorums. Any two majorities of the same voters intersect, so each one learns what earlier ones decided.
 * Gifford, "Weighted Voting for Replicated Data", SOSP 1979; Thomas, "A Majority Consensus Approach to Concurrency
 * Control for Multiple Copy Databases", TODS 1979.
 *
 * By convention, an empty set of voters agrees to everything (`won`, `Infinity`), so that a joint quorum with an empty
 * half behaves like its other half.
 *
 * The functions are pure. Voters must be distinct, and may be in any order.
 */

/** `pending`: neither outcome is certain until more votes are in. */
export type VoteResult = 'won' | 'lost' | 'pending';

/** The smallest number of `count` voters that is a majority. */
export function majoritySize(count: number): number {
  return Math.floor(count / 2) + 1;
}

/** Reused between calls, which never nest, so that counting does not allocate. */
const scratch: number[] = [];

/**
 * The highest value that a majority of `voters` has reached. `valueOf` returns each voter's value: a match index, a
 * confirmed heartbeat round, or a time of last contact. Use 0 for a voter whose value is unknown. O(n²) in the number
 * of voters, and does not allocate.
 */
export function committedIndex<Voter>(voters: readonly Voter[], valueOf: (voter: Voter) => number): number {
  const count = voters.length;
  if (count === 0) return Number.POSITIVE_INFINITY;
  if (count === 1) return valueOf(voters[0]!);
  if (count === 3) return median(valueOf(voters[0]!), valueOf(voters[1]!), valueOf(voters[2]!));
  for (let filled = 0; filled < count; filled++) {
    const value = valueOf(voters[filled]!);
    let at = filled;
    for (; at > 0 && scratch[at - 1]! < value; at--) scratch[at] = scratch[at - 1]!;
    scratch[at] = value;
  }
  // `scratch` is in descending order, so a majority has reached the value at this position.
  return scratch[majoritySize(count) - 1]!;
}

function median(a: number, b: number, c: number): number {
  return Math.max(Math.min(a, b), Math.min(Math.max(a, b), c));
}

/** Tallies a majority vote. `voteOf` returns undefined for a voter that has not responded. O(n). */
export function voteResult<Voter>(voters: readonly Voter[], voteOf: (voter: Voter) => boolean | undefined): VoteResult {
  let granted = 0;
  let missing = 0;
  for (const voter of voters) {
    const vote = voteOf(voter);
    if (vote === true) granted += 1;
    else if (vote === undefined) missing += 1;
  }
  const needed = voters.length === 0 ? 0 : majoritySize(voters.length);
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}
