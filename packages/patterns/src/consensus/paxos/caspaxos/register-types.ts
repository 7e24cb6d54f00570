/** The options, inputs and effects of a register proposer: the contract between the kernel and its driver. */
import type { Instant, RandomNumber } from '../../../base/index.ts';
import type { BackoffOptions } from '../../../resilience/retries/backoff.ts';
import type { Accepted, Ballot, NodeId } from '../ballot.ts';
import type { Rounds } from '../rounds.ts';
import type { SendEffect } from '../send-effect.ts';
import type { RegisterConfiguration } from './configuration.ts';
import type { Held } from './held.ts';
import type {
  CollectorRequest,
  CollectorResponse,
  ConfigureRequest,
  ConfigureResponse,
  RegisterRequest,
  RegisterResponse,
} from './messages.ts';

export interface RegisterProposerOptions {
  /** The proposer's permanent id. It must not be reused after its disk is lost. */
  readonly self: NodeId;
  /** Uniform in [0, 1). */
  readonly random: RandomNumber;
  /** How long to wait for a response before resending a request. Default 100. */
  readonly resendMs?: number;
  /** The timeout of a change or read. Default 5,000. */
  readonly changeMs?: number;
  /** The backoff after a ballot is preempted. Default: full jitter, from 10 ms doubling up to 1,000 ms. */
  readonly backoff?: BackoffOptions;
  /** Maximum number of ballots to try for one change. Default 50. */
  readonly attemptsMax?: number;
  /**
   * Whether each accept request also prepares the next ballot, so that this proposer's next change of the register
   * takes one round trip. Default true.
   */
  readonly oneRoundTrip?: boolean;
  /** Maximum number of registers with a cached prepared ballot. The oldest is evicted first. Default 10,000. */
  readonly readyMax?: number;
  /** Maximum number of pending changes and reads. Further ones fail with `busy`. Default 10,000. */
  readonly changesMax?: number;
  /** Rounds reserved by one write to disk. Default 1,000. */
  readonly roundsPerWrite?: number;
}

export type RegisterProposerInput<Value> =
  /**
   * Starts a change. The kernel calls the change function through an `apply` effect, and ends with `changed` or
   * `failed`. The driver chooses `id`, which must be unique across restarts.
   */
  | { readonly kind: 'change'; readonly id: number; readonly key: string }
  /** The change function's result for the `apply` effect with this `id`, `key` and `round`. Undefined deletes. */
  | {
      readonly kind: 'applied';
      readonly id: number;
      readonly key: string;
      readonly round: number;
      readonly next: Value | undefined;
    }
  /**
   * Rewrites the current value (x → x) to a quorum, or to all acceptors. Ends like `change`. With `everywhere`, it
   * fails if any acceptor is unreachable.
   */
  | { readonly kind: 'identity'; readonly id: number; readonly key: string; readonly reach: Reach }
  /**
   * A linearizable read. Takes one round trip and no write, unless a concurrent change forces an `identity`. Ends with
   * `value` or `failed`.
   */
  | { readonly kind: 'read'; readonly id: number; readonly key: string }
  | {
      readonly kind: 'message';
      readonly from: NodeId;
      readonly message:
        | RegisterResponse<Value>
        | Extract<CollectorRequest, { readonly kind: 'outdate' }>
        | ConfigureRequest;
    }
  | { readonly kind: 'tick' };

export type Reach = 'quorum' | 'everywhere';

/** Why a change or read failed. `RegisterErrorCode` describes each value. */
export type RegisterFailure = 'contended' | 'timed-out' | 'deleted' | 'full' | 'busy';

