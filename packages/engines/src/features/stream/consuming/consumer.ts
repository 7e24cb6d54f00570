/**
 * The loop of one consumer. In each round it loads some of the group's cursors, and with one request stores the
 * outcomes of its finished batches and claims the next ones. A claim lasts for one batch, so groups have no membership
 * to rebalance. New events are numbered in the same round trip. If the store can also load with that request, the next
 * round plans from its response.
 */
import { after, WakeableWait } from '@quorate/env/async';
import { type Instant, reasonOf } from '@quorate/patterns/base';
import {
  STREAM_HEADER,
  type StreamNews,
  type StreamWrite,
  type StreamWriteResult,
} from '../../../ports/stream-store.ts';
import { PendingSet } from '../../../runtime/async/pending-set.ts';
import { backoff } from '../../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../../runtime/async/time.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage, isTransient } from '../../../runtime/errors/classify.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import type { Holding } from '../../../runtime/holdings.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { join, rejoin } from '../groups.ts';
import {
  type Cursor,
  cursorsOf,
  type Group,
  idOf,
  REMOVED,
  type Request,
  renewalsOf,
  type Snapshot,
  type Versioned,
  writeOf,
} from '../storage/records.ts';
import { removalsOf } from '../storage/removal.ts';
import { Admission } from './admission.ts';
import { Batch, type ConsumerConfig, rangeOf } from './batch.ts';
import { CatchUp } from './catch-up.ts';
import { type Candidate, claimableAtMs, claimed, gatheringMs, inTurn, isLone } from './claims.ts';
import { JoinRefusal } from './join-refusal.ts';
import { KnownCursors } from './known-cursors.ts';
import { LatestSnapshot, type View } from './latest-snapshot.ts';
import { mustShare, requestWrites } from './sharing.ts';
import type { StreamConsumer } from './stream-consumer.ts';

/** The consumers of one coordinator. */
class Consumers {
  readonly all = new PendingSet<{ drain(): void }>();

  constructor({ shutdown }: Context<unknown>) {
    const drain = (): void => {
      for (const consumer of this.all) consumer.drain();
    };
    shutdown.join({ drain, running: { jobsMs: this.all } });
  }
}

/** The pause before a cursor is tried again that a transaction has locked. */
const BLOCKED_MS = 250;
/** A handler that is still running this long after its call of `stop()` is taken to be awaiting it. */
const OWN_STOP_MS = 1000;

/** A cursor's new value. With a claim, it starts a batch. */
interface Change {
  readonly cursor: Versioned<Cursor>;
  readonly turn?: Disposable | undefined;
}

export class Consumer<Tx> implements StreamConsumer {
  /** Resolves when the first attempt to join the group has ended, or the consumer has stopped. */
  readonly started: Promise<void>;
  readonly refusal: JoinRefusal = new JoinRefusal();
  #onStarted!: () => void;
  readonly #config: ConsumerConfig<Tx>;
  readonly #id: string;
  readonly #admission: Admission;
  /** The batch of each partition, from its claim until its outcome is stored. */
  readonly #batches = new Map<number, Batch<Tx>>();
  /** By partition: the version of a cursor that could not be written, and when to try it again. */
  readonly #blocked = new Map<number, { readonly version: number; readonly until: number }>();
  readonly #pause: WakeableWait;
  readonly #draining = new AbortController();
  readonly #done: Promise<void>;
  readonly #cursors: KnownCursors;
  readonly #latest = new LatestSnapshot();
  /** The group as of the latest round. Undefined until the consumer has joined it. */
  #group: Group | undefined;
  #catchUp: CatchUp<Tx> | undefined;
  /** When to start the next round. */
  #roundAt: number = Number.NEGATIVE_INFINITY;
  /** Whether there may be events that the latest response did not show. */
  #expectsEvents = false;
  /** Whether the latest response had events without a position, and no numbering for them. */
  #mustSequence = false;
  /** While a partition is collecting events, a round is near, and wake-ups wait for it. */
  #gathersUntil: number = Number.NEGATIVE_INFINITY;
  #watch: Disposable | undefined;
  #workedAt: number | undefined;

