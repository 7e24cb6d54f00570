/** The channels between nodes. A number is never reused. */
export const Channels = {
  /** Raft messages of all groups. */
  raft: 1,
  /** Requests that transfer snapshots to followers. */
  snapshot: 2,
  /** Requests from members to the leader of the consistent core. */
  core: 3,
  /** Replication of the leaderless store, and queries between its replicas. */
  store: 4,
  /** Pub/sub messages. */
  publications: 5,
  /** Requests between the storage nodes of a partitioned store. */
  partitions: 6,
  /** Liveness probes, which are answered immediately. */
  probes: 7,
  /** Pub/sub messages relayed along broadcast trees. */
  trees: 8,
  /** Announcements of core nodes, and requests to the core about partition owners. */
  placements: 9,
  /** Requests between protocol gateways. */
  gateways: 12,
  /** Requests between the nodes of the transactional key-value store. */
  ranges: 20,
  /** Raft messages of that store's groups. */
  rangeRaft: 21,
  /** Requests that transfer snapshots of that store's groups. */
  rangeSnapshot: 22,
  /** Asks a member whether its replicas can vote, in the core and in that store. */
  rollCall: 23,
  /** Announces and asks whether a member hosts CRDT stores. */
  crdtHosts: 24,
  /** Calls between processes that host durable actors. They have a transport of their own. */
  actors: 30,
} as const;
