/**
 * Delivers changes to watchers in order and without gaps, from any revision that has not been compacted (Joshi,
 * "Patterns of Distributed Systems", State Watch). Notices are delivered only inside `flush`, never inside `watch`,
 * `pause`, `resume` or `cancel`.
 *
 *               flush               caught up
 *      waiting --------> behind ------------------> synced
 *                        |    ^                        |
 *        paused, or a    v    | resumed, or            | paused
 *     future revision  resting  revision reached       |
 *                        ^-----------------------------+
 *
 * Synced watchers of the same key or range form a group, whose events are collected once. A paused watcher leaves its
 * group and keeps only its next revision. When resumed, it reads the log in batches until it has caught up. A slow
 * watcher therefore needs no buffer and misses nothing, unless the log is compacted past its position, in which case it
 * is cancelled with `compacted`.
 *
 * A change costs O(log ranges + matching groups + matching watchers). A watcher costs one record.
 */
import { assert } from '../base/index.ts';
import type { RevisionLog } from './revision-log.ts';
import { WatchGroups } from './watch-groups.ts';
import {
  type CancelReason,
  covers,
  removeAt,
  Watcher,
  type WatcherHost,
  type WatchGroup,
  type WatchNotice,
  type WatchRange,
} from './watcher.ts';

/** The store being watched. Its log must contain all changes up to `revision`. Later ones are not delivered yet. */
export interface WatchSource<E extends { readonly revision: number }> {
  readonly revision: number;
  /** Changes below this revision may have been removed from the log. */
  readonly compactRevision: number;
  readonly log: RevisionLog<E>;
  /** Whether the store has skipped this revision. A watcher that starts there is cancelled with `compacted`. */
  isInGap?(revision: number): boolean;
}

export interface StateWatchOptions<E> {
  readonly keyOf: (event: E) => string;
  /** Maximum number of watchers. Further ones are cancelled with `too-many-watchers`. Default 100,000. */
  readonly watchersMax?: number;
  /** Maximum number of changes in one notice, rounded up to a whole revision. Default 1,024. */
  readonly noticeEventsMax?: number;
  /**
   * Roughly the most changes that one `flush` scans for watchers that keep up, or for one that catches up. A larger
   * revision is collected over several flushes, and still delivered in one notice. Default: no limit.
   */
  readonly sliceEventsMax?: number;
  /** How many changes this one counts as in those limits, so that large values make smaller notices. Default 1. */
  readonly weigh?: (event: E) => number;
}

/** A batch of the log that is being scanned, and what has been found in it so far. */
interface Scan<T> {
  next: number;
  readonly until: number;
  readonly found: T[];
}

/** Delivers the changes of a versioned store to watchers, in order and without gaps. */
export class StateWatch<E extends { readonly revision: number }> implements WatcherHost<E> {
  readonly #keyOf: (event: E) => string;
  readonly #watchersMax: number;
  readonly #noticeEventsMax: number;
  readonly #sliceEventsMax: number;
  readonly #weigh: (event: E) => number;
  #source: WatchSource<E>;
  /** The unfinished batch of the synced watchers. No watcher joins a group meanwhile. */
  #scan: Scan<WatchGroup<E>> | undefined;
  /** The unfinished batches of watchers that are catching up. */
  readonly #replays = new Map<Watcher<E>, Scan<E>>();
  readonly #groups = new WatchGroups<E>();
  #created: Watcher<E>[] = [];
  /** The watchers that are catching up from the log. */
  readonly #behind: Watcher<E>[] = [];
  /** The watchers that are paused, or waiting for a future revision. */
  readonly #resting: Watcher<E>[] = [];
  /** A lower bound on the revisions that unpaused resting watchers are waiting for. */
  #nextDue = Number.POSITIVE_INFINITY;
  #progress: Watcher<E>[] = [];
  /** The `created` and `canceled` notices that came due while their watcher was paused. */
  readonly #deferred = new Map<Watcher<E>, WatchNotice<E>[]>();
  /** The watchers with deferred notices that have been resumed since the last flush. */
  readonly #resumed = new Set<Watcher<E>>();
  #size = 0;
  /** The number of watchers that have not received `created` yet. */
  #waiting = 0;
  /** The log index up to which synced watchers have been notified. */
  #place: number;
  /** The revision that corresponds to `#place`. */
  #told: number;
  /** The round-robin position among the watchers that are catching up. */
  #turn = 0;
  /** The exceptions that watchers threw during this flush. */
  #failures: unknown[] = [];

