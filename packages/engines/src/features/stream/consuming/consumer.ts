/**
 * The loop of one consumer. In each round it loads some of the group's cursors. It then sends one request that stores
 * the outcomes of its finished batches, claims the next batches and numbers new events. Some stores return a new
 * snapshot in the response, and the next round then plans from that snapshot. A claim lasts for only one batch, so
 * groups have no membership to rebalance.
 */

import { after, WakeableWait } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import { STREAM_HEADER, type StreamNews, type StreamWriteResult } from '../../../ports/stream-store.ts';
import { PendingSet } from '../../../runtime/async/pending-set.ts';
import { backoff } from '../../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../../runtime/async/time.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage, isTransient } from '../../../runtime/errors/classify.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { Suspects } from '../../../runtime/handlers/suspects.ts';
import type { Holding } from '../../../runtime/holdings.ts';
import { join, rejoin } from '../groups.ts';
import { cursorsOf, type Group, idOf, REMOVED, type Snapshot, writeOf } from '../storage/records.ts';
import { removalsOf } from '../storage/removal.ts';
import { Admission, isLastAttempt } from './admission.ts';
import { Batch, type ConsumerConfig, rangeOf } from './batch.ts';
import { CatchUp } from './catch-up.ts';
import { ConsumerState } from './consumer-state.ts';
import { JoinRefusal } from './join-refusal.ts';
import { KnownCursors } from './known-cursors.ts';
import { LatestSnapshot, type View } from './latest-snapshot.ts';
import { type Change, RoundPlanner } from './round-planner.ts';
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

/**
 * How long `stop()` waits for a handler that has called it. A handler that is still running by then is probably
 * awaiting `stop()`, so `stop()` resolves to avoid a deadlock.
 */
const OWN_STOP_MS = 1000;

export class Consumer<Tx> implements StreamConsumer {
  /** Resolves when the first attempt to join the group has ended, or the consumer has stopped. */
  readonly started: Promise<void>;
  readonly refusal: JoinRefusal = new JoinRefusal();
  #onStarted!: () => void;
  readonly #config: ConsumerConfig<Tx>;
  readonly #state: ConsumerState<Tx>;
  readonly #planner: RoundPlanner<Tx>;
  readonly #admission: Admission;
  readonly #pause: WakeableWait;
  readonly #done: Promise<void>;
  readonly #cursors: KnownCursors;
  readonly #latest = new LatestSnapshot();
  /** The group as of the latest round. Undefined until the consumer has joined it. */
  #group: Group | undefined;
  #catchUp: CatchUp<Tx> | undefined;
  /** Whether events may have been appended since the store's latest response. */
  #expectsEvents = false;
  /**
   * Whether the next round must send a separate request to number the pending events. It is set if the store's latest
   * response reported pending events, but had no `numbering` (a proposal for their positions).
   */
  #mustSequence = false;
  #watch: Disposable | undefined;
  #workedAt: number | undefined;

