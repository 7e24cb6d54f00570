/** The options, inputs and effects of a Multi-Paxos replica: the contract between the kernel and its driver. */
import type { Instant, RandomNumber } from '../../../base/index.ts';
import type { QuorumSystem } from '../../../quorum/index.ts';
import type { BackoffOptions } from '../../../resilience/retries/backoff.ts';
import type { Ballot, NodeId } from '../ballot.ts';
import type { Rounds } from '../rounds.ts';
import type { SendEffect } from '../send-effect.ts';
import type { Entry, MultiPaxosMessage, SlotEntry } from './messages.ts';

export interface MultiPaxosOptions {
  /** The replica's permanent id. It must not be reused after its disk is lost. */
  readonly self: NodeId;
  /** The quorum system. Its members are the acceptors, and any of them can become leader. */
  readonly quorums: QuorumSystem<NodeId>;
  /** Additional replicas that learn the chosen values but do not vote. Default: none. */
  readonly learners?: readonly NodeId[];
  /** Uniform in [0, 1). */
  readonly random: RandomNumber;
  /**
   * A replica campaigns after a random time in [electionTimeoutMs, 2 × electionTimeoutMs) without contact from a
   * leader. Default 300.
   */
  readonly electionTimeoutMs?: number;
  /** The interval between the leader's heartbeats. Default 60. */
  readonly heartbeatIntervalMs?: number;
  /** How long to wait for a response before resending a request. Default 120. */
  readonly resendMs?: number;
  /**
   * Leader stickiness: how long after hearing from its leader an acceptor ignores other candidates, so that a rejoining
   * node cannot disrupt the group. Default: `electionTimeoutMs`.
   */
  readonly loyaltyMs?: number;
  /**
   * The backoff after a failed election. Default: full jitter, from `electionTimeoutMs` doubling up to eight times it.
   */
  readonly backoff?: BackoffOptions;
  /** Maximum number of proposals in flight. Further ones fail with `window-full`. Default 64. */
  readonly windowMax?: number;
  /**
   * How many slots beyond its chosen prefix an acceptor accepts. If it is further behind, it catches up first. Must be
   * at least `windowMax`. Default 256.
   */
  readonly aheadMax?: number;
  /** Maximum number of entries in one `learned` message. Default 256. */
  readonly learnMax?: number;
  /** Maximum number of slots in memory. Proposals then fail with `log-full` until `compact`. Default 100,000. */
  readonly slotsMax?: number;
  /** Rounds reserved by one write to disk. Default 1. */
  readonly roundsPerWrite?: number;
}

export type MultiPaxosInput<Value> =
  /** Results in one `done` or `failed` effect with this `id`. */
  | { readonly kind: 'propose'; readonly id: number; readonly value: Value }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: MultiPaxosMessage<Value> }
  /** A local snapshot covering the slots up to `through` is durable, so they may be discarded. */
  | { readonly kind: 'compact'; readonly through: number }
  /** Another replica's snapshot covering the slots up to `through` is durable here and has been installed. */
  | { readonly kind: 'install'; readonly through: number }
  /** Starts an election now. For operators, tests and bootstrapping. */
  | { readonly kind: 'campaign' }
  | { readonly kind: 'tick' };

export type MultiPaxosRole = 'follower' | 'candidate' | 'leader';

/** Why a proposal failed. After `leader-lost` the value may still be chosen. In the other cases it was not proposed. */
export type MultiPaxosFailure = 'not-leader' | 'window-full' | 'log-full' | 'leader-lost';

