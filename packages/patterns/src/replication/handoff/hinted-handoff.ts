/**
 * Hinted handoff: a node stores writes (hints) for a replica that is down, and replays them when it is back. DeCandia
 * et al., "Dynamo", SOSP 2007, section 4.6; Joshi, "Patterns of Distributed Systems", 2023.
 *
 *     store --(room)--> waiting --(target up, its turn)--> sent --delivered--> gone
 *       |                 ^ \                               |
 *       v                 |  \--(too old)--> discarded      | failed, or timed out
 *    refused              +---------------------------------+
 *
 * Hints shorten the time for which replicas diverge, but guarantee nothing: they are lost with the node that stores
 * them. No hint is dropped silently. A refused or expired hint opens a gap for its target, which only anti-entropy
 * (`repaired`) closes.
 *
 * A hint that arrives after a later deletion's tombstone has been collected resurrects the deleted value. Hints
 * therefore expire before tombstones do. Stores that do not collect tombstones by time must check `oldestAt` (scylladb
 * #23712).
 *
 * The class does no I/O, and the driver stores the hints' payloads. Memory is bounded by the count and size limits,
 * `targetsMax` and `syncPointsMax`, plus one record per node that is up. O(targets + nodes that are up) per step, and
 * O(1) per hint.
 */