export type RegisterProposerEffect<Value> =
  /** Write to disk, in ticket order. */
  | { readonly kind: 'persist'; readonly ticket: number; readonly record: RegisterProposerRecord }
  | SendEffect<RegisterRequest<Value> | CollectorResponse | ConfigureResponse>
  /**
   * Call the change function and report `applied`. This may recur with another `round`, so the function must depend
   * only on `current`.
   */
  | {
      readonly kind: 'apply';
      readonly id: number;
      readonly round: number;
      readonly key: string;
      readonly current: Value | undefined;
    }
  /** `value` was chosen under `ballot`. After a `change`, other proposers may already have changed it again. */
  | { readonly kind: 'changed'; readonly id: number; readonly value: Value | undefined; readonly ballot: Ballot }
  | { readonly kind: 'value'; readonly id: number; readonly value: Value | undefined }
  /** If `outcome` is `unknown`, the change may have taken effect, or may still do so later. */
  | {
      readonly kind: 'failed';
      readonly id: number;
      readonly reason: RegisterFailure;
      readonly outcome: 'not-applied' | 'unknown';
    };

/** A proposer's durable state. */
export interface RegisterProposerRecord {
  /** Rounds up to this one may have been used; 0 for a new proposer. */
  readonly reservedRound: number;
  /** The garbage collection epoch; 0 for a new proposer. */
  readonly age: number;
  readonly configuration: RegisterConfiguration;
}

export interface Promised<Value> {
  readonly from: NodeId;
  readonly accepted: Accepted<Held<Value>> | undefined;
}

/** A ballot, and the proposer's age when it started. All messages of the ballot carry that age. */
export interface Attempt {
  readonly ballot: Ballot;
  readonly age: number;
}

export type ChangePhase<Value> =
  /** Waiting until `dueAt` before trying a new ballot. */
  | { readonly kind: 'backing-off' }
  | (Attempt & { readonly kind: 'preparing'; readonly promises: readonly Promised<Value>[] })
  | (Attempt & { readonly kind: 'applying'; readonly before: Held<Value> | undefined })
  | (Attempt & {
      readonly kind: 'accepting';
      readonly held: Held<Value>;
      /** The result to report once `held` is chosen. */
      readonly result: Proposed<Value>;
      readonly next: Ballot | undefined;
      readonly acceptedBy: readonly NodeId[];
    });

/** A value, and the ballot under which it was proposed. */
export interface Proposed<Value> {
  readonly ballot: Ballot;
  readonly value: Value | undefined;
}

/** The immutable state of an in-flight change. */
export interface Change<Value> {
  readonly id: number;
  readonly key: string;
  readonly kind: 'change' | 'identity' | 'read';
  readonly reach: Reach;
  readonly phase: ChangePhase<Value>;
  /** The proposals sent for this change, any of which may have been accepted. At most `attemptsMax`. */
  readonly proposals: readonly Proposed<Value>[];
  readonly refusedBy: readonly NodeId[];
  /** The number of failed ballots. */
  readonly failures: number;
  /** The backoff delay after the latest failure, or 0 if there was none. */
  readonly delayMs: number;
  /** When to resend the request, or to start the next ballot. */
  readonly dueAt: Instant;
  readonly giveUpAt: Instant;
}

/** A requested change that has not started yet. */
export type ChangeRequest = Pick<Change<never>, 'id' | 'key' | 'kind' | 'reach' | 'giveUpAt'>;

/** A register whose next ballot is already promised, and the proposal accepted together with that promise. */
export interface Ready<Value> {
  readonly key: string;
  readonly accepted: Accepted<Held<Value>>;
  readonly next: Ballot;
  readonly age: number;
}

/** A pending read that queries the acceptors without a promise. */
export interface Query<Value> {
  readonly id: number;
  readonly key: string;
  readonly answers: readonly Promised<Value>[];
  readonly dueAt: Instant;
  readonly giveUpAt: Instant;
}

/** A snapshot of a proposer's whole state, durable and volatile. */
export interface RegisterProposerImage<Value> {
  readonly record: RegisterProposerRecord;
  readonly rounds: Rounds;
  readonly ticket: number;
  readonly changes: readonly Change<Value>[];
  readonly waiting: readonly ChangeRequest[];
  readonly ready: readonly Ready<Value>[];
  readonly queries: readonly Query<Value>[];
  /** The id of the garbage collection that last incremented the proposer's age. */
  readonly outdatedBy: string | undefined;
}
