/**
 * A session token records how far a client has written and read. The client passes it to each replica, so that it sees
 * its own writes and its reads never go back in time. Terry, Demers, Petersen, Spreitzer, Theimer, Welch, "Session
 * Guarantees for Weakly Consistent Replicated Data", PDIS 1994.
 *
 *     read-your-writes      a read goes to a replica that has all the session's writes
 *     monotonic-reads       a read goes to a replica that has all the session has read
 *     writes-follow-reads   a write goes to a replica that has all the session has read
 *     monotonic-writes      a write goes to a replica that has all the session's writes
 *
 * A position identifies a prefix of a history: the (generation, index) of a replicated log, or a version vector. An
 * index alone is not enough, because after a failover it may denote a different record (KAFKA-20507; a PostgreSQL LSN
 * on another timeline).
 *
 * Tokens are immutable and hold two positions. A session needs one token per log.
 */
import { compareHybrid, type HybridTimestamp, hybridTimestamp, VectorClock } from '../time/index.ts';
import type { LogPosition } from './log/generation-history.ts';

/** The operations on one type of position. */
export interface Positions<P> {
  /** The position of an empty history. */
  readonly start: P;
  /** Returns the earliest position that includes both. */
  merge(a: P, b: P): P;
}

export const logPositions: Positions<LogPosition> = {
  start: { generation: 0, index: 0 },
  merge: (a, b) => {
    if (a.generation !== b.generation) return a.generation > b.generation ? a : b;
    return a.index >= b.index ? a : b;
  },
};

/** For leaderless and multi-leader stores. */
export const clockPositions: Positions<VectorClock> = {
  start: VectorClock.empty,
  merge: (a, b) => a.merge(b),
};

/** For stores whose replicas report a timestamp up to which they are complete. */
export const timePositions: Positions<HybridTimestamp> = {
  start: hybridTimestamp(0),
  merge: (a, b) => (compareHybrid(a, b) >= 0 ? a : b),
};

export type ReadGuarantee = 'read-your-writes' | 'monotonic-reads';
export type WriteGuarantee = 'writes-follow-reads' | 'monotonic-writes';

/**
 * An immutable record of how far a client has written and read, for session guarantees.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/sessions/observed-state.ts.
 */
export class SessionToken<P> {
  readonly #positions: Positions<P>;
  readonly written: P;
  readonly read: P;

  private constructor(positions: Positions<P>, written: P, read: P) {
    this.#positions = positions;
    this.written = written;
    this.read = read;
  }

  static start<P>(positions: Positions<P>): SessionToken<P> {
    return new SessionToken(positions, positions.start, positions.start);
  }

  /** Restores a token that a client sent. Its content is not verified. */
  static of<P>(positions: Positions<P>, { written, read }: { readonly written: P; readonly read: P }): SessionToken<P> {
    return new SessionToken(positions, written, read);
  }

  /** Returns the token after a write was acknowledged at `position`. */
  wrote(position: P): SessionToken<P> {
    return new SessionToken(this.#positions, this.#positions.merge(this.written, position), this.read);
  }

  /** Returns the token after a read from a replica at `position`. */
  saw(position: P): SessionToken<P> {
    return new SessionToken(this.#positions, this.written, this.#positions.merge(this.read, position));
  }

  /** The position that a replica must have reached to serve this session's read. */
  needsToRead(...guarantees: readonly ReadGuarantee[]): P {
    return this.#needs(guarantees.includes('read-your-writes'), guarantees.includes('monotonic-reads'));
  }

  /**
   * The position that a replica must have reached to accept this session's write. A single leader always has, unless
   * records were lost.
   */
  needsToWrite(...guarantees: readonly WriteGuarantee[]): P {
    return this.#needs(guarantees.includes('monotonic-writes'), guarantees.includes('writes-follow-reads'));
  }

  #needs(written: boolean, read: boolean): P {
    const { start } = this.#positions;
    return this.#positions.merge(written ? this.written : start, read ? this.read : start);
  }
}