  constructor(source: WatchSource<E>, options: StateWatchOptions<E>) {
    this.#source = source;
    this.#keyOf = options.keyOf;
    this.#watchersMax = options.watchersMax ?? 100_000;
    this.#noticeEventsMax = options.noticeEventsMax ?? 1024;
    assert(this.#watchersMax >= 1, `watchersMax must be >= 1, not ${options.watchersMax}`);
    assert(this.#noticeEventsMax >= 1, `noticeEventsMax must be >= 1, not ${options.noticeEventsMax}`);
    this.#sliceEventsMax = options.sliceEventsMax ?? Number.POSITIVE_INFINITY;
    assert(this.#sliceEventsMax >= 1, `sliceEventsMax must be >= 1, not ${options.sliceEventsMax}`);
    this.#weigh = options.weigh ?? (() => 1);
    this.#place = this.#committedEnd;
    this.#told = source.revision;
  }

  get size(): number {
    return this.#size;
  }

  /** The revision up to which synced watchers have been notified. */
  get told(): number {
    return this.#told;
  }

  /** Starts a watcher at revision `from`. With 0, it starts after the current revision. */
  watch(range: WatchRange, from: number, deliver: (notice: WatchNotice<E>) => void): Watcher<E> {
    assert(!Number.isNaN(from), 'from must be a revision, not NaN');
    const next = from <= 0 ? this.#source.revision + 1 : from;
    const watcher = new Watcher<E>(this, range, next, deliver);
    this.#created.push(watcher);
    this.#size += 1;
    this.#waiting += 1;
    return watcher;
  }

  /** Switches to another source with the same history, for example after installing a snapshot. */
  rebase(source: WatchSource<E>): void {
    this.#source = source;
    this.#unsyncAll();
  }

  /** Moves all synced watchers to `behind`, where each catches up from the log or is cancelled as `compacted`. */
  #unsyncAll(): void {
    for (const group of this.#groups.all()) {
      while (group.watchers.length > 0) this.fallBehind(group.watchers[group.watchers.length - 1]!);
    }
    this.#scan = undefined;
    this.#replays.clear();
    this.#place = this.#committedEnd;
    this.#told = this.#source.revision;
  }

  /** The log index after the last change of the source's revision. */
  get #committedEnd(): number {
    const { log, revision } = this.#source;
    return log.size === 0 || log.at(log.end - 1).revision <= revision ? log.end : log.seek(revision + 1);
  }

  /**
   * Delivers pending notices, scanning about `budget` changes for watchers that are catching up. Returns true if there
   * is more work, so that it should be called again.
   *
   * A watcher whose `deliver` throws is cancelled, and the exception is rethrown after all others have been notified.
   */
  flush(budget: number = 8192): boolean {
    this.#notifySynced();
    if (this.#place < this.#committedEnd) {
      this.#throwFailures();
      return true;
    }
    const created = this.#created;
    this.#created = [];
    for (const watcher of created) this.#announce(watcher);
    for (const watcher of [...this.#resumed]) this.#deliverDeferred(watcher);
    const more = this.#catchUp(budget);
    this.#answerProgress();
    this.#throwFailures();
    return more || this.#created.length > 0 || this.#resumed.size > 0;
  }

  /** Queues a progress notice. Called by `Watcher`. */
  wantsProgress(watcher: Watcher<E>): void {
    if (!watcher.progressWanted) this.#progress.push(watcher);
    watcher.progressWanted = true;
  }

  /** Removes a synced watcher from its group. Called by `Watcher`. */
  fallBehind(watcher: Watcher<E>): void {
    if (watcher.state !== 'synced') return;
    watcher.next = Math.max(watcher.next, this.#told + 1);
    this.#groups.leave(watcher);
    this.#enlist(watcher, 'behind');
  }

  /** Lets a resting watcher catch up. Called by `Watcher`. */
  wake(watcher: Watcher<E>): void {
    if (this.#deferred.has(watcher)) this.#resumed.add(watcher);
    if (watcher.state !== 'resting') return;
    this.#delist(watcher);
    this.#enlist(watcher, 'behind');
  }

  /** Cancels a watcher without a notice. Called by `Watcher`. */
  remove(watcher: Watcher<E>): void {
    this.#deferred.delete(watcher);
    this.#resumed.delete(watcher);
    this.#detach(watcher);
  }

  #detach(watcher: Watcher<E>): void {
    if (watcher.state === 'canceled') return;
    if (watcher.state === 'synced') this.#groups.leave(watcher);
    else if (watcher.state === 'waiting') this.#waiting -= 1;
    else this.#delist(watcher);
    watcher.state = 'canceled';
    this.#size -= 1;
  }

  /** Delivers a notice. A watcher that throws has missed it and is cancelled; the others are unaffected. */
  #tell(watcher: Watcher<E>, notice: WatchNotice<E>): void {
    try {
      watcher.tell(notice);
    } catch (error) {
      this.remove(watcher);
      this.#failures.push(error);
    }
  }

  /** Delivers `created` or `canceled`, or defers it if the watcher is paused. */
  #tellOrDefer(watcher: Watcher<E>, notice: WatchNotice<E>): void {
    if (watcher.paused) this.#deferred.set(watcher, [...(this.#deferred.get(watcher) ?? []), notice]);
    else this.#tell(watcher, notice);
  }

  #deliverDeferred(watcher: Watcher<E>): void {
    this.#resumed.delete(watcher);
    // The watcher may pause or cancel itself in each delivery.
    while (!watcher.paused && this.#deferred.has(watcher)) {
      const notices = this.#deferred.get(watcher)!;
      if (notices.length === 1) this.#deferred.delete(watcher);
      this.#tell(watcher, notices.shift()!);
    }
  }

  #throwFailures(): void {
    const failures = this.#failures;
    if (failures.length === 0) return;
    this.#failures = [];
    throw failures.length === 1 ? failures[0] : new AggregateError(failures, 'several watchers threw');
  }