  constructor(config: ConsumerConfig<Tx>) {
    const { context, name, store } = config.log;
    this.#config = config;
    this.started = new Promise((resolve) => {
      this.#onStarted = resolve;
    });
    this.#state = new ConsumerState(config);
    this.#cursors = new KnownCursors(config.group, this.#state.id);
    this.#pause = new WakeableWait(context.env);
    this.#admission = new Admission(Suspects.of(context.env), this.#onDue);
    this.#planner = new RoundPlanner(config, this.#state, this.#cursors, this.#admission);
    // Registering a `Holding` lets `close()` and SIGTERM interrupt the handlers. When the time for the shutdown is up,
    // `release` ends the claims without waiting for the handlers.
    const holding: Holding = {
      name: `the partitions of stream ${name}`,
      interrupt: (reason) => {
        this.drain();
        for (const batch of this.#state.batches.values()) batch.interrupt(reason);
      },
      release: () => {
        for (const batch of this.#state.batches.values()) batch.abandon();
        return this.stop();
      },
    };
    const interrupter = Suspects.of(context.env).onIsolation((reason) => {
      // Interrupting a last attempt could make two suspects interrupt each other forever.
      for (const batch of this.#state.batches.values())
        if (batch.outcome === undefined && !isLastAttempt(batch.cursor.value.crashes ?? 0)) batch.interrupt(reason);
    });
    const consumers = context.state(Consumers).all.add(this);
    context.holdings.add(holding);
    if (context.shutdown.phase !== 'open') this.#state.draining.abort();
    const stopped = new AbortController();
    const { signal } = stopped;
    const open = () => store.wakeups(name, signal);
    void followWakeups(context.env, { open, onWakeup: this.#onWakeup, retryMs: config.settings.pollMs, signal });
    const reported = this.#loop().then(config.meter?.addWorker());
    this.#done = reported.finally(() => {
      for (const batch of this.#state.batches.values()) batch.abandon();
      this.#admission[Symbol.dispose]();
      interrupter[Symbol.dispose]();
      this.#onStarted();
      this.#state.draining.abort();
      stopped.abort();
      this.#watch?.[Symbol.dispose]();
      consumers.delete(this);
      context.holdings.delete(holding);
    });
  }

  get stopping(): AbortSignal {
    return this.#state.draining.signal;
  }

  drain(): void {
    this.#state.draining.abort();
    this.#pause.wake();
  }

  stop(): Promise<void> {
    this.drain();
    const caller = [...this.#state.batches.values()].find((batch) => batch.mayBeCaller);
    if (caller === undefined) return this.#done;
    // A handler may have called `stop()`, and would deadlock if it awaited its own end. So resolve early if that
    // handler's batch is still running after `OWN_STOP_MS`. If the batch has ended by then, the handler was not
    // awaiting `stop()`, so wait until the consumer has stopped.
    return new Promise((resolve) => {
      const timer = after(this.#config.log.context.env, OWN_STOP_MS, () => caller.outcome ?? resolve());
      void this.#done.finally(() => timer[Symbol.dispose]()).then(resolve);
    });
  }

  async stopWhenCaughtUp(): Promise<void> {
    if ([...this.#state.batches.values()].some((batch) => batch.mayBeCaller))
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

  // biome-ignore lint/suspicious/noConfusingVoidType: most stores yield nothing
  readonly #onWakeup = (news?: StreamNews | void): void => {
    if (news) this.#latest.add(news);
    // While the consumer waits for more events to fill its batches, the next round is delayed. The snapshot in
    // `#latest` proposes positions only for the events that were pending when it was loaded. Discard it, so that the
    // round loads a snapshot that also covers the new events.
    if (this.#state.gathersUntil > this.#state.now && this.#config.log.store.sequence !== undefined)
      this.#latest.forget();
    this.#expectsEvents = true;
    if (this.#state.roundAt <= this.#state.gathersUntil) return;
    this.#state.roundAt = this.#state.gathersUntil;
    this.#pause.wake();
  };

  readonly #startRound = (): void => {
    this.#state.roundAt = Number.NEGATIVE_INFINITY;
    this.#pause.wake();
  };

  /**
   * Starts a round that loads all cursors.
   *
   * @param answer Set if the shared poller (`WaitLoop`) detected a change in the stream, usually new events.
   */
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
    for (let failures = 0; !shutdown.closed.aborted && (this.#state.isWorking || this.#state.batches.size > 0);) {
      const roundAt =
        this.#state.room > 0 || this.#state.batches.size > this.#state.running ? this.#state.roundAt : Infinity;
      const upkeepAt = this.#state.isWorking && this.#group !== undefined ? upkeep.dueAt : Infinity;
      if (this.#state.now >= upkeepAt) this.#keepUp();
      else if (this.#state.now < roundAt) await this.#pause.until(Math.min(roundAt, upkeepAt));
      else if (await this.#tryRound(failures > 0)) failures = 0;
      else
        await sleepUnlessAborted(
          env,
          delayMs(++failures),
          this.#state.isWorking ? this.#state.draining.signal : shutdown.closed,
        );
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
      this.#state.roundAt = Number.NEGATIVE_INFINITY;
      this.#cursors.doubt('all');
      if (this.#catchUp !== undefined && !isTransient(error)) {
        this.#catchUp.result ??= { error };
        this.drain();
      }
      if (this.#group === undefined && !isTransient(error)) this.refusal.set(this.#config, error);
      // An outage needs no warning here, because the health monitor reports it.
      if (!isOutage(error)) this.#state.warn(`keeps retrying: ${reasonOf(error)}`);
      return false;
    } finally {
      // A stopping consumer stops trying to store a batch's outcome once the batch's claim has expired.
      for (const [partition, { endedAt }] of this.#state.batches)
        if (!this.#state.isWorking && this.#state.now - endedAt > settings.ttlMs) this.#state.batches.delete(partition);
      this.#admission.afterRound(this.#state.batches);
    }
  }

  async #round(isRetry: boolean): Promise<void> {
    const { log, group: name, settings } = this.#config;
    const cursors = this.#cursors;
    const isAnswered = this.#latest.isNew && !(this.#expectsEvents && this.#state.isWorking);
    const sequences = this.#mustSequence && this.#state.isWorking;
    // Reset these before the first request, so that a wake-up during this round causes another round.
    this.#state.roundAt = Number.POSITIVE_INFINITY;
    this.#expectsEvents = this.#mustSequence = this.#latest.isNew = false;
    this.#watch?.[Symbol.dispose]();
    if (sequences) await log.sequence();
    // A batch's `isAtLeastOnce` is false if its handler's transaction may have committed. That transaction also writes
    // the cursor, so the consumer's copy may be outdated and must be loaded again.
    const mustLoad = cursors.isInDoubt || [...this.#state.batches.values()].some((batch) => !batch.isAtLeastOnce);
    const estimate = mustLoad ? undefined : this.#latest.estimate(log.name, this.#state.now, settings.ttlMs);
    const slots = cursors.choose(this.#state.batches.keys(), this.#state.room, log.nowMs);
    if (estimate !== undefined) {
      cursors.age();
      if (await this.#act(estimate, slots, true)) return;
      if (isAnswered || this.#state.gathersUntil > this.#state.now) return this.#rest(estimate);
    }
    const sentAt = this.#state.now;
    // The second argument of `load` asks the store to propose positions for pending events. It is false after a failed
    // round, because the proposal may be what keeps failing. The outcomes of batches can be stored without it.
    const view = { snapshot: await log.load(cursors.selections(slots), this.#state.isWorking && !isRetry), sentAt };
    if (view.snapshot.group(name) === undefined) return this.#onMissing(this.#group!);
    if (this.#learn(view, slots) && !(await this.#act(view, slots))) this.#rest(view);
  }

  /**
   * Updates the known group and cursors from a response of the store, and returns true. If the group is missing or the
   * partition count has changed, it instead starts a round that loads all cursors, and returns false.
   */
  #learn(view: View, slots: readonly number[] | undefined): boolean {
    const { snapshot } = view;
    const { hasUnsequenced, numbering } = snapshot.state;
    this.#mustSequence = hasUnsequenced && numbering === undefined;
    if ((this.#mustSequence || numbering?.hasMore) && this.#state.isWorking) this.#onWakeup();
    const group = snapshot.group(this.#config.group);
    if (group === undefined || !this.#cursors.update(snapshot, group, slots)) {
      this.#onDue();
      return false;
    }
    this.#group = group;
    if (this.#config.log.store.exchange !== undefined) this.#latest.set(view, this.#state.now);
    return true;
  }

  /**
   * Stores the outcomes of finished batches, and claims new batches. Returns true if the store's response includes a
   * new snapshot. The next round can then plan its writes from that snapshot.
   */
  async #act(view: View, slots: readonly number[] | undefined, isEstimate = false): Promise<boolean> {
    const { log, settings } = this.#config;
    const { changes, others, wakes } = this.#planner.plan(view.snapshot, this.#group!);
    // If there are no records to write, a request would only store `numbering`, the proposed positions of pending
    // events. Skip that request if the snapshot is only an estimate and the consumer is waiting for more events to fill
    // its batches. The later request that claims those batches also numbers the events.
    const mayWait = isEstimate && this.#state.gathersUntil > this.#state.now;
    if (changes.length + others.length === 0 && (view.snapshot.state.numbering === undefined || mayWait)) return false;
    // `mayBeLost` lets the store respond before a write is on disk. A write that stores a batch's outcome must be
    // durable, so it does not set the flag. Losing a claim in a server crash is safe: the stored cursor then has a
    // different version than the batch expects, so the batch cannot commit.
    const own = changes.map(({ cursor }) => ({
      ...writeOf(log.context.env, cursor, cursor.value),
      mayBeLost: !this.#state.batches.has(cursor.slot),
      thenRead: cursor.value.claim && rangeOf(cursor, Number.POSITIVE_INFINITY, settings),
    }));
    const sentAt = this.#state.now;
    const { results, snapshot } = await log
      .exchange(view.snapshot, [...own, ...others], wakes, this.#cursors.selections(slots))
      .catch((error: unknown) => {
        for (const { permission } of changes) permission?.[Symbol.dispose]();
        throw error;
      });
    const { header } = snapshot ?? view.snapshot;
    const offsets = snapshot?.state.offsets ?? view.snapshot.plannedOffsets;
    for (const [index, change] of changes.entries()) {
      const result = results[index]!;
      if (result !== false) this.#onWritten(change, own[index]!.version, result, view, offsets);
      else if (header.version === view.snapshot.header.version) this.#planner.onConflict(change);
      else change.permission?.[Symbol.dispose]();
    }
    if (changes.length > 0) this.#workedAt = this.#state.now;
    if (changes.length > 0 && this.#state.isWorking) this.#keepUp();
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

  /**
   * Handles a group that is missing from the stream's header. If a failover has lost the group, it is created again. If
   * an operator has removed it, the consumer stops, because joining again would replay the whole stream.
   */
  async #onMissing(group: Group): Promise<void> {
    const { log } = this.#config;
    for (const batch of this.#state.batches.values()) batch.lose();
    for (const [partition, { outcome }] of this.#state.batches)
      if (outcome !== undefined) this.#state.batches.delete(partition);
    if (!this.#state.isWorking) return;
    if (removalsOf(await log.load([REMOVED])).some(({ id }) => id === idOf(group))) {
      this.#state.warn('has stopped, because its group was removed');
      return this.drain();
    }
    this.#state.warn('creates its group again, because the backend has lost it, probably in a failover');
    this.#group = await rejoin(log, group);
    this.#onDue();
  }

  /**
   * Notes a successful write of a cursor, and starts a batch if the write was a claim.
   *
   * @param offsets The last offset of each partition, as far as known.
   */
  #onWritten(
    { cursor: planned, permission }: Change,
    version: number,
    result: Exclude<StreamWriteResult, false>,
    { snapshot, sentAt }: View,
    offsets: readonly number[],
  ): void {
    const cursor = { ...planned, version };
    this.#cursors.set(cursor);
    this.#state.batches.delete(cursor.slot);
    const range = cursor.value.claim && rangeOf(cursor, offsets[cursor.slot]!, this.#config.settings);
    // No batch starts if the write was not a claim, or if the claimed partition has no unread events. The latter
    // happens after an outdated wake-up, and the next round releases that claim.
    if (range === undefined || range.limit < 1) return permission?.[Symbol.dispose]();
    const events = result === true ? undefined : result;
    const { notBeforeMs } = this.#group!;
    const claim = { cursor, sentAt, nowMs: snapshot.state.nowMs, range, notBeforeMs, permission };
    this.#state.batches.set(
      cursor.slot,
      new Batch(this.#config, claim, events, this.#state.draining.signal, this.#startRound),
    );
  }

  /** Ends a round. If the consumer has room for a batch and no round is due, it starts polling for changes. */
  #rest({ snapshot, sentAt: since }: View): void {
    this.#checkCatchUp(snapshot);
    if (this.#state.room <= 0 || this.#state.roundAt <= this.#state.now) return;
    const { header, state } = snapshot;
    const { log, group, settings } = this.#config;
    const records = this.#group!.isPaused
      ? { set: STREAM_HEADER, versions: header.version }
      : { set: cursorsOf(group), versions: this.#cursors.versions };
    const query = { kind: 'stream', name: log.name, head: (state.numbering ?? state).head, ...records } as const;
    const { pollMs, backsOff } = settings;
    this.#watch = log.context.waitLoop.watch(query, { pollMs, backsOff, since, workedAt: this.#workedAt }, this.#onDue);
  }
}