  constructor(config: ConsumerConfig<Tx>) {
    const { context, name, store } = config.log;
    this.#config = config;
    this.started = new Promise((resolve) => {
      this.#onStarted = resolve;
    });
    this.#id = randomId(context.env);
    this.#cursors = new KnownCursors(config.group, this.#id);
    this.#pause = new WakeableWait(context.env);
    this.#admission = new Admission(context.suspects, this.#onDue);
    // As a holding, the consumer is interrupted by `close()` and SIGTERM, and is released when their time is up.
    const holding: Holding = {
      name: `the partitions of stream ${name}`,
      interrupt: (reason) => {
        this.drain();
        for (const batch of this.#batches.values()) batch.interrupt(reason);
      },
      release: () => {
        for (const batch of this.#batches.values()) batch.abandon();
        return this.stop();
      },
    };
    const consumers = context.state(Consumers).all.add(this);
    context.holdings.add(holding);
    if (context.shutdown.phase !== 'open') this.#draining.abort();
    const stopped = new AbortController();
    const { signal } = stopped;
    const open = () => store.wakeups?.(name, signal);
    void followWakeups(context.env, { open, onWakeup: this.#onWakeup, retryMs: config.settings.pollMs, signal });
    const reported = this.#loop().then(config.meter?.addWorker());
    this.#done = reported.finally(() => {
      for (const batch of this.#batches.values()) batch.abandon();
      this.#admission[Symbol.dispose]();
      this.#onStarted();
      this.#draining.abort();
      stopped.abort();
      this.#watch?.[Symbol.dispose]();
      consumers.delete(this);
      context.holdings.delete(holding);
    });
  }

  get stopping(): AbortSignal {
    return this.#draining.signal;
  }

  drain(): void {
    this.#draining.abort();
    this.#pause.wake();
  }

  stop(): Promise<void> {
    this.drain();
    const caller = [...this.#batches.values()].find((batch) => batch.mayBeCaller);
    if (caller === undefined) return this.#done;
    // A handler that has only started the stop ends soon, and then the caller should wait like any other.
    return new Promise((resolve) => {
      const timer = after(this.#config.log.context.env, OWN_STOP_MS, () => caller.outcome ?? resolve());
      void this.#done.finally(() => timer[Symbol.dispose]()).then(resolve);
    });
  }

  async stopWhenCaughtUp(): Promise<void> {
    if ([...this.#batches.values()].some((batch) => batch.mayBeCaller))
      throw invalid('stopWhenCaughtUp() would wait for the handler that has called it: call stop() there');
    const catchUp = this.#catchUp ?? new CatchUp(this.#config.log, this.#config.group);
    this.#catchUp = catchUp;
    this.#onDue();
    await this.#done;
    catchUp.throwUnlessReached();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  get #now(): Instant {
    return this.#config.log.context.env.clock.monotonic();
  }

  get #isWorking(): boolean {
    return !this.#draining.signal.aborted;
  }

  get #running(): number {
    return [...this.#batches.values()].filter(({ outcome }) => outcome === undefined).length;
  }

  /** The number of batches that the consumer can start. */
  get #room(): number {
    return this.#isWorking ? this.#config.settings.concurrentMax - this.#running : 0;
  }

  // biome-ignore lint/suspicious/noConfusingVoidType: most stores yield nothing
  readonly #onWakeup = (news?: StreamNews | void): void => {
    if (news) this.#latest.add(news);
    // The latest numbering lacks the events that arrive while partitions are collecting them.
    if (this.#gathersUntil > this.#now && this.#config.log.store.sequence !== undefined) this.#latest.forget();
    this.#expectsEvents = true;
    if (this.#roundAt <= this.#gathersUntil) return;
    this.#roundAt = this.#gathersUntil;
    this.#pause.wake();
  };

  readonly #startRound = (): void => {
    this.#roundAt = Number.NEGATIVE_INFINITY;
    this.#pause.wake();
  };

  /** @param answer Set if the wait loop has found a change, which is usually new events. */
  readonly #onDue = (answer?: unknown): void => {
    this.#expectsEvents ||= answer !== undefined;
    this.#cursors.doubt('all');
    this.#startRound();
  };

  async #loop(): Promise<void> {
    const { log, upkeep } = this.#config;
    const { env, shutdown } = log.context;
    const delayMs = backoff(env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } });
    // No handler may run before `consume()` has returned.
    await undefined;
    for (let failures = 0; !shutdown.closed.aborted && (this.#isWorking || this.#batches.size > 0);) {
      const roundAt = this.#room > 0 || this.#batches.size > this.#running ? this.#roundAt : Infinity;
      const upkeepAt = this.#isWorking && this.#group !== undefined ? upkeep.dueAt : Infinity;
      if (this.#now >= upkeepAt) this.#keepUp();
      else if (this.#now < roundAt) await this.#pause.until(Math.min(roundAt, upkeepAt));
      else if (await this.#tryRound(failures > 0)) failures = 0;
      else
        await sleepUnlessAborted(env, delayMs(++failures), this.#isWorking ? this.#draining.signal : shutdown.closed);
    }
  }

  #keepUp(): void {
    void this.#config.upkeep.run()?.then(() => this.#pause.wake());
  }

  async #tryRound(isRetry: boolean): Promise<boolean> {
    const { log, group, settings } = this.#config;
    this.#admission.beforeRound();
    try {
      this.#group ??= await join(log, group, settings.from).finally(this.#onStarted);
      this.refusal.set(this.#config, undefined);
      if (this.#catchUp !== undefined) await this.#catchUp.prepare();
      await this.#round(isRetry);
      return true;
    } catch (error) {
      this.#roundAt = Number.NEGATIVE_INFINITY;
      this.#cursors.doubt('all');
      if (this.#catchUp !== undefined && !isTransient(error)) {
        this.#catchUp.result ??= { error };
        this.drain();
      }
      if (this.#group === undefined && !isTransient(error)) this.refusal.set(this.#config, error);
      // The health monitor reports outages.
      if (!isOutage(error)) this.#warn(`keeps retrying: ${reasonOf(error)}`);
      return false;
    } finally {
      // A stopping consumer gives up an outcome when its claim has expired.
      for (const [partition, { endedAt }] of this.#batches)
        if (!this.#isWorking && this.#now - endedAt > settings.ttlMs) this.#batches.delete(partition);
      this.#admission.afterRound(this.#batches);
    }
  }

  async #round(isRetry: boolean): Promise<void> {
    const { log, group: name, settings } = this.#config;
    const cursors = this.#cursors;
    const isAnswered = this.#latest.isNew && !(this.#expectsEvents && this.#isWorking);
    const sequences = this.#mustSequence && this.#isWorking;
    // A wake-up that arrives during the round moves these forward again.
    this.#roundAt = Number.POSITIVE_INFINITY;
    this.#expectsEvents = this.#mustSequence = this.#latest.isNew = false;
    this.#watch?.[Symbol.dispose]();
    if (sequences) await log.sequence();
    // The transaction of a batch changes its cursor.
    const mustLoad = cursors.isInDoubt || [...this.#batches.values()].some((batch) => !batch.isAtLeastOnce);
    const estimate = mustLoad ? undefined : this.#latest.estimate(log.name, this.#now, settings.ttlMs);
    const slots = cursors.choose(this.#batches.keys(), this.#room, log.nowMs);
    if (estimate !== undefined) {
      cursors.age();
      if (await this.#act(estimate, slots, true)) return;
      if (isAnswered || this.#gathersUntil > this.#now) return this.#rest(estimate);
    }
    const sentAt = this.#now;
    // A numbering that keeps failing must not keep outcomes from being stored.
    const view = { snapshot: await log.load(cursors.selections(slots), this.#isWorking && !isRetry), sentAt };
    if (view.snapshot.group(name) === undefined) return this.#onMissing(this.#group!);
    if (this.#learn(view, slots) && !(await this.#act(view, slots))) this.#rest(view);
  }

  /** Returns false, and starts a round that loads everything, if the group or the stream has been replaced. */
  #learn(view: View, slots: readonly number[] | undefined): boolean {
    const { snapshot } = view;
    const { hasUnsequenced, numbering } = snapshot.state;
    this.#mustSequence = hasUnsequenced && numbering === undefined;
    if ((this.#mustSequence || numbering?.hasMore) && this.#isWorking) this.#onWakeup();
    const group = snapshot.group(this.#config.group);
    if (group === undefined || !this.#cursors.update(snapshot, group, slots)) {
      this.#onDue();
      return false;
    }
    this.#group = group;
    if (this.#config.log.store.exchange !== undefined) this.#latest.set(view, this.#now);
    return true;
  }

  /** Stores outcomes and claims batches. Returns whether that has also loaded what the next round plans from. */
  async #act(view: View, slots: readonly number[] | undefined, isEstimate = false): Promise<boolean> {
    const { log, settings } = this.#config;
    const { changes, others, wakes } = this.#plan(view.snapshot, this.#group!);
    // A numbering from a load is applied immediately. One from an estimate can wait for the claims.
    const mayWait = isEstimate && this.#gathersUntil > this.#now;
    if (changes.length + others.length === 0 && (view.snapshot.state.numbering === undefined || mayWait)) return false;
    // A claim that stores no outcome need not wait for the disk. If it is lost, its version fences the batch.
    const own = changes.map(({ cursor }) => ({
      ...writeOf(log.context.env, cursor, cursor.value),
      mayBeLost: !this.#batches.has(cursor.slot),
      thenRead: cursor.value.claim && rangeOf(cursor, Number.POSITIVE_INFINITY, settings),
    }));
    const sentAt = this.#now;
    const { results, snapshot } = await log
      .exchange(view.snapshot, [...own, ...others], wakes, this.#cursors.selections(slots))
      .catch((error: unknown) => {
        for (const { turn } of changes) turn?.[Symbol.dispose]();
        throw error;
      });
    const { header } = snapshot ?? view.snapshot;
    const offsets = snapshot?.state.offsets ?? view.snapshot.plannedOffsets;
    for (const [index, change] of changes.entries()) {
      const result = results[index]!;
      if (result !== false) this.#onWritten(change, own[index]!.version, result, view, offsets);
      else if (header.version === view.snapshot.header.version) this.#onConflict(change);
      else change.turn?.[Symbol.dispose]();
    }
    if (changes.length > 0) this.#workedAt = this.#now;
    if (changes.length > 0 && this.#isWorking) this.#keepUp();
    if (snapshot === undefined) return false;
    this.#latest.isNew = this.#learn({ snapshot, sentAt }, slots);
    if (this.#latest.isNew) this.#checkCatchUp(snapshot);
    this.#startRound();
    return true;
  }

  #checkCatchUp(snapshot: Snapshot): void {
    this.#catchUp?.check(snapshot, this.#cursors.all(this.#group!));
    if (this.#catchUp?.result !== undefined) this.drain();
  }

  /** Joining a removed group again would replay the whole stream, which the operator cannot have meant. */
  async #onMissing(group: Group): Promise<void> {
    const { log } = this.#config;
    for (const batch of this.#batches.values()) batch.lose();
    for (const [partition, { outcome }] of this.#batches) if (outcome !== undefined) this.#batches.delete(partition);
    if (!this.#isWorking) return;
    if (removalsOf(await log.load([REMOVED])).some(({ id }) => id === idOf(group))) {
      this.#warn('has stopped, because its group was removed');
      return this.drain();
    }
    this.#warn('creates its group again, because the backend has lost it, probably in a failover');
    this.#group = await rejoin(log, group);
    this.#onDue();
  }

  #plan(snapshot: Snapshot, group: Group): { changes: Change[]; others: StreamWrite[]; wakes: boolean } {
    const { log, settings } = this.#config;
    const [{ nowMs }, offsets] = [snapshot.state, snapshot.plannedOffsets];
    const changes = new Map<number, Change>();
    const unread: Candidate[] = [];
    for (const stored of this.#cursors.all(group)) {
      const cursor = this.#settled(stored);
      if (cursor === undefined) continue;
      if (cursor !== stored) changes.set(cursor.slot, { cursor });
      if (!snapshot.isBehind(cursor)) {
        if (cursor.value.offset < offsets[cursor.slot]! && !group.isPaused) unread.push(cursor);
      } else if (this.#isCurrent(cursor)) this.#warn('has fallen behind keepMaxMs and has missed events: seek or skip');
    }
    const free = unread.filter((cursor) => this.#isClaimable(cursor, nowMs));
    // An in-process backend has no requests to save, and tests with fake timers would have to advance them.
    const gathers = log.context.backend.isInProcess !== true && !isLone(free, offsets);
    const ready = inTurn(gathers ? free.filter((cursor) => this.#hasGathered(cursor, snapshot)) : free);
    const request = snapshot.record<Request>(renewalsOf(group.name), offsets.length);
    const most = Math.min(this.#room, ready.length);
    const shares = most === ready.length && most > 0 && mustShare(request.value, this.#id, this.#running + most, nowMs);
    let claims = 0;
    for (const cursor of ready) {
      if (claims === most - Number(shares)) break;
      const through = Math.min(offsets[cursor.slot]!, cursor.value.offset + settings.sizeMax);
      const value = claimed(cursor.value, { consumer: this.#id, nowMs, ttlMs: settings.ttlMs, through });
      const turn = this.#admission.admit(cursor.slot, value.crashes ?? 0, settings.ttlMs);
      if (turn === undefined) continue;
      changes.set(cursor.slot, { cursor: { ...cursor, value }, turn });
      claims += 1;
    }
    // The consumer that has asked may be gone.
    if (shares) this.#isDue(request.value!.untilMs - nowMs);
    const demand = {
      consumer: this.#id,
      held: this.#running + claims,
      wanted: this.#room > claims ? unread : [],
      nowMs,
    };
    const others = requestWrites(log.context.env, settings, request, demand);
    const wakes = changes.size > claims && ready.length > claims && (shares || !this.#isWorking);
    return { changes: [...changes.values()], others, wakes };
  }

  /** Returns a cursor with the outcome of its finished batch, if any, or undefined if it cannot be written now. */
  #settled(stored: Versioned<Cursor>): Versioned<Cursor> | undefined {
    const batch = this.#batches.get(stored.slot);
    const isHeld = batch?.cursor.version === stored.version && batch.cursor.value.epoch === stored.value.epoch;
    if (batch !== undefined && batch.outcome === undefined) {
      if (!isHeld) batch.lose();
      return undefined;
    }
    if (!isHeld) this.#batches.delete(stored.slot);
    const blocked = this.#blocked.get(stored.slot);
    if (blocked?.version === stored.version && !this.#isDue(blocked.until - this.#now)) return undefined;
    if (isHeld) return { ...stored, value: batch.outcome! };
    // A seek has kept the claim of a batch that has now ended, or the response to the claim was lost.
    return stored.value.claim?.consumer === this.#id
      ? { ...stored, value: { ...stored.value, claim: undefined } }
      : stored;
  }

  /** Returns whether this round has loaded a cursor. If not, it schedules a round that does. */
  #isCurrent({ slot }: Candidate): boolean {
    if (this.#cursors.isFresh(slot)) return true;
    this.#cursors.doubt('unread');
    this.#roundAt = Number.NEGATIVE_INFINITY;
    return false;
  }

  #isClaimable(cursor: Candidate, nowMs: number): boolean {
    if (!this.#isDue(claimableAtMs(cursor.value, this.#id) - nowMs)) return false;
    // A renewal does not change the cursor, so the write of a takeover would not conflict with it.
    return cursor.value.claim === undefined || this.#isCurrent(cursor);
  }

  #hasGathered({ slot, value }: Candidate, { state, plannedOffsets }: Snapshot): boolean {
    const waitMs = gatheringMs(value, plannedOffsets[slot]! - value.offset, this.#config.settings.sizeMax, state.nowMs);
    if (waitMs > 0 && this.#gathersUntil < this.#now) this.#gathersUntil = this.#now + waitMs;
    return this.#isDue(waitMs);
  }

  /** Returns whether a delay is over, and otherwise schedules a round for its end. */
  #isDue(inMs: number): boolean {
    if (inMs > 0) this.#roundAt = Math.min(this.#roundAt, this.#now + inMs);
    return inMs <= 0;
  }

  /** @param offsets The latest that are known. */
  #onWritten(
    { cursor: planned, turn }: Change,
    version: number,
    result: Exclude<StreamWriteResult, false>,
    { snapshot, sentAt }: View,
    offsets: readonly number[],
  ): void {
    const cursor = { ...planned, version };
    this.#cursors.set(cursor);
    this.#batches.delete(cursor.slot);
    const range = cursor.value.claim && rangeOf(cursor, offsets[cursor.slot]!, this.#config.settings);
    // After a wrong wake-up there are no events, and the next round releases the claim.
    if (range === undefined || range.limit < 1) return turn?.[Symbol.dispose]();
    const events = result === true ? undefined : result;
    const { notBeforeMs } = this.#group!;
    const claim = { cursor, sentAt, nowMs: snapshot.state.nowMs, range, notBeforeMs, turn };
    this.#batches.set(cursor.slot, new Batch(this.#config, claim, events, this.#draining.signal, this.#startRound));
  }

  /** Usually another consumer was faster, and the next round finds another version. */
  #onConflict({ cursor, turn }: Change): void {
    turn?.[Symbol.dispose]();
    this.#blocked.set(cursor.slot, { version: cursor.version, until: this.#now + BLOCKED_MS });
    this.#cursors.suspect(cursor.slot);
    this.#roundAt = Number.NEGATIVE_INFINITY;
  }

  /** Ends a round, and waits for changes unless another is due. */
  #rest({ snapshot, sentAt: since }: View): void {
    this.#checkCatchUp(snapshot);
    if (this.#room <= 0 || this.#roundAt <= this.#now) return;
    const { header, state } = snapshot;
    const { log, group, settings } = this.#config;
    const records = this.#group!.isPaused
      ? { set: STREAM_HEADER, versions: header.version }
      : { set: cursorsOf(group), versions: this.#cursors.versions };
    const query = { kind: 'stream', name: log.name, head: (state.numbering ?? state).head, ...records } as const;
    const { pollMs, backsOff } = settings;
    this.#watch = log.context.waitLoop.watch(query, { pollMs, backsOff, since, workedAt: this.#workedAt }, this.#onDue);
  }

  #warn(text: string): void {
    const { log, group } = this.#config;
    log.context.warnings.once('QUORATE_STREAM', `the consumer ${group} of stream ${log.name} ${text}`);
  }
}
