import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { MemberRecord } from '../../protocol/requests.ts';
import type { BackupOptions } from '../../protocol/statuses.ts';
import type { RaftGroup } from '../../raft/types.ts';
import type { PeerTransport } from '../../transport/types.ts';
import type { CoreMeasurements, WholeNode } from '../core.ts';
import type { Passwords } from '../users/passwords.ts';
import type { HistoryLimits } from './compactor.ts';
import type { ServedMachine } from './served-machine.ts';

/** The dependencies and options of a `CoreService`. */
export interface CoreServiceParts {
  readonly env: Env;
  readonly group: RaftGroup;
  readonly machine: ServedMachine;
  readonly transport: PeerTransport & {
    isReachable(peer: NodeId): boolean;
  };
  readonly clusterId: number;
  /** This node's member record. */
  readonly self: MemberRecord;
  /** The founding members. Empty on a node that joined later. */
  readonly founders: readonly MemberRecord[];
  readonly version: string;
  /** The URL of this node's dashboard, reported in `status`. */
  readonly pagesUrl?: string;
  readonly isStarting?: (() => boolean) | undefined;
  /** Returns the current latency measurements. */
  readonly measured?: () => CoreMeasurements;
  readonly quotaBytes?: number;
  /** How much history to keep. Default: one hour. */
  readonly history?: HistoryLimits;
  /** The Raft group's election timeout, in milliseconds. Default 300. */
  readonly electionTimeoutMs?: number;
  /** Password hashing and token signing. Required for authentication. */
  readonly passwords?: Passwords | undefined;
  /** See `CoreUsers.isBehind`. Default: always false. */
  readonly areUsersBehind?: () => boolean;
  /** See `CoreUsers.isUnknown`. Default: always false. */
  readonly areUsersUnknown?: () => boolean;
  /** Called whenever a read barrier confirms that this node is up to date. */
  readonly onCurrent?: () => void;
  readonly node?: WholeNode;
  readonly backup?: (options?: BackupOptions) => AsyncIterable<Uint8Array>;
  /** Asks these voters whether they can vote. Resolves with the reason if no majority can. */
  readonly confirmQuorum?: (voters: readonly NodeId[]) => Promise<string | undefined>;
  /** Called on the leader before it removes a member. A rejection refuses the removal. */
  readonly beforeRemoval?: (member: number) => Promise<void>;
  /** Called with the member list whenever it changes. */
  readonly onMembers?: (members: readonly MemberRecord[]) => void;
}
