import { CoreError } from '../../protocol/errors.ts';
import { RETRY_HINTS } from '../../protocol/retry-hints.ts';
import type { Change } from '../records/records.ts';

/** What a write waits for before it resolves. */
export interface WriteConcern {
  /** The write quorum, including this process. The write rejects if it is not reached. */
  readonly copies: number;
  /** Whether to wait, in addition, until every connected process has responded or timed out. */
  readonly waitForPeers?: boolean | undefined;
}

interface Waiter {
  /** The number of peers that must acknowledge the batch. */
  readonly acks: number;
  readonly waitForPeers: boolean;
  readonly outcome: PromiseWithResolvers<void>;
}

/** Changes that are replicated in one message, and the writes that wait for its acknowledgements. */
export class Batch {
  /** Undefined means a default that grows with the size of the batch. */
  readonly timeoutMs: number | undefined;
  readonly changes: Change[] = [];
  sizeBytes = 0;
  /** Whether only peers with a disk count towards the quorum. */
  needsDisks = false;
  /** The number of peers that have acknowledged the batch. */
  acks = 0;
  #recipients = 0;
  /** Writes with the same concern share one waiter. */
  #waiters: Waiter[] = [];

  constructor(timeoutMs: number | undefined) {
    this.timeoutMs = timeoutMs;
  }

  get isAwaited(): boolean {
    return this.#waiters.length > 0;
  }

  /** Adds a change. Resolves when its write concern is met, or returns undefined if there is nothing to wait for. */
  add(change: Change, { copies, waitForPeers = false }: WriteConcern): Promise<void> | undefined {
    this.changes.push(change);
    this.sizeBytes += change.state.length;
    const acks = copies - 1;
    if (acks === 0 && !waitForPeers) return undefined;
    let waiter = this.#waiters.find((each) => each.acks === acks && each.waitForPeers === waitForPeers);
    if (waiter === undefined) {
      waiter = { acks, waitForPeers, outcome: Promise.withResolvers<void>() };
      this.#waiters.push(waiter);
    }
    return waiter.outcome.promise;
  }

  /** Records that the batch was sent. `responsive` is as for {@link settle}. */
  sentTo(recipients: number, responsive: number = recipients): void {
    this.#recipients = recipients;
    this.settle(recipients, responsive);
  }

  /**
   * Settles the writes whose outcome is now known. `pending` peers have not responded yet, and `responsive` of those
   * are worth waiting for because their previous request did not time out.
   */
  settle(pending: number, responsive: number = pending): void {
    this.#waiters = this.#waiters.filter(({ acks, waitForPeers, outcome }) => {
      if (this.acks + pending < acks) outcome.reject(this.#quorumError(acks));
      else if (this.acks >= acks && !(waitForPeers && responsive > 0)) outcome.resolve();
      else return true;
      return false;
    });
  }

  #quorumError(acks: number): CoreError {
    const connected = this.#recipients + 1;
    // A lone process that asks for two copies is more likely partitioned than misconfigured.
    const message =
      acks > Math.max(1, this.#recipients)
        ? `copies: ${acks + 1} needs as many processes, and ${connected === 1 ? 'this one is alone' : `only ${connected} are connected`}: the write is kept and will replicate later; start more processes, or set fewer copies`
        : `${this.acks + 1} of ${acks + 1} ${RETRY_HINTS['too-few-replicas']}: the write is kept and will replicate when others are reachable`;
    return new CoreError('unavailable', message, { retryable: true, outcome: 'unknown' });
  }
}
