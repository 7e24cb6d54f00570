/**
 * Multi-leader replication: every leader accepts writes, and changes propagate along links until all leaders have them.
 * Petersen, Spreitzer, Terry, Theimer, Demers, "Flexible Update Propagation for Weakly Consistent Replication" (Bayou),
 * SOSP 1997; Kleppmann, "Designing Data-Intensive Applications", 2017, chapter 5, for topologies.
 *
 * Each leader numbers its changes, and a version vector records exactly which ones it has. A duplicate that arrives by
 * another route is dropped and not forwarded. Changes therefore never loop, even if their origin has been removed
 * (compare MySQL bugs 25998 and 27808). Messages may be lost: neighbours periodically exchange version vectors
 * (`summary`) and resend what is missing.
 *
 *     write ----> own changes --push--> neighbours --apply, forward--> their neighbours …
 *     every summaryMs: "I have {a:7, b:3}" ---> the neighbour sends what is missing
 *     what is missing is no longer in the neighbour's backlog ---> copy-state, then `adopted`
 *
 * This kernel does not resolve conflicts; see `conflict.ts`. The changes of one leader arrive in order, but those of
 * different leaders in any order, so apply them by merging.
 *
 * The class does no I/O. It keeps at most `backlogMax` changes, and one counter per leader that ever existed. O(links)
 * per change, and O(backlog) for a summary that shows a gap.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { VectorClock } from '../time/index.ts';

/** A change made by the leader `origin`. Its `sequence` numbers start at 1. */
export interface LeaderChange<T> {
  readonly origin: string;
  readonly sequence: number;
  readonly payload: T;
}

export type LeaderMessage<T> =
  /** `more` is set if further changes did not fit in this batch. */
  | { readonly kind: 'changes'; readonly changes: readonly LeaderChange<T>[]; readonly more: boolean }
  /** The sender's version vector. The recipient responds with the changes that the sender lacks. */
  | { readonly kind: 'summary'; readonly have: VectorClock }
  /** The changes up to `floor` are no longer in the sender's backlog, so the recipient must copy the whole state. */
  | { readonly kind: 'gone'; readonly floor: VectorClock };

export type MultiLeaderInput<T> =
  /**
   * A local write. Send this step's messages only once the write and `have` are durable, so that a crash cannot cause a
   * sequence number to be reused.
   */
  | { readonly kind: 'write'; readonly payload: T }
  | { readonly kind: 'message'; readonly from: string; readonly message: LeaderMessage<T> }
  /** A neighbour's whole state, with the version vector `have`, was merged into the local state. */
  | { readonly kind: 'adopted'; readonly have: VectorClock }
  /** The topology has changed. */
  | { readonly kind: 'links'; readonly links: readonly string[] }
  | { readonly kind: 'tick' };

export type MultiLeaderEffect<T> =
  | { readonly kind: 'send'; readonly to: string; readonly message: LeaderMessage<T> }
  /** Merge this new change into the local state. */
  | { readonly kind: 'apply'; readonly change: LeaderChange<T> }
  /** This leader is too far behind. Fetch this neighbour's whole state, merge it, and report `adopted`. */
  | { readonly kind: 'copy-state'; readonly from: string };

export interface MultiLeaderOptions {
  /**
   * A name and an epoch (`ActorId`). A leader that lost its disk needs a new epoch, or it would reuse sequence numbers.
   */
  readonly self: string;
  readonly links: readonly string[];
  /**
   * `all` forwards other leaders' changes (for rings, stars and trees). `own` sends only local changes (for a full
   * mesh), and relies on summaries to fill gaps.
   */
  readonly relay: 'all' | 'own';
  /** The interval between summaries. */
  readonly summaryMs: number;
  /** Maximum number of changes retained for lagging neighbours. Default 10,000. */
  readonly backlogMax?: number;
  /** Maximum number of changes in one message. Default 100. */
  readonly batchMax?: number;
  /** The version vector recovered from disk. */
  readonly have?: VectorClock;
}

interface Neighbour {
  /** The version vector in the neighbour's last summary. */
  confirmed: VectorClock;
  /** `confirmed`, plus the changes sent to or received from the neighbour since then. */
  assumed: VectorClock;
}

/**
 * Propagates changes between leaders in any topology, applying each exactly once.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/replication/replicator.ts.
 */
export class MultiLeader<T> {
  readonly #options: MultiLeaderOptions;
  readonly #neighbours = new Map<string, Neighbour>();
  /** In order of arrival, so each leader's changes are in ascending order. */
  #backlog: LeaderChange<T>[] = [];
  /** Changes up to this version vector may have been removed from the backlog. */
  #floor: VectorClock;
  #have: VectorClock;
  #summaryAt: Instant = Instant.of(0);

  constructor(options: MultiLeaderOptions) {
    const { summaryMs, backlogMax = 10_000, batchMax = 100 } = options;
    assert(summaryMs > 0, `summaryMs must be > 0, not ${summaryMs}`);
    assert(backlogMax >= 0, `backlogMax must be >= 0, not ${backlogMax}`);
    // Empty batches would be requested again in an endless loop.
    assert(batchMax >= 1, `batchMax must be >= 1, not ${batchMax}`);
    this.#options = options;
    this.#have = options.have ?? VectorClock.empty;
    this.#floor = this.#have;
    this.#link(options.links);
  }

  /** The local version vector: the number of changes received from each leader. */
  get have(): VectorClock {
    return this.#have;
  }

  get backlogSize(): number {
    return this.#backlog.length;
  }

  get deadline(): Instant {
    return this.#summaryAt;
  }

