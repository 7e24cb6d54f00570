/**
 * The frame kinds and operations of the client protocol. Numbers are never reused.
 *
 * After the handshake, a `requests` frame carries all requests of one event-loop turn, and a `replies` frame all
 * responses of one turn, in any order:
 *
 *     requests: { u32 id   u8 operation | flags   u32 length   body }*
 *     replies:  { u32 id   u8 status              u32 length   body }*
 *
 * The client chooses the ids. All messages of a watch carry the id of the request that started it.
 */
import { FrameKind } from '../wire/index.ts';

export const ClientFrame: {
  readonly requests: number;
  readonly replies: number;
  readonly question: number;
  readonly answer: number;
} = {
  requests: FrameKind.clientFirst,
  replies: FrameKind.clientFirst + 1,
  /** JSON requests and responses on a data port, one at a time. */
  question: FrameKind.clientFirst + 2,
  answer: FrameKind.clientFirst + 3,
};

export const Operation = {
  write: 1,
  range: 2,
  serializableRange: 3,
  openSession: 4,
  closeSession: 5,
  keepAlive: 6,
  leaseStatus: 7,
  leases: 8,
  watch: 9,
  unwatch: 10,
  watchProgress: 11,
  watchPause: 12,
  watchResume: 13,
  status: 14,
  members: 15,
  addMember: 16,
  promoteMember: 17,
  removeMember: 18,
  updateMember: 19,
  moveLeader: 20,
  hash: 21,
  snapshot: 22,
  snapshotNext: 23,
  snapshotClose: 24,
  serializableSnapshot: 25,
  /** Sent first, and answered before any other request is sent. */
  authenticate: 26,
  changeUsers: 27,
  showUsers: 28,
  /** A request to the transactional key-value store, which has its own leaders. */
  kv: 29,
  health: 30,
  stopAdvice: 31,
  /** Opens a stream of all stores, which is then read like a snapshot. */
  backup: 32,
} as const;
export type Operation = (typeof Operation)[keyof typeof Operation];

const ANY_SERVER: ReadonlySet<number> = new Set([
  Operation.serializableRange,
  Operation.status,
  Operation.members,
  Operation.hash,
  Operation.snapshotNext,
  Operation.snapshotClose,
  Operation.serializableSnapshot,
  Operation.authenticate,
  Operation.kv,
  Operation.health,
  Operation.stopAdvice,
]);
const KNOWN: ReadonlySet<number> = new Set(Object.values(Operation));
const NEEDS_LEADER: readonly boolean[] = Array.from(
  { length: Math.max(...KNOWN) + 1 },
  (_, operation) => KNOWN.has(operation) && !ANY_SERVER.has(operation) && !isWatch(operation),
);

/**
 * Watches are handled separately: they need a leader only to start at the current revision, and check that themselves.
 */
function isWatch(operation: number): boolean {
  return operation >= Operation.watch && operation <= Operation.watchResume;
}

/** Whether the operation needs a leader, so that a successful response proves that there is one. */
export function needsLeader(operation: number): boolean {
  return NEEDS_LEADER[operation] === true;
}

/** A flag on an operation: a follower should forward the request instead of redirecting the client. */
export const FORWARD = 0x80;

export const Status = {
  ok: 0,
  error: 1,
  /** A message of a watch. */
  watch: 2,
} as const;

/** Maximum size of a request body. It matches etcd's default. */
export const REQUEST_BYTES_MAX: number = 1.5 * 1024 * 1024;
