/** The messages between the proposers, acceptors and learners of single-decree Paxos. */
import type { Accepted, Ballot } from '../ballot.ts';

export type AcceptorRequest<Value> =
  /** Phase 1 (a): the proposer asks the acceptor to promise this ballot. */
  | { readonly kind: 'prepare'; readonly ballot: Ballot }
  /** Phase 2 (a): the proposer asks the acceptor to accept this value. */
  | { readonly kind: 'accept'; readonly ballot: Ballot; readonly value: Value };

export type AcceptorResponse<Value> =
  /** Phase 1 (b): the acceptor will accept no lower ballot. `accepted` is its latest accepted proposal. */
  | { readonly kind: 'promise'; readonly ballot: Ballot; readonly accepted: Accepted<Value> | undefined }
  /** Phase 2 (b): the acceptor has accepted this value. */
  | { readonly kind: 'accepted'; readonly ballot: Ballot; readonly value: Value }
  /** The request's `ballot` was rejected because the acceptor promised a higher one. Safety does not depend on this. */
  | { readonly kind: 'rejected'; readonly ballot: Ballot; readonly promised: Ballot };

export type SynodMessage<Value> = AcceptorRequest<Value> | AcceptorResponse<Value>;
