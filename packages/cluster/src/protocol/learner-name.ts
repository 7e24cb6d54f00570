/**
 * The placeholder name of a learner added through the etcd API, until its node starts. Such a learner waits for an
 * operator to promote it. The text is stored in member records, so it must not change.
 */
export const learnerNameAt = (peerAddress: string): string => `learner at ${peerAddress}`;