export type MultiPaxosEffect<Value> =
  /**
   * Write the record and these slots to disk, in ticket order, overwriting the slots' previous content. Slots below
   * `record.first` may be deleted. Every stored slot up to `record.chosen` holds its chosen value.
   */
  | {
      readonly kind: 'persist';
      readonly ticket: number;
      readonly record: MultiPaxosRecord;
      readonly entries: readonly SlotEntry<Value>[];
    }
  /** A message addressed to this replica must be delivered like any other. */
  | SendEffect<MultiPaxosMessage<Value>>
  /**
   * Apply these chosen entries, starting at slot `first`, to the state machine. Each slot is emitted once, in order.
   */
  | { readonly kind: 'chosen'; readonly first: number; readonly entries: readonly Entry<Value>[] }
  | { readonly kind: 'done'; readonly id: number; readonly slot: number }
  | {
      readonly kind: 'failed';
      readonly id: number;
      readonly reason: MultiPaxosFailure;
      readonly outcome: 'not-applied' | 'unknown';
      readonly leader: NodeId | undefined;
    }
  /** The slots below `first` exist only in a snapshot on `from`. Fetch it, then report `install`. */
  | { readonly kind: 'snapshot-needed'; readonly from: NodeId; readonly first: number }
  | { readonly kind: 'role'; readonly role: MultiPaxosRole; readonly leader: NodeId | undefined };

/** A replica's durable state apart from its slots. It is always written as a whole. */
export interface MultiPaxosRecord {
  readonly promised: Ballot;
  /** Rounds up to this one may have been used. */
  readonly reservedRound: number;
  /** All slots up to this one were known to be chosen when the record was written. */
  readonly chosen: number;
  /** The first slot that is not in a snapshot. */
  readonly first: number;
}

/** The state recovered from disk. */
export interface MultiPaxosRestart<Value> {
  readonly record: MultiPaxosRecord;
  /** The stored slots, in any order and without duplicates. */
  readonly entries: readonly SlotEntry<Value>[];
  /** The last slot that the state machine has applied. At least `record.first - 1`, and may exceed `record.chosen`. */
  readonly applied: number;
}

/** A candidate's phase 1. */
export interface Candidacy<Value> {
  readonly ballot: Ballot;
  /** The first slot that the candidate did not know to be chosen when it started. */
  readonly from: number;
  readonly promises: readonly {
    readonly from: NodeId;
    readonly chosen: number;
    readonly accepted: readonly SlotEntry<Value>[];
  }[];
}

/** A proposal in phase 2. */
export interface InFlight<Value> {
  readonly slot: number;
  readonly entry: Entry<Value>;
  /** The id of the `propose` input, or undefined for a value recovered in phase 1. */
  readonly id: number | undefined;
  readonly acceptedBy: readonly NodeId[];
  /** The slot is chosen, and is waiting for earlier slots. */
  readonly isChosen: boolean;
  readonly sentAt: Instant;
}

export interface LeaderState<Value> {
  readonly ballot: Ballot;
  /** The next free slot. */
  readonly next: number;
  readonly inFlight: readonly InFlight<Value>[];
  /** Slots recovered in phase 1 that are waiting for room in the window. */
  readonly backlog: readonly { readonly slot: number; readonly entry: Entry<Value> }[];
  readonly heartbeatAt: Instant;
  /** When each member last responded under this ballot. */
  readonly heardFrom: readonly (readonly [member: NodeId, at: Instant])[];
}

/** A request to the replica `from` for the chosen values up to `through`. */
export interface CatchUp {
  readonly through: number;
  readonly from: NodeId;
  readonly dueAt: Instant;
  /** The number of requests since a replica last returned a missing slot or offered a snapshot. */
  readonly inVain: number;
}

/** A snapshot of a replica's whole state, durable and volatile. */
export interface MultiPaxosImage<Value> extends MultiPaxosRestart<Value> {
  readonly rounds: Rounds;
  readonly ticket: number;
  readonly leader: NodeId | undefined;
  readonly heardAt: Instant | undefined;
  /** When the next election starts. Undefined before the first step. */
  readonly standsAt: Instant | undefined;
  readonly failures: number;
  /** The backoff delay to use if the latest election fails, or 0 before the first. */
  readonly delayMs: number;
  readonly candidacy: Candidacy<Value> | undefined;
  readonly reign: LeaderState<Value> | undefined;
  readonly catchUp: CatchUp | undefined;
}