  /** Delivers new changes to all groups, one batch of the log at a time. */
  #notifySynced(): void {
    const { log } = this.#source;
    let left = this.#sliceEventsMax;
    while (this.#place < this.#committedEnd) {
      // Some undelivered changes have been compacted.
      if (this.#place < log.first) return this.#unsyncAll();
      if (this.#groups.isEmpty) {
        this.#scan = undefined;
        this.#place = this.#committedEnd;
        break;
      }
      this.#scan ??= { next: this.#place, until: this.#batchEnd(this.#place), found: [] };
      const scan = this.#scan;
      const { until, found: hit } = scan;
      const gather = (group: WatchGroup<E>, event: E): void => {
        if (group.batch.length === 0) hit.push(group);
        group.batch.push(event);
      };
      for (; scan.next < until; scan.next++) {
        if (left <= 0) return;
        const event = log.at(scan.next);
        left -= this.#weigh(event);
        this.#groups.find(this.#keyOf(event), (group) => gather(group, event));
      }
      this.#scan = undefined;
      const { revision } = log.at(until - 1);
      for (const group of hit) this.#notifyGroup(group, revision);
      this.#place = until;
      this.#told = revision;
    }
    this.#told = this.#source.revision;
  }

  #notifyGroup(group: WatchGroup<E>, revision: number): void {
    const events = group.batch;
    group.batch = [];
    const notice: WatchNotice<E> = { kind: 'events', revision, events };
    // Iterate backwards, because a watcher may leave during delivery. `next` detects one that is swapped into the gap
    // after it was already notified.
    for (let i = group.watchers.length - 1; i >= 0; i--) {
      const watcher = group.watchers[i];
      if (watcher === undefined || watcher.next > revision) continue;
      watcher.next = revision + 1;
      this.#tell(watcher, notice);
    }
  }

  /** Returns the end of the batch that starts at `from`, extended to complete its last revision. */
  #batchEnd(from: number): number {
    const { log } = this.#source;
    const end = this.#committedEnd;
    let until = from;
    for (let left = this.#noticeEventsMax; left > 0 && until < end; until++) left -= this.#weigh(log.at(until));
    return until === end ? end : log.seek(log.at(until - 1).revision + 1);
  }

  #announce(watcher: Watcher<E>): void {
    if (watcher.state === 'canceled') return;
    const { low, high, single } = watcher.range;
    const empty = !single && high !== undefined && low >= high;
    this.#waiting -= 1;
    // Count only the watchers announced so far, so that the earliest ones are admitted.
    const refused = this.#size - this.#waiting > this.#watchersMax;
    this.#enlist(watcher, 'behind');
    this.#tellOrDefer(watcher, { kind: 'created', revision: this.#told });
    if (empty) this.#cancel(watcher, 'empty-range');
    else if (refused) this.#cancel(watcher, 'too-many-watchers');
  }

  #cancel(watcher: Watcher<E>, why: CancelReason): void {
    if (watcher.state === 'canceled') return;
    this.#detach(watcher);
    this.#tellOrDefer(watcher, { kind: 'canceled', revision: this.#told, why });
  }

  /** Advances the lagging watchers round-robin, one batch each. Returns whether any is still behind. */
  #catchUp(budget: number): boolean {
    if (this.#nextDue <= this.#told + 1) this.#wakeDue();
    let left = budget;
    while (this.#behind.length > 0 && left > 0) {
      if (this.#turn >= this.#behind.length) this.#turn = 0;
      const watcher = this.#behind[this.#turn]!;
      left -= this.#step(watcher);
      // If the watcher left the list, another has been swapped into its position.
      if (this.#behind[this.#turn] === watcher) this.#turn += 1;
    }
    return this.#behind.length > 0;
  }

  #wakeDue(): void {
    this.#nextDue = Number.POSITIVE_INFINITY;
    for (const watcher of [...this.#resting]) {
      if (watcher.paused) continue;
      if (watcher.next <= this.#told + 1) this.wake(watcher);
      else this.#nextDue = Math.min(this.#nextDue, watcher.next);
    }
  }

  /** Advances one watcher by one batch. Returns roughly the number of changes scanned, and at least 1. */
  #step(watcher: Watcher<E>): number {
    if (watcher.paused || watcher.next > this.#told + 1) {
      this.#delist(watcher);
      this.#enlist(watcher, 'resting');
      if (!watcher.paused) this.#nextDue = Math.min(this.#nextDue, watcher.next);
    } else if (this.#deferred.has(watcher)) this.#deliverDeferred(watcher);
    else if (watcher.next < this.#source.compactRevision || this.#source.isInGap?.(watcher.next) === true)
      this.#cancel(watcher, 'compacted');
    else if (watcher.next === this.#told + 1) {
      this.#delist(watcher);
      this.#join(watcher);
    } else return this.#replayBatch(watcher);
    return 1;
  }

  #replayBatch(watcher: Watcher<E>): number {
    const { log } = this.#source;
    const from = log.seek(watcher.next);
    const scan = this.#replays.get(watcher) ?? { next: from, until: this.#batchEnd(from), found: [] };
    const { until, found: events } = scan;
    let scanned = 0;
    for (; scan.next < until; scan.next++) {
      if (scanned >= this.#sliceEventsMax) {
        this.#replays.set(watcher, scan);
        return scanned;
      }
      const event = log.at(scan.next);
      scanned += this.#weigh(event);
      if (covers(watcher.range, this.#keyOf(event))) events.push(event);
    }
    this.#replays.delete(watcher);
    const revision = until === this.#place ? this.#told : log.at(until - 1).revision;
    watcher.next = revision + 1;
    if (watcher.next === this.#told + 1) {
      this.#delist(watcher);
      this.#join(watcher);
    }
    if (events.length > 0) this.#tell(watcher, { kind: 'events', revision, events });
    return scanned + 1;
  }

  /** Sends the requested progress notices. A watcher that has not caught up gets its notice in a later flush. */
  #answerProgress(): void {
    if (this.#progress.length === 0) return;
    const asked = this.#progress;
    this.#progress = [];
    for (const watcher of asked) {
      if (watcher.state === 'canceled') continue;
      const caughtUp = watcher.state === 'synced' || (watcher.state === 'resting' && watcher.next > this.#told);
      if (!caughtUp || watcher.paused || this.#deferred.has(watcher)) {
        this.#progress.push(watcher);
        continue;
      }
      watcher.progressWanted = false;
      this.#tell(watcher, { kind: 'progress', revision: this.#told });
    }
  }

  #enlist(watcher: Watcher<E>, state: 'behind' | 'resting'): void {
    const list = state === 'behind' ? this.#behind : this.#resting;
    watcher.state = state;
    watcher.place = list.length;
    list.push(watcher);
  }

  #delist(watcher: Watcher<E>): void {
    this.#replays.delete(watcher);
    removeAt(watcher.state === 'behind' ? this.#behind : this.#resting, watcher.place);
  }

  #join(watcher: Watcher<E>): void {
    watcher.state = 'synced';
    this.#groups.join(watcher);
  }
}
