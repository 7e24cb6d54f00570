/**
 * Follower reads. A read is served locally once this replica is fresh enough for it. After a timeout it is forwarded to
 * the leader or refused. Joshi, "Patterns of Distributed Systems", 2023, "Follower Reads"; Terry et al., PDIS 1994
 * (sessions); Corbett et al., "Spanner", OSDI 2012, section 4.2 (bounded staleness).
 *
 *     read --(fresh enough)------------------------------> serve
 *       \---(not yet)---> waiting --(caught up)----------> serve
 *        \                     \---(waitMaxMs passed)----> forward, or refuse
 *         \--(position lost in a failover)---------------> refuse: lost
 *
 * These reads are never linearizable. That requires confirming the leader after the read starts; see `consensus/raft`.
 *
 * The class does no I/O. O(waiting reads) per step.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

/** A replica that can report how far it is readable, such as a `LogReplica`. */
export interface ReadableReplica<P> {
  /** The position up to which records are visible to readers. */
  readonly shown: P;
  relationTo(position: P): 'has' | 'behind' | 'lost';
  readonly status: {
    readonly role: string;
    readonly leader: string | undefined;
    readonly freshAsOf: Instant | undefined;
  };
}

export interface FollowerReadsOptions<P> {
  readonly replica: ReadableReplica<P>;
  /** Maximum number of waiting reads. Further ones are refused as `full`. Default 1000. */
  readonly waitingMax?: number;
}

export type FollowerReadsInput<P> =
  | {
      readonly kind: 'read';
      /** Must be unique among the waiting reads. */
      readonly id: number;
      /** Serve the read only once this position is visible. */
      readonly position?: P;
      /** Serve the read only if everything acknowledged more than this long ago is visible. */
      readonly staleMaxMs?: number;
      /** How long to wait for the replica to catch up. With 0, the read does not wait. */
      readonly waitMaxMs: number;
      readonly otherwise: 'refuse' | 'forward';
    }
  /** The replica has advanced, heard from its leader, or changed its role. */
  | { readonly kind: 'progress' }
  /** The caller no longer wants the read. */
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'tick' };

/**
 * Why a read was refused. `behind`, `stale`: the replica did not catch up in time. `lost`: a failover lost records that
 * the client had read or written, so it must start a new session. `full`: too many reads are waiting.
 */
export type ReadRefusal = 'behind' | 'stale' | 'lost' | 'full';

export type FollowerReadsEffect<P> =
  /** Serve the read locally now, and add `position` to the session token. */
  | { readonly kind: 'serve'; readonly id: number; readonly position: P }
  | { readonly kind: 'forward'; readonly id: number; readonly leader: string }
  | { readonly kind: 'refuse'; readonly id: number; readonly why: ReadRefusal };

type Read<P> = FollowerReadsInput<P> & { readonly kind: 'read' };

/**
 * Decides whether a follower serves, delays, forwards or refuses each read.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/requests/read-barriers.ts.
 */
export class FollowerReads<P> {
  readonly #replica: ReadableReplica<P>;
  readonly #waitingMax: number;
  readonly #waiting = new Map<number, { readonly read: Read<P>; readonly dueAt: Instant }>();

  constructor(options: FollowerReadsOptions<P>) {
    this.#replica = options.replica;
    this.#waitingMax = options.waitingMax ?? 1000;
  }

  get size(): number {
    return this.#waiting.size;
  }

  get deadline(): Instant | undefined {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { dueAt } of this.#waiting.values()) earliest = Math.min(earliest, dueAt);
    return earliest === Number.POSITIVE_INFINITY ? undefined : Instant.of(earliest);
  }

  step(input: FollowerReadsInput<P>, now: Instant, out: FollowerReadsEffect<P>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'read':
        return this.#read(input, now, out);
      case 'progress':
      case 'tick':
        return this.#review(now, out);
      case 'cancel':
        this.#waiting.delete(input.id);
    }
  }

  #read(read: Read<P>, now: Instant, out: FollowerReadsEffect<P>[]): void {
    const { staleMaxMs = 0, waitMaxMs } = read;
    assert(staleMaxMs >= 0, `staleMaxMs must be >= 0, not ${staleMaxMs}`);
    assert(waitMaxMs >= 0, `waitMaxMs must be >= 0, not ${waitMaxMs}`);
    assert(!this.#waiting.has(read.id), `read ${read.id} is already waiting; read ids must be unique`);
    const blocker = this.#blocker(read, now);
    if (blocker === undefined || blocker === 'lost' || read.waitMaxMs <= 0) return this.#end(read, blocker, out);
    if (this.#waiting.size >= this.#waitingMax) return void out.push({ kind: 'refuse', id: read.id, why: 'full' });
    this.#waiting.set(read.id, { read, dueAt: Instant.add(now, read.waitMaxMs) });
  }

  #review(now: Instant, out: FollowerReadsEffect<P>[]): void {
    for (const [id, { read, dueAt }] of this.#waiting) {
      const blocker = this.#blocker(read, now);
      if (blocker !== undefined && blocker !== 'lost' && now < dueAt) continue;
      this.#waiting.delete(id);
      this.#end(read, blocker, out);
    }
  }

  /** Returns why the read cannot be served yet, or undefined if it can. */
  #blocker({ position, staleMaxMs }: Read<P>, now: Instant): 'behind' | 'stale' | 'lost' | undefined {
    if (position !== undefined) {
      const relation = this.#replica.relationTo(position);
      if (relation !== 'has') return relation;
    }
    const freshAsOf = this.#replica.status.freshAsOf ?? Number.NEGATIVE_INFINITY;
    return staleMaxMs !== undefined && now - freshAsOf > staleMaxMs ? 'stale' : undefined;
  }

  #end({ id, otherwise }: Read<P>, blocker: ReadRefusal | undefined, out: FollowerReadsEffect<P>[]): void {
    if (blocker === undefined) return void out.push({ kind: 'serve', id, position: this.#replica.shown });
    const { role, leader } = this.#replica.status;
    const canForward = otherwise === 'forward' && blocker !== 'lost' && role !== 'leader' && leader !== undefined;
    if (canForward) out.push({ kind: 'forward', id, leader });
    else out.push({ kind: 'refuse', id, why: blocker });
  }
}
