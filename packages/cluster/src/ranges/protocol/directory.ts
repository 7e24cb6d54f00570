/** The directory says which Raft group owns which keys, and where each group's replicas are. */
import { type Codec, flag, list, oneOf, struct, uint } from './codec.ts';
import { boundCodec, type Span } from './spans.ts';

/** The Raft group that holds the directory and runs the timestamp oracle. It owns no keys. */
export const DIRECTORY_GROUP = 0;
/** The range that starts with all keys. */
export const FIRST_RANGE = 1;

/** Names a group in roll calls and in messages. Nodes compare these names, so they must not change. */
export function groupName(id: number): string {
  return id === DIRECTORY_GROUP ? 'range directory' : `range ${id}`;
}

/** Where timestamps come from. It is fixed when the store is first used, because the two must never be mixed. */
export type TimestampMode = 'oracle' | 'commit-wait';

/** A Raft group. Its span is empty if it owns no keys yet, or no longer. */
export interface Group extends Span {
  /** Never reused. */
  readonly id: number;
  /** The nodes that should be its voters, starting with the preferred leader. */
  readonly replicas: readonly number[];
  /** The nodes that must keep a replica: `replicas`, and former ones until the group has removed them. */
  readonly hosts: readonly number[];
  /** The directory version that last changed it. Reports from before that version are outdated. */
  readonly changedAt: number;
  /** True until the group has a leader and has logged its configuration. Until then, `replicas` are its founders. */
  readonly isFounding: boolean;
  /** Whether an operator chose `start`, so that the range is not merged with its predecessor automatically. */
  readonly isPinned: boolean;
}

/** The hand-over of a span to an adjacent or new range: a split or a merge. Once begun, it always runs to its end. */
export interface Transfer extends Span {
  /** The directory version that began it. */
  readonly id: number;
  readonly from: number;
  readonly to: number;
  /** `copying` until the destination owns the span, then `cleaning` until the source has deleted its copy. */
  readonly phase: 'copying' | 'cleaning';
}

export interface Directory {
  /** Increases by one with each change. */
  readonly version: number;
  readonly timestamps: TimestampMode;
  readonly nextGroup: number;
  readonly groups: readonly Group[];
  readonly transfers: readonly Transfer[];
  /** The nodes whose replicas are to be moved elsewhere. */
  readonly draining: readonly number[];
}

export const timestampModeCodec: Codec<TimestampMode> = oneOf('oracle', 'commit-wait');
export const transferCodec: Codec<Transfer> = struct<Transfer>({
  id: uint,
  from: uint,
  to: uint,
  start: boundCodec,
  end: boundCodec,
  phase: oneOf('copying', 'cleaning'),
});
export const directoryCodec: Codec<Directory> = struct<Directory>({
  version: uint,
  timestamps: timestampModeCodec,
  nextGroup: uint,
  groups: list(
    struct<Group>({
      id: uint,
      start: boundCodec,
      end: boundCodec,
      replicas: list(uint),
      hosts: list(uint),
      changedAt: uint,
      isFounding: flag,
      isPinned: flag,
    }),
  ),
  transfers: list(transferCodec),
  draining: list(uint),
});
