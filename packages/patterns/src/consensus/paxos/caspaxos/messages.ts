/** The messages between register proposers, acceptors and administrators. */
import type { Accepted, Ballot, NodeId } from '../ballot.ts';
import type { RegisterConfiguration } from './configuration.ts';
import type { Held } from './held.ts';

/** A request from a proposer to an acceptor. `garbage-collection.ts` explains `age`. */
export type RegisterRequest<Value> =
  | { readonly kind: 'prepare'; readonly key: string; readonly ballot: Ballot; readonly age: number }
  /** If `next` (a higher ballot) is set, the acceptor atomically promises it as well (section 2.2.1). */
  | {
      readonly kind: 'accept';
      readonly key: string;
      readonly ballot: Ballot;
      readonly age: number;
      readonly held: Held<Value>;
      readonly next: Ballot | undefined;
    }
  /** Reads the accepted value without making a promise. The proposer chooses `id`. */
  | { readonly kind: 'query'; readonly key: string; readonly id: number };

/**
 * Why an acceptor rejected a request: it promised a higher ballot (`outbid`), the proposer's age is too low
 * (`outdated`), or it has no room for another key (`full`).
 */
export type RegisterRefusal = 'outbid' | 'outdated' | 'full';

/** A response from an acceptor to a proposer. */
export type RegisterResponse<Value> =
  | {
      readonly kind: 'promise';
      readonly key: string;
      readonly ballot: Ballot;
      readonly accepted: Accepted<Held<Value>> | undefined;
    }
  | { readonly kind: 'accepted'; readonly key: string; readonly ballot: Ballot }
  /** `promised` is the acceptor's current promise. It is only a hint for choosing the next ballot. */
  | {
      readonly kind: 'rejected';
      readonly key: string;
      readonly ballot: Ballot;
      readonly why: RegisterRefusal;
      readonly promised: Ballot;
    }
  | {
      readonly kind: 'queried';
      readonly key: string;
      readonly id: number;
      readonly accepted: Accepted<Held<Value>> | undefined;
    };

/** A deleted register and the ballot of its tombstone. */
export interface Tombstone {
  readonly key: string;
  readonly ballot: Ballot;
}

/** A request from the garbage collector to acceptors or proposers. `run` uniquely identifies the collection. */
export type CollectorRequest =
  | { readonly kind: 'outdate'; readonly run: string; readonly keys: readonly string[]; readonly round: number }
  | {
      readonly kind: 'require-ages';
      readonly run: string;
      readonly ages: readonly (readonly [proposer: NodeId, age: number])[];
    }
  | { readonly kind: 'erase'; readonly run: string; readonly tombstones: readonly Tombstone[] };

export type CollectorResponse =
  | { readonly kind: 'outdated'; readonly run: string; readonly age: number }
  | { readonly kind: 'ages-required'; readonly run: string }
  /** `kept` lists the registers that have changed since the tombstone, and were not erased. */
  | { readonly kind: 'erased'; readonly run: string; readonly kept: readonly string[] };

/** Tells a proposer to adopt a new configuration of acceptors. */
export interface ConfigureRequest {
  readonly kind: 'configure';
  readonly configuration: RegisterConfiguration;
}

export interface ConfigureResponse {
  readonly kind: 'configured';
  readonly version: number;
}
