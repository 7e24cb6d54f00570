/**
 * Finds a message whose delivery crashes the process, and would crash each later relay too. A relay writes a crash
 * record before its first delivery, and deletes it once it has survived for a while. If the last two relays left their
 * record behind, messages are delivered one at a time, and the record names the current one. The next crash then counts
 * against that message. See docs/decisions/0020.
 */

import { Instant } from '@quorate/patterns/base';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { Suspects } from '../../runtime/handlers/suspects.ts';
import { CrashWatch } from '../../runtime/process/crash-watch.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { type CrashRecord, CrashRecordStore, INTERRUPTED } from './crash-record.ts';
import type { RelayConfig } from './relay-config.ts';
import type { RelayWarnings } from './relay-warnings.ts';

export interface Candidate {
  /** Identifies the message across relays. */
  readonly id: string;
  /** Resolves with whether the message was delivered. */
  deliver(): Promise<boolean>;
  deadLetter(why: string): void;
}

interface Queued extends Candidate {
  /** Settles the `admit` call like its delivery, or immediately if there is none. */
  resolve(delivery?: Promise<unknown>): void;
}

/** Isolation starts after this many consecutive crashes. A single one can have any cause. */
const CRASHES_TOLERATED = 2;
/** The crashes after which a message is dead-lettered, unless `attemptsMax` is set. */
const CRASHES_MAX = 3;
/** A relay has survived when it has been idle for `IDLE_MS`, and at the latest after `WATCH_MS`. */
const IDLE_MS = 1000;
const WATCH_MS = 60_000;
/** It has also survived after this many isolated deliveries, because the culprit is among the oldest messages. */
const SLICES_MAX = 128;
/** After this time the next delivery starts anyway, since a receiver may hang. It doubles with each further crash. */
const SLICE_MS = 2500;
/**
 * A failed delivery keeps its time slice for this fraction of that time, because what it left behind may throw soon
 * after.
 */
const LINGER_FRACTION = 0.1;
/** The total of that for messages that were never blamed. Many failures must not keep the culprit waiting. */
const LINGER_TOTAL_MS = 3000;

const ignore = (): void => {};

export class PoisonDetector<Tx> {
  readonly #config: RelayConfig<Tx>;
  readonly #warnings: RelayWarnings;
  readonly #store: CrashRecordStore<Tx>;
  readonly #crashWatch: CrashWatch;
  /** Aborts when the watch is over. Deliveries then pass straight through. */
  readonly #over = new AbortController();
  /** Undefined before the first delivery. */
  #record: Promise<CrashRecord | undefined> | undefined;
  #lastWrite: Promise<void> | undefined;
  readonly #queue: Queued[] = [];
  #isDrainingQueue = false;
  /** Keeps the other work of the process from starting. It is held until the last isolated delivery has ended. */
  #isolation: Disposable | undefined;
  #slices = 0;
  #lingeredMs = 0;
  /** The deliveries that are queued or in flight. */
  #admitted = 0;
  #idleTimer: Disposable | undefined;
  #watchTimer: Disposable | undefined;

  constructor(config: RelayConfig<Tx>, lease: LockHandle<Tx>, warnings: RelayWarnings) {
    this.#config = config;
    this.#warnings = warnings;
    this.#store = new CrashRecordStore(config.context, config.name, lease);
    this.#crashWatch = new CrashWatch(config.context.env);
  }

  /** Delivers the message now or in its time slice, or dead-letters it. */
  admit(candidate: Candidate): Promise<unknown> {
    return this.#over.signal.aborted ? this.#deliverWithOthers(candidate) : this.#watch(candidate);
  }

