/**
 * Sloppy quorums. When some of a key's N home nodes are down, the next nodes in its preference list accept their
 * writes. Each fallback node stores a hint naming the home node, and forwards the writes later (hinted handoff). Writes
 * succeed as long as any N nodes are up, but a read from the home nodes can miss them even if R + W > N. DeCandia et
 * al., "Dynamo", SOSP 2007, section 4.6.
 */

export interface SloppyTarget<Node> {
  readonly node: Node;
  /** The home node that this fallback node replaces. Absent for a home node. */
  readonly standsInFor?: Node;
}

export interface SloppyQuorum<Node> {
  /** The nodes to send the request to: at most N, home nodes first. */
  readonly targets: readonly SloppyTarget<Node>[];
  /** The number of home nodes among the targets. Check it to require a strict quorum, like Riak's PR and PW. */
  readonly homeNodes: number;
  /** The home nodes that are down and have no fallback. */
  readonly missing: readonly Node[];
}

/**
 * Chooses the targets of a request. `preference` is the key's whole preference list, home nodes first. Each home node
 * that is down is replaced by the next unused node that is up. O(preference). Throws `RangeError` unless `copies` is a
 * positive integer.
 */
export function sloppyQuorum<Node>(
  preference: readonly Node[],
  copies: number,
  isUp: (node: Node) => boolean,
): SloppyQuorum<Node> {
  if (!Number.isInteger(copies) || copies < 1) throw new RangeError(`copies must be a positive integer, got ${copies}`);
  const home = preference.slice(0, copies);
  const targets: SloppyTarget<Node>[] = home.filter(isUp).map((node) => ({ node }));
  const homeNodes = targets.length;
  const missing: Node[] = [];
  let next = copies;
  for (const absent of home) {
    if (isUp(absent)) continue;
    while (next < preference.length && !isUp(preference[next]!)) next += 1;
    const node = preference[next];
    next += 1;
    if (node === undefined) missing.push(absent);
    else targets.push({ node, standsInFor: absent });
  }
  return { targets, homeNodes, missing };
}
