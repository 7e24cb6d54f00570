/** All channels between nodes. A number is never reused. `docs/wire.md` says what each carries. */
export const Channels = {
  /** Raft's messages of all groups. */
  raft: 1,
  /** Chunks of snapshots on their way to a follower: requests. */
  snapshot: 2,
  /** What a member asks the leader of the consistent core: requests. */
  core: 3,
  /** Changes of the data that needs no leader, and what its replicas ask each other. */
  store: 4,
  /** What is published to all who listen. */
  publications: 5,
  /** What those say to each other who keep partitions of that data: requests. */
  partitions: 6,
  /** Whether a process is there, answered at once: requests. */
  probes: 7,
  /** What is published, where it is passed on from process to process. */
  trees: 8,
  /** Who is a node of a consistent core, and what that is asked about the owners of partitions: messages and requests. */
  placements: 9,
} as const;
