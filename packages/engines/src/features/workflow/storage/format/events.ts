/** What the `waitFor` calls of a run store in its inbox, its journal and its payload. */

/** Tells a `waitFor` call the stream positions of new events with its key. The events themselves stay in the stream. */
export interface EventNotice {
  readonly kind: 'events';
  readonly id: string;
  /** The id under which the `waitFor` call is registered in ../events/registry.ts. */
  readonly wait: string;
  readonly positions: readonly number[];
  readonly atMs: number;
}

/** A journal note that records how far a `waitFor` call has searched its stream without finding a matching event. */
export interface SearchNote {
  readonly kind: 'searched';
  /** Identifies the `waitFor` call, as `workflowCallKey` formats it. */
  readonly wait: string;
  /** The stream position up to which the call has searched without finding a matching event. */
  readonly through: number;
  /**
   * Set if the call need not search the stream beyond the position `after`. For each later event with the call's key, a
   * stream consumer, the waker, sends the run an `EventNotice`. This is valid only while the waker's consumer group has
   * the given `epoch`.
   */
  readonly coverage?: { readonly epoch: string; readonly after: number } | undefined;
  /**
   * Set if the run got stuck because the stream no longer had the events up to `through`. `epoch` is the call's epoch
   * at that time, so a higher one shows that the run has been redriven since.
   */
  readonly lost?: { readonly through: number; readonly epoch: number } | undefined;
  /** A redrive has accepted the loss of the events up to this position. */
  readonly accepted?: number | undefined;
  readonly atMs: number;
}

/** Which events the `waitFor` calls of earlier generations have received, so that no event is received twice. */
export interface RememberedEvents {
  /**
   * One item for each combination of call name, stream and key, and one for each stream and key. `digest` identifies
   * the combination. The other elements are the fields of `Topic` in ../events/topic.ts, except that `taken` lists only
   * positions above `floor`.
   */
  readonly topics: readonly (readonly [
    digest: string,
    floor: number,
    examined: number,
    takenAtMs: number,
    ...taken: number[],
  ])[];
  /**
   * The latest `takenAtMs` among the topics that were dropped to limit the size of `topics`. The run may already have
   * received an event up to this time. So if such an event matches a topic that is not in `topics`, the run gets stuck.
   */
  readonly forgottenMs?: number | undefined;
}