  /** Waits while the process isolates a suspect of another relay or feature. */
  async #deliverWithOthers({ deliver }: Candidate): Promise<void> {
    const { env, shutdown } = this.#config.context;
    const suspects = Suspects.of(env);
    // Listening to the signal would cost more than a trivial delivery, so only a delivery that must wait does.
    using _permission = suspects.tryEnter(0, 0, ignore) ?? (await suspects.enter(0, 0, shutdown.draining));
    await deliver();
  }

  /** Ends the watch because the relay stops. After an uncaught error, that counts as a crash. Never rejects. */
  stop(): Promise<void> {
    if (this.#crashWatch.recentError !== undefined) return this.#finish(async () => {});
    const record = this.#admitted > 0 ? INTERRUPTED : undefined;
    return this.#finish(() => this.#store.write(record));
  }

  readonly #survived = (): void => void this.#finish(() => this.#store.write(undefined));

  #finish(write: () => Promise<void>): Promise<void> {
    this.#over.abort();
    this.#endIsolation();
    this.#idleTimer?.[Symbol.dispose]();
    this.#watchTimer?.[Symbol.dispose]();
    this.#crashWatch[Symbol.dispose]();
    this.#lastWrite ??= Promise.resolve(this.#record).then((record) => record && write());
    return this.#lastWrite;
  }

  async #watch(candidate: Candidate): Promise<void> {
    this.#admitted += 1;
    this.#idleTimer?.[Symbol.dispose]();
    this.#watchTimer ??= this.#surviveAfter(WATCH_MS);
    try {
      this.#record ??= this.#store.begin(() => !this.#over.signal.aborted && this.#crashWatch.includeRejections());
      const record = await this.#record;
      if (record === undefined || record.relays <= CRASHES_TOLERATED) return await this.#deliverWithOthers(candidate);
      await new Promise((resolve) => {
        this.#queue.push({ ...candidate, resolve });
        if (!this.#isDrainingQueue) void this.#drainQueue(record);
      });
    } finally {
      this.#admitted -= 1;
      this.#surviveIfIdle();
    }
  }

  async #drainQueue(record: CrashRecord): Promise<void> {
    const { signal } = this.#over;
    this.#isDrainingQueue = true;
    if (this.#slices === 0 && !signal.aborted) this.#warnings.isolating(record.relays - 1);
    const crashesOf = ({ id }: Candidate): number => record.blamed[id] ?? 0;
    // Meanwhile the other messages of the same read join the queue.
    if (this.#isolation === undefined) await this.#isolate();
    while (this.#queue.length > 0 && !signal.aborted) {
      // Suspects go first. One that was blamed for a late crash of its predecessor is then delivered before that
      // recurs.
      const next = this.#queue.reduce((first, each) => (crashesOf(each) > crashesOf(first) ? each : first));
      this.#queue.splice(this.#queue.indexOf(next), 1);
      await this.#deliverAlone(record, next, crashesOf(next));
      if (++this.#slices >= SLICES_MAX && this.#admitted === this.#queue.length) this.#survived();
    }
    if (signal.aborted) this.#endIsolation();
    this.#isDrainingQueue = false;
    for (const each of this.#queue.splice(0)) each.resolve(this.#deliverWithOthers(each));
    this.#surviveIfIdle();
  }

  /** The watch starts again afterwards. A relay that has only waited for a time slice has not survived anything. */
  async #isolate(): Promise<void> {
    const { signal } = this.#over;
    const isFirst = this.#slices === 0;
    if (isFirst) this.#watchTimer?.[Symbol.dispose]();
    // One more crash does not dead-letter a message, so the relay need not let other suspects go first.
    const request = { ttlMs: undefined, isLastChance: false, signals: [signal] };
    this.#isolation = await Suspects.of(this.#config.context.env).isolate(request);
    if (isFirst && !signal.aborted) this.#watchTimer = this.#surviveAfter(WATCH_MS);
  }

  async #deliverAlone(
    record: CrashRecord,
    { id, deliver, deadLetter, resolve }: Queued,
    crashes: number,
  ): Promise<void> {
    const { context, sendMs, options } = this.#config;
    const { signal } = this.#over;
    const sliceMs = Math.min(sendMs, SLICE_MS * 2 ** (record.relays - CRASHES_TOLERATED - 1));
    const lingerMs = LINGER_FRACTION * sliceMs;
    if (crashes >= (options.attemptsMax ?? CRASHES_MAX)) {
      deadLetter(`${crashes} relays crashed or lost their lease while delivering this message`);
      resolve();
      // Give that write time to complete before the next message can crash the process.
      return sleepUnlessAborted(context.env, lingerMs, signal);
    }
    await this.#store.write({ ...record, turn: id });
    const delivery = deliver();
    resolve(delivery);
    const sliceOver = new AbortController();
    const linger = async (isDelivered: boolean): Promise<void> => {
      if (!isDelivered && (crashes > 0 || this.#lingeredMs < LINGER_TOTAL_MS)) {
        if (crashes === 0) this.#lingeredMs += lingerMs;
        await sleepUnlessAborted(context.env, lingerMs, signal);
      }
      sliceOver.abort();
    };
    delivery.then(linger, () => sliceOver.abort());
    await sleepUnlessAborted(context.env, sliceMs, sliceOver.signal, signal);
    // A delivery that is still in flight stays in the record until the next one replaces it.
    if (sliceOver.signal.aborted && !signal.aborted) await this.#store.write(record);
  }

  #surviveIfIdle(): void {
    if (this.#admitted > 0 || this.#isDrainingQueue || this.#over.signal.aborted) return;
    this.#endIsolation();
    this.#idleTimer = this.#surviveAfter(IDLE_MS);
  }

  #endIsolation(): void {
    this.#isolation?.[Symbol.dispose]();
    this.#isolation = undefined;
  }

  #surviveAfter(ms: number): Disposable {
    const { timers, clock } = this.#config.context.env;
    return timers.at(Instant.add(clock.monotonic(), ms), this.#survived);
  }
}
