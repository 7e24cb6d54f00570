/** What a node answers at `/cluster`, as far as this page looks at it. */
export interface ClusterStatus {
  /** The member that answers. */
  readonly answeredBy: number;
  /** Why nothing can be changed from this page; null when it can. */
  readonly readOnly: string | null;
  /** Nodes speak TLS with each other. */
  readonly hasSecurePeers: boolean;
  /** The last copy that this member has made, or is making. */
  readonly copy: {
    readonly sentBytes: number;
    readonly ofBytes: number;
    readonly state: 'running' | 'done' | 'failed';
    readonly problem: string | null;
  } | null;
  readonly leaderId: number | null;
  readonly term: number;
  readonly alarms: readonly { readonly alarm: string; readonly memberId: number }[];
  readonly members: readonly Member[];
}

export interface Member {
  readonly id: number;
  readonly name: string;
  readonly peerAddress: string;
  readonly isLearner: boolean;
  /** Entries of the leader's log that it is not known to hold; null while nobody can tell. */
  readonly lag: number | null;
  /** Null when it has not answered yet. */
  readonly said: {
    readonly role: string;
    readonly version: string;
    readonly term: number;
    readonly revision: number;
    readonly compactRevision: number;
    readonly sizeBytes: number;
    readonly quotaBytes: number;
    readonly damaged: boolean;
    readonly leaderChanges: number | null;
    readonly pagesUrl: string | null;
  } | null;
  /** Null when what it said is new. */
  readonly problem: string | null;
}

/** A member that has not started yet has no name. */
export const nameOf = ({ name, id }: Pick<Member, 'name' | 'id'>): string => (name === '' ? `member ${id}` : name);
