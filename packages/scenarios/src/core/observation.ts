/** An observable event of a run, as plain data: machine events from the world, and node and client activity. */
import type { RaftMessage, RaftRole } from '@quorate/patterns/consensus/raft';
import type { Fault } from '@quorate/sim/nemesis';
import type { WorldObservation } from '@quorate/sim/world';
import type { Violation } from './violations.ts';
import type { Outcome } from './workload/operation-log.ts';

export type CoreObservation =
  | WorldObservation
  | SentMessage
  /** The message with this id was delivered. */
  | { readonly kind: 'received'; readonly atMs: number; readonly id: number }
  /** The message with this id will never be delivered. */
  | { readonly kind: 'lost'; readonly atMs: number; readonly id: number; readonly why: string }
  | SeenNode
  | WrittenEntries
  | {
      readonly kind: 'call';
      readonly atMs: number;
      readonly id: number;
      readonly client: string;
      readonly text: string;
    }
  | {
      readonly kind: 'return';
      readonly atMs: number;
      readonly id: number;
      readonly outcome: Outcome;
      /** The response, or the error message. */
      readonly answer: string;
    }
  | {
      readonly kind: 'fault';
      readonly atMs: number;
      readonly phase: 'begins' | 'ends';
      readonly fault: Fault;
      /** The index of the fault in the planned list. */
      readonly place: number;
    }
  /** All faults are healed, and the cluster must now recover. */
  | { readonly kind: 'healed'; readonly atMs: number }
  | ({ readonly kind: 'violation'; readonly atMs: number } & Violation);

/** A Raft message between nodes. It is sent immediately, or as soon as the state that it depends on is durable. */
export interface SentMessage {
  readonly kind: 'sent';
  readonly atMs: number;
  /** Unique within the run. */
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly message: MessageSummary;
}

/** A summary of a message without its payload, which would use too much memory. */
export interface MessageSummary {
  readonly kind: RaftMessage['kind'];
  readonly term: number;
  /** True for a pre-vote request or response. */
  readonly preVote?: boolean;
  readonly granted?: boolean;
  /** Number of log entries in the message. */
  readonly entries?: number;
  /** The last log index that the message refers to. */
  readonly index?: number;
}

/** The complete Raft status of a node, emitted whenever any field changes. */
export interface SeenNode {
  readonly kind: 'node';
  readonly atMs: number;
  readonly node: string;
  readonly role: RaftRole;
  readonly term: number;
  readonly vote: string | undefined;
  readonly leader: string | undefined;
  readonly lastIndex: number;
  /** The highest log index that is durable on this node. */
  readonly durableIndex: number;
  readonly commitIndex: number;
  /** When the node's next heartbeat or election timer fires. */
  readonly timerAtMs: number | undefined;
}

/** Entries written to a node's log. They replace any existing entries from the first index on. */
export interface WrittenEntries {
  readonly kind: 'written';
  readonly atMs: number;
  readonly node: string;
  readonly entries: readonly { readonly index: number; readonly term: number; readonly text: string }[];
}
