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

/** The store being watched. Its log must contain either all changes of a revision or none. */
export interface WatchSource<E extends { readonly revision: number }> {
  readonly revision: number;
  /** Changes below this revision may have been removed from the log. */
  readonly compactRevision: number;
  readonly log: RevisionLog<E>;
}

export interface StateWatchOptions<E> {
  readonly keyOf: (event: E) => string;
  /** Maximum number of watchers. Further ones are cancelled with `too-many-watchers`. Default 100,000. */
  readonly watchersMax?: number;
  /** Maximum number of changes in one notice, rounded up to a whole revision. Default 1,024. */
  readonly noticeEventsMax?: number;
}

/** Delivers the changes of a versioned store to watchers, in order and without gaps. */
export class StateWatch<E extends { readonly revision: number }> implements WatcherHost<E> {
  readonly #keyOf: (event: E) => string;
  readonly #watchersMax: number;
  readonly #noticeEventsMax: number;
  #source: WatchSource<E>;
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
    this.#place = source.log.end;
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
    this.#place = this.#source.log.end;
    this.#told = this.#source.revision;
  }

  /**
   * Delivers pending notices, scanning about `budget` changes for watchers that are catching up. Returns true if there
   * is more work, so that it should be called again.
   *
   * A watcher whose `deliver` throws is cancelled, and the exception is rethrown after all others have been notified.
   */
  flush(budget: number = 8192): boolean {
    this.#notifySynced();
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
    while (this.#place < log.end) {
      // Some undelivered changes have been compacted.
      if (this.#place < log.first) return this.#unsyncAll();
      const until = this.#batchEnd(this.#place, this.#noticeEventsMax);
      const hit: WatchGroup<E>[] = [];
      const gather = (group: WatchGroup<E>, event: E): void => {
        if (group.batch.length === 0) hit.push(group);
        group.batch.push(event);
      };
      for (let place = this.#place; place < until; place++) {
        const event = log.at(place);
        this.#groups.find(this.#keyOf(event), (group) => gather(group, event));
      }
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

  /** Returns the end of a batch of `events` changes starting at `from`, extended to complete its last revision. */
  #batchEnd(from: number, events: number): number {
    const { log } = this.#source;
    let until = Math.min(from + events, log.end);
    const { revision } = log.at(until - 1);
    while (until < log.end && log.at(until).revision === revision) until += 1;
    return until;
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
    else if (watcher.next < this.#source.compactRevision) this.#cancel(watcher, 'compacted');
    else if (watcher.next === this.#told + 1) {
      this.#delist(watcher);
      this.#join(watcher);
    } else return this.#replayBatch(watcher);
    return 1;
  }

  #replayBatch(watcher: Watcher<E>): number {
    const { log } = this.#source;
    const from = log.seek(watcher.next);
    const until = from === log.end ? from : this.#batchEnd(from, this.#noticeEventsMax);
    const events: E[] = [];
    for (let place = from; place < until; place++) {
      const event = log.at(place);
      if (covers(watcher.range, this.#keyOf(event))) events.push(event);
    }
    const revision = until === log.end ? this.#told : log.at(until - 1).revision;
    watcher.next = revision + 1;
    if (watcher.next === this.#told + 1) {
      this.#delist(watcher);
      this.#join(watcher);
    }
    if (events.length > 0) this.#tell(watcher, { kind: 'events', revision, events });
    return until - from + 1;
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
    removeAt(watcher.state === 'behind' ? this.#behind : this.#resting, watcher.place);
  }

  #join(watcher: Watcher<E>): void {
    watcher.state = 'synced';
    this.#groups.join(watcher);
  }
}
