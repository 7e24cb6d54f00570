/**
 * The revisions between `after` and `until`, both excluded, which a restore has skipped. The old cluster may have issued
 * them, so they count as compacted.
 */
export interface RevisionGap {
  /** The revision of the backup. */
  readonly after: number;
  /** The revision at which the restored cluster began. */
  readonly until: number;
}

/** The first revision that can be read, from `revision` on. */
export function firstKeptFrom(revision: number, compactRevision: number, gaps: readonly RevisionGap[]): number {
  const kept = Math.max(revision, compactRevision);
  for (const { after, until } of gaps) if (kept > after && kept < until) return until;
  return kept;
}

/** Goes back from `revision` by `count` revisions that were not skipped. */
export function revisionBefore(revision: number, count: number, gaps: readonly RevisionGap[]): number {
  let earlier = revision - count;
  for (const { after, until } of gaps.toReversed()) if (until <= revision && earlier < until) earlier -= until - after;
  return earlier;
}