  step(input: MultiLeaderInput<T>, now: Instant, out: MultiLeaderEffect<T>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'write': {
        const { self: origin } = this.#options;
        const change = { origin, sequence: this.#have.get(origin) + 1, payload: input.payload };
        this.#take(change);
        return this.#push([change], undefined, out);
      }
      case 'message':
        return this.#message(input.from, input.message, out);
      case 'adopted':
        this.#have = this.#have.merge(input.have);
        this.#floor = this.#floor.merge(input.have);
        return this.#summarise(out);
      case 'links':
        this.#link(input.links);
        return this.#summarise(out);
      case 'tick':
        if (now < this.#summaryAt) return;
        this.#summaryAt = Instant.add(now, this.#options.summaryMs);
        return this.#summarise(out);
    }
  }

  #message(from: string, message: LeaderMessage<T>, out: MultiLeaderEffect<T>[]): void {
    const neighbour = this.#neighbours.get(from);
    // Ignore a leader that is not currently a neighbour. If it becomes one, summaries recover what was dropped.
    if (neighbour === undefined) return;
    switch (message.kind) {
      case 'changes':
        return this.#changes(from, neighbour, message.changes, message.more, out);
      case 'summary':
        // Replace rather than merge: the neighbour may have crashed and lost changes that were not durable.
        neighbour.confirmed = message.have;
        neighbour.assumed = message.have;
        this.#trim();
        return this.#sendMissing(from, neighbour, out);
      case 'gone':
        // This may be a late response to an old summary, and the gap may have been filled since.
        if (!this.#have.descends(message.floor)) out.push({ kind: 'copy-state', from });
        return;
    }
  }

  #changes(
    from: string,
    neighbour: Neighbour,
    changes: readonly LeaderChange<T>[],
    more: boolean,
    out: MultiLeaderEffect<T>[],
  ): void {
    const fresh: LeaderChange<T>[] = [];
    let hasGap = false;
    for (const change of changes) {
      neighbour.assumed = withChange(neighbour.assumed, change);
      const next = this.#have.get(change.origin) + 1;
      if (change.sequence > next) hasGap = true;
      if (change.sequence !== next) continue;
      this.#take(change);
      fresh.push(change);
      out.push({ kind: 'apply', change });
    }
    if (hasGap || more) out.push({ kind: 'send', to: from, message: { kind: 'summary', have: this.#have } });
    if (this.#options.relay === 'all') this.#push(fresh, from, out);
  }

  #take(change: LeaderChange<T>): void {
    this.#have = withChange(this.#have, change);
    this.#backlog.push(change);
    if (this.#backlog.length > this.#backlogMax) this.#trim();
    // Evict the oldest changes. A neighbour that still lacks them must copy the whole state.
    while (this.#backlog.length > this.#backlogMax) this.#floor = withChange(this.#floor, this.#backlog.shift()!);
  }

  /** Sends changes to every neighbour except `source`, unless the neighbour is known to have them. */
  #push(changes: readonly LeaderChange<T>[], source: string | undefined, out: MultiLeaderEffect<T>[]): void {
    for (const [to, neighbour] of this.#neighbours) {
      if (to === source) continue;
      // A neighbour that lacks an earlier change would drop this one. Its next summary fetches both.
      const due = changes.filter(({ origin, sequence }) => {
        const isNext = origin !== to && neighbour.assumed.get(origin) === sequence - 1;
        if (isNext) neighbour.assumed = withChange(neighbour.assumed, { origin, sequence });
        return isNext;
      });
      if (due.length > 0) out.push({ kind: 'send', to, message: { kind: 'changes', changes: due, more: false } });
    }
  }

  #sendMissing(to: string, neighbour: Neighbour, out: MultiLeaderEffect<T>[]): void {
    if (neighbour.confirmed.descends(this.#have)) return;
    if (!neighbour.confirmed.descends(this.#floor))
      return void out.push({ kind: 'send', to, message: { kind: 'gone', floor: this.#floor } });
    const missing = this.#backlog.filter(({ origin, sequence }) => sequence > neighbour.confirmed.get(origin));
    const changes = missing.slice(0, this.#options.batchMax ?? 100);
    for (const change of changes) neighbour.assumed = withChange(neighbour.assumed, change);
    out.push({ kind: 'send', to, message: { kind: 'changes', changes, more: changes.length < missing.length } });
  }

  #summarise(out: MultiLeaderEffect<T>[]): void {
    for (const to of this.#neighbours.keys())
      out.push({ kind: 'send', to, message: { kind: 'summary', have: this.#have } });
  }

  /** Removes the changes that all neighbours have confirmed from the backlog. */
  #trim(): void {
    const needed = ({ origin, sequence }: LeaderChange<T>): boolean =>
      [...this.#neighbours.values()].some(({ confirmed }) => confirmed.get(origin) < sequence);
    const kept = this.#backlog.filter(needed);
    if (kept.length === this.#backlog.length) return;
    for (const change of this.#backlog) if (!needed(change)) this.#floor = withChange(this.#floor, change);
    this.#backlog = kept;
  }

  #link(links: readonly string[]): void {
    assert(!links.includes(this.#options.self), 'a leader must not be linked with itself');
    for (const gone of [...this.#neighbours.keys()].filter((one) => !links.includes(one)))
      this.#neighbours.delete(gone);
    for (const link of links)
      if (!this.#neighbours.has(link))
        this.#neighbours.set(link, { confirmed: VectorClock.empty, assumed: VectorClock.empty });
  }

  get #backlogMax(): number {
    return this.#options.backlogMax ?? 10_000;
  }
}

function withChange(
  clock: VectorClock,
  { origin, sequence }: { readonly origin: string; readonly sequence: number },
): VectorClock {
  const before = clock.get(origin);
  return sequence > before ? clock.advance(origin, sequence - before) : clock;
}