import { assert, Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { HandoffThrottle } from './handoff-throttle.ts';
import type {
  HintedHandoffEffect,
  HintedHandoffInput,
  HintedHandoffOptions,
  HintGap,
  HintRefusal,
} from './handoff-types.ts';
import { type Hint, HintQueue } from './hint-queue.ts';
import { SyncPoints } from './sync-points.ts';

interface Target {
  readonly name: string;
  readonly queue: HintQueue;
  readonly pace: HandoffThrottle;
  isUp: boolean;
  failures: number;
  backoffUntil: Instant;
}

/** Tracks the writes stored for unreachable replicas, and schedules their replay. */
export class HintedHandoff {
  readonly #options: HintedHandoffOptions;
  readonly #targets = new Map<string, Target>();
  readonly #hints = new Map<number, Hint>();
  readonly #gaps = new Map<string, HintGap>();
  readonly #syncPoints: SyncPoints;
  #serial = 0;
  #sizeBytes = 0;
  /** The number of targets with stored hints. Targets without any do not count towards `targetsMax`. */
  #targetsWithHints = 0;

  constructor(options: HintedHandoffOptions) {
    const {
      countMax,
      sizeBytesMax,
      targetCountMax,
      targetSizeBytesMax,
      ttlMs,
      tombstoneGraceMs,
      windowMs,
      answerMs,
      backoffMs,
    } = options;
    const { inFlightMax = 64, targetsMax = 1024 } = options;
    const bounds = {
      ...{ countMax, sizeBytesMax, targetCountMax, targetSizeBytesMax, windowMs, answerMs, backoffMs },
      ...{ inFlightMax, targetsMax },
    };
    for (const [name, value] of Object.entries(bounds))
      if (!(value > 0)) throw new RangeError(`${name} must be above 0, not ${value}`);
    if (!(ttlMs < tombstoneGraceMs) && tombstoneGraceMs !== Number.POSITIVE_INFINITY)
      throw new RangeError(
        `ttlMs must be below tombstoneGraceMs (${tombstoneGraceMs}), or hints could resurrect deleted data; got ${ttlMs}`,
      );
    if (!(answerMs < ttlMs && windowMs <= ttlMs))
      throw new RangeError(`answerMs and windowMs must be within ttlMs (${ttlMs})`);
    this.#options = options;
    this.#syncPoints = new SyncPoints(options.syncPointsMax ?? 16);
  }

  get count(): number {
    return this.#hints.size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The write time of the oldest hint. Tombstones from that time or later must not be collected yet. */
  get oldestAt(): Instant | undefined {
    let oldest: Instant | undefined;
    for (const { queue } of this.#targets.values()) {
      const at = queue.oldest?.writtenAt;
      if (at !== undefined && (oldest === undefined || at < oldest)) oldest = at;
    }
    return oldest;
  }

  /** The targets that have missed writes and need anti-entropy. */
  get gaps(): readonly HintGap[] {
    return [...this.#gaps.values()];
  }

  /** The current replay rate for a target, or undefined if the target is not tracked. */
  bytesPerSecond(target: string): number | undefined {
    return this.#targets.get(target)?.pace.bytesPerSecond;
  }

  get deadline(): Instant | undefined {
    let earliest = Number.POSITIVE_INFINITY;
    for (const target of this.#targets.values()) earliest = Math.min(earliest, this.#deadlineOf(target));
    return earliest === Number.POSITIVE_INFINITY ? undefined : Instant.of(earliest);
  }

  step(input: HintedHandoffInput, now: Instant, out: HintedHandoffEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'store':
        this.#store(input, now, out);
        break;
      case 'up':
      case 'down':
        this.#heard(input.target, input.kind === 'up', now);
        break;
      case 'delivered':
        this.#delivered(input.id, now, out);
        break;
      case 'failed':
        this.#failed(this.#hints.get(input.id), now);
        break;
      case 'withdrawn':
        if (this.#hints.has(input.id)) this.#settle(this.#hints.get(input.id)!, 'removed', out);
        break;
      case 'removed':
        this.#removed(input.target, out);
        break;
      case 'repaired':
        if ((this.#gaps.get(input.target)?.until ?? input.begunAt) < input.begunAt) this.#gaps.delete(input.target);
        break;
      case 'sync-point':
        this.#syncPoints.add(input.id, this.#serial, this.#hints.size, out);
        break;
      case 'tick':
        break;
    }
    for (const target of this.#targets.values()) this.#serve(target, now, out);
  }

  #store(input: HintedHandoffInput & { readonly kind: 'store' }, now: Instant, out: HintedHandoffEffect[]): void {
    const { id, target: name, sizeBytes, ageMs = 0 } = input;
    assert(sizeBytes >= 0, `sizeBytes must be >= 0, not ${sizeBytes}`);
    assert(ageMs >= 0, `ageMs must be >= 0, not ${ageMs}`);
    assert(!this.#hints.has(id), `hint ${id} is already stored; hint ids must be unique`);
    const why = this.#refusal(name, sizeBytes, ageMs, now);
    if (why !== undefined) {
      out.push({ kind: 'refused', id, target: name, why });
      return this.#gap(name, sizeBytes, now, out);
    }
    const writtenAt = Instant.add(now, -ageMs);
    this.#serial += 1;
    const hint: Hint = { id, target: name, sizeBytes, writtenAt, serial: this.#serial, state: 'waiting', sentAt: now };
    this.#hints.set(id, hint);
    this.#sizeBytes += sizeBytes;
    const { queue } = this.#target(name);
    if (queue.count === 0) this.#targetsWithHints += 1;
    queue.add(hint);
    out.push({ kind: 'keep', id, target: name });
  }

  #refusal(name: string, sizeBytes: number, ageMs: number, now: Instant): HintRefusal | undefined {
    const {
      countMax,
      sizeBytesMax,
      targetCountMax,
      targetSizeBytesMax,
      windowMs,
      ttlMs,
      targetsMax = 1024,
    } = this.#options;
    if (ageMs >= ttlMs - this.#options.answerMs) return 'too-old';
    if (this.#hints.size >= countMax || this.#sizeBytes + sizeBytes > sizeBytesMax) return 'full';
    const queue = this.#targets.get(name)?.queue;
    if (queue === undefined || queue.count === 0) {
      if (this.#targetsWithHints >= targetsMax) return 'too-many-targets';
      return sizeBytes > targetSizeBytesMax ? 'target-full' : undefined;
    }
    if (queue.count >= targetCountMax || queue.sizeBytes + sizeBytes > targetSizeBytesMax) return 'target-full';
    // Use the age of the oldest hint, not the current downtime, so that a flapping node does not restart its hint
    // window (CASSANDRA-14309).
    const oldestAt = queue.oldest?.writtenAt;
    return ageMs === 0 && oldestAt !== undefined && now - oldestAt > windowMs ? 'window' : undefined;
  }

  #target(name: string): Target {
    const known = this.#targets.get(name);
    if (known !== undefined) return known;
    const target: Target = {
      name,
      queue: new HintQueue(),
      pace: new HandoffThrottle(this.#options.pace),
      isUp: false,
      failures: 0,
      backoffUntil: Instant.of(Number.NEGATIVE_INFINITY),
    };
    this.#targets.set(name, target);
    return target;
  }

  #heard(name: string, isUp: boolean, now: Instant): void {
    if (!this.#targets.has(name) && !isUp) return;
    const target = this.#target(name);
    if (isUp && !target.isUp) {
      target.pace.restart();
      target.failures = 0;
      target.backoffUntil = now;
    }
    target.isUp = isUp;
    // Requeue the hints in flight to a target that went down, rather than wait for their timeouts.
    if (!isUp) for (const hint of [...target.queue.inFlight()]) target.queue.requeue(hint);
  }

  #delivered(id: number, now: Instant, out: HintedHandoffEffect[]): void {
    const hint = this.#hints.get(id);
    const target = hint === undefined ? undefined : this.#targets.get(hint.target);
    if (hint === undefined || target === undefined) return;
    target.failures = 0;
    if (hint.state === 'sent') target.pace.took(now - hint.sentAt, now);
    this.#settle(hint, 'delivered', out);
  }

  #failed(hint: Hint | undefined, now: Instant): void {
    const target = hint === undefined ? undefined : this.#targets.get(hint.target);
    if (hint?.state !== 'sent' || target === undefined) return;
    target.queue.requeue(hint);
    target.pace.failed(now);
    // Count only the first of several concurrent failures towards the backoff.
    if (now < target.backoffUntil) return;
    target.backoffUntil = Instant.add(now, this.#options.backoffMs * 2 ** Math.min(6, target.failures));
    target.failures += 1;
  }

  #removed(name: string, out: HintedHandoffEffect[]): void {
    const target = this.#targets.get(name);
    for (const hint of target === undefined ? [] : [...target.queue.all()]) this.#settle(hint, 'removed', out);
    this.#targets.delete(name);
    this.#gaps.delete(name);
  }

  #serve(target: Target, now: Instant, out: HintedHandoffEffect[]): void {
    const { ttlMs, answerMs, inFlightMax = 64 } = this.#options;
    const { queue, pace, name } = target;
    for (const hint of queue.timedOut(answerMs, now)) this.#failed(hint, now);
    for (let old = queue.oldest; old !== undefined && now >= old.writtenAt + ttlMs; old = queue.oldest)
      this.#expire(old, now, out);
    while (target.isUp && now >= target.backoffUntil && queue.sent < inFlightMax && now >= pace.nextAt) {
      const hint = queue.next;
      if (hint === undefined) break;
      const remainingMs = hint.writtenAt + ttlMs - now;
      // The hint could expire in transit, so expire it now.
      if (remainingMs <= answerMs) {
        this.#expire(hint, now, out);
        continue;
      }
      queue.markSent(hint, now);
      pace.sent(hint.sizeBytes, now);
      out.push({ kind: 'deliver', id: hint.id, target: name, remainingMs });
    }
    if (queue.count === 0 && !target.isUp) this.#targets.delete(name);
  }

  #expire(hint: Hint, now: Instant, out: HintedHandoffEffect[]): void {
    this.#settle(hint, 'expired', out);
    this.#gap(hint.target, hint.sizeBytes, now, out);
  }

  #settle(hint: Hint, why: 'delivered' | 'expired' | 'removed', out: HintedHandoffEffect[]): void {
    const target = this.#targets.get(hint.target);
    target?.queue.settle(hint);
    if (target?.queue.count === 0) this.#targetsWithHints -= 1;
    this.#hints.delete(hint.id);
    this.#sizeBytes -= hint.sizeBytes;
    out.push({ kind: 'discard', id: hint.id, target: hint.target, why });
    this.#syncPoints.settled(hint.serial, why === 'delivered', out);
    if (target?.queue.count === 0) out.push({ kind: 'drained', target: hint.target });
  }

  #gap(target: string, sizeBytes: number, now: Instant, out: HintedHandoffEffect[]): void {
    const known = this.#gaps.get(target);
    if (known === undefined) out.push({ kind: 'gap', target });
    const { targetsMax = 1024 } = this.#options;
    // With too many gaps to track, the `gap` effect is repeated for every missed write instead.
    if (known === undefined && this.#gaps.size >= targetsMax) return;
    const { count, sizeBytes: before, since } = known ?? { count: 0, sizeBytes: 0, since: now };
    this.#gaps.set(target, { target, count: count + 1, sizeBytes: before + sizeBytes, since, until: now });
  }

  #deadlineOf({ queue, pace, isUp, backoffUntil }: Target): number {
    const { ttlMs, answerMs, inFlightMax = 64 } = this.#options;
    const expiresAt = (queue.oldest?.writtenAt ?? Number.POSITIVE_INFINITY) + ttlMs;
    let earliest = Math.min(expiresAt, queue.firstSentAt + answerMs);
    if (isUp && queue.next !== undefined && queue.sent < inFlightMax)
      earliest = Math.min(earliest, Math.max(backoffUntil, pace.nextAt));
    return earliest;
  }
}
