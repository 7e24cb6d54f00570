/**
 * Delivers the messages of one outbox while this instance holds its lease. It drives the catalogue's `OutboxRelay`
 * kernel, which decides what to read, deliver and dead-letter, and executes the kernel's effects.
 *
 *     running ──asked to stop, or stale──▶ draining ──no delivery in flight──▶ ended
 *        └────────────────lease lost, or permanent error───────────────────────▶┘
 *
 * A relay is stale when the table no longer matches what it has read, as after a failover or a manual edit. It then
 * ends, and a new one reads everything again under the same lease.
 */

import { OutboxRelay, type OutboxRelayEffect, type OutboxRelayInput } from '@quorate/patterns/transactions';
import type { NumberedMessage } from '../../ports/outbox-store.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { storeError } from './dead-letter-errors.ts';
import { type Attempted, Deliveries, describeMessage } from './deliveries.ts';
import { FailedAttempts } from './failed-attempts.ts';
import { PoisonDetector } from './poison-detector.ts';
import { POLL_MIN_MS, Poller } from './poller.ts';
import { kernelOptionsOf, type RelayConfig } from './relay-config.ts';
import { RelayStore } from './relay-store.ts';
import { RelayWarnings } from './relay-warnings.ts';

/** The relay looks for messages that it has missed after this many polling intervals. */
const POLLS_PER_RESCAN = 20;

/** What follows a relay: nothing, or another one under the same lease. */
export type RelayEnd = 'stop' | 'restart';

type State =
  | { readonly kind: 'running' }
  /** Nothing new starts. Deliveries in flight may finish, and are still deleted from the table. */
  | { readonly kind: 'draining'; readonly end: RelayEnd }
  | { readonly kind: 'ended'; readonly end: RelayEnd };

type Effect<Kind> = OutboxRelayEffect<NumberedMessage> & { readonly kind: Kind };

export class Relay<Tx, M> {
  readonly #config: RelayConfig<Tx, M>;
  readonly #lease: LockHandle<Tx>;
  readonly #kernel: OutboxRelay<NumberedMessage>;
  readonly #warnings: RelayWarnings;
  readonly #store: RelayStore<Tx>;
  readonly #deliveries: Deliveries<Tx, M>;
  readonly #poisonDetector: PoisonDetector<Tx>;
  readonly #failedAttempts: FailedAttempts<Tx>;
  readonly #poller: Poller;
  #state: State = { kind: 'running' };
  /** Settles when the state becomes `ended`. */
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  #kernelTimer: Disposable | undefined;
  /** The positions that are waiting to be dead-lettered. The kernel repeats an effect that takes too long. */
  readonly #toDeadLetter = new Set<number>();
  /** Dead-lettering joins the store's queue one message at a time, so that a read never waits behind thousands. */
  #deadLettering: Promise<void> = Promise.resolve();

  constructor(config: RelayConfig<Tx, M>, lease: LockHandle<Tx>) {
    this.#config = config;
    this.#lease = lease;
    this.#warnings = new RelayWarnings(config.context, config.name);
    const memory = config.context.memory.readAhead.open(this);
    const release = (): number => memory.reserve(0);
    this.#ended.promise.then(release, release);
    this.#kernel = new OutboxRelay(kernelOptionsOf(config, memory));
    this.#store = new RelayStore(config, lease, this.#warnings, {
      isRunning: () => this.#isRunning,
      stale: () => this.#drain('restart'),
      failed: this.#fail,
    });
    this.#deliveries = new Deliveries(config, this.#warnings, (result, attempted) => {
      this.#step(result, attempted);
      this.#endIfDrained();
    });
    this.#poisonDetector = new PoisonDetector(config, lease, this.#warnings);
    this.#failedAttempts = new FailedAttempts(config.context, config.name, lease);
    this.#poller = new Poller(config, () => this.#step({ kind: 'stored' }));
  }

  /** Runs until the lease's signal aborts or the relay is stale. Rejects on a permanent error of the store. */
  async run(): Promise<RelayEnd> {
    const { signal } = this.#lease;
    if (signal.aborted) return 'stop';
    const finished = new AbortController();
    signal.addEventListener('abort', this.#onAborted, { once: true });
    // The lease may also end while the relay is draining.
    this.#lease.onEnded(() => this.#end());
    this.#warnings.publish(finished.signal);
    void this.#poller.listen(finished.signal);
    void this.#rescan(finished.signal);
    try {
      this.#step({ kind: 'start', acknowledgedTo: 0 });
      await this.#ended.promise;
    } finally {
      this.#end();
      signal.removeEventListener('abort', this.#onAborted);
      finished.abort();
      this.#kernelTimer?.[Symbol.dispose]();
      this.#poller.cancel();
      this.#deliveries.abortAll(signal.reason);
      await Promise.all([this.#poisonDetector.stop(), this.#failedAttempts.flush()]);
    }
    await this.#store.deleted();
    // The next relay has the same lease, so a late write of this one could dead-letter a message that it is delivering.
    if (this.#isStale) await this.#store.idle();
    return this.#isStale ? 'restart' : 'stop';
  }

  get #isRunning(): boolean {
    return this.#state.kind === 'running';
  }

  get #isStale(): boolean {
    return this.#state.kind !== 'running' && this.#state.end === 'restart';
  }

  readonly #onAborted = (): void => {
    const { reason } = this.#lease.signal;
    // After a lost lease, another instance is already repeating the deliveries in flight.
    if (reason instanceof EngineError && reason.code === 'lease-lost') this.#end();
    else this.#drain('stop');
  };

  #drain(end: RelayEnd): void {
    const kind = this.#state.kind === 'ended' ? 'ended' : 'draining';
    this.#state = { kind, end: this.#isStale ? 'restart' : end };
    // Do this now, because the lease may be gone before the deliveries have finished.
    void this.#poisonDetector.stop();
    void this.#failedAttempts.flush();
    this.#endIfDrained();
  }

  #endIfDrained(): void {
    if (this.#state.kind === 'draining' && this.#deliveries.inFlight === 0) this.#end();
  }

  #end(): void {
    this.#state = { kind: 'ended', end: this.#isStale ? 'restart' : 'stop' };
    this.#ended.resolve();
  }

  readonly #fail = (error: unknown): void => {
    this.#ended.reject(error);
    this.#end();
  };

  /** @param attempted Set if `input` is the result of a delivery. */
  #step(input: OutboxRelayInput<NumberedMessage>, attempted?: Attempted): void {
    const { clock, timers } = this.#config.context.env;
    const effects: OutboxRelayEffect<NumberedMessage>[] = [];
    this.#kernel.step(input, clock.monotonic(), effects);
    if (input.kind === 'failed' && this.#isRunning) {
      const work = attempted && describeMessage(this.#config.name, attempted);
      this.#warnings.failed(input.attempt ?? 0, input.why, attempted?.error, work);
      if (attempted !== undefined && this.#kernel.isRetrying(input.position))
        this.#failedAttempts.set(attempted.message, attempted.attempt);
    }
    for (const effect of effects) this.#execute(effect, attempted);
    this.#kernelTimer?.[Symbol.dispose]();
    const { deadline } = this.#kernel;
    this.#kernelTimer = this.#isRunning && deadline !== undefined ? timers.at(deadline, this.#tick) : undefined;
  }

  readonly #tick = (): void => this.#step({ kind: 'tick' });

  #execute(effect: OutboxRelayEffect<NumberedMessage>, attempted: Attempted | undefined): void {
    if (effect.kind === 'acknowledge') {
      this.#warnings.delivered();
      this.#store.deleteSoon(attempted!.message);
      this.#failedAttempts.forget(effect.position);
    } else if (!this.#isRunning) return;
    else if (effect.kind === 'read') this.#read(effect).catch(this.#fail);
    else if (effect.kind === 'send') this.#deliver(effect).catch(this.#fail);
    else this.#queueDeadLetter(effect, attempted?.message.position === effect.position ? attempted : undefined);
  }

  async #read(effect: Effect<'read'>): Promise<void> {
    const { id, key, keys } = effect;
    const found = await this.#store.exclusively(async () => {
      const messages = await this.#store.read(effect);
      if (messages?.[0] !== undefined && !this.#failedAttempts.isLoaded) await this.#failedAttempts.load(messages[0]);
      return messages;
    });
    if (!this.#isRunning) return;
    // A failed read must not be mistaken for an empty one.
    if (found === undefined) {
      await this.#waitToRetry();
      return this.#step({ kind: 'unread', id });
    }
    const entries = found.map((message) => {
      const { position } = message;
      return { position, id: position, key: message.key, message, attempts: this.#failedAttempts.of(message) };
    });
    if (entries.length > 0) this.#poller.reset();
    else if (key === undefined && keys === undefined) this.#poller.schedule();
    this.#step({ kind: 'entries', entries, id, isCut: found.at(-1)?.isLastThatFits === true });
  }

  #deliver({ entry: { position, message }, attempt }: Effect<'send'>): Promise<unknown> {
    const mayStart = (): boolean => {
      // It may have waited behind other deliveries that blocked the event loop.
      this.#lease.checkExpiry();
      return this.#isRunning;
    };
    return this.#poisonDetector.admit({
      id: `${position} ${message.id}`,
      deliver: () => this.#deliveries.attempt(message, attempt, mayStart),
      deadLetter: (why) => this.#deliveries.failWithoutAttempt(message, attempt, why),
    });
  }

  #queueDeadLetter(effect: Effect<'park'>, attempted: Attempted | undefined): void {
    const { position } = effect;
    if (this.#toDeadLetter.has(position)) return;
    this.#toDeadLetter.add(position);
    const write = (): Promise<void> =>
      this.#store
        .exclusively(() => this.#deadLetter(effect, attempted))
        .finally(() => this.#toDeadLetter.delete(position));
    this.#deadLettering = (this.#toDeadLetter.size === 1 ? write() : this.#deadLettering.then(write)).catch(this.#fail);
  }

  /**
   * Repeats the write until it has a response, and nothing is read meanwhile. An attempt without a response may have
   * taken effect, and an operator may since have requeued the key under new positions.
   */
  async #deadLetter(effect: Effect<'park'>, attempted: Attempted | undefined): Promise<void> {
    if (this.#isStale || this.#lease.hasEnded) return;
    const { context, name } = this.#config;
    const key = attempted?.message.key;
    if (attempted?.error !== undefined) await storeError(context, name, attempted.message, attempted.error);
    let isFound = await this.#store.deadLetter(effect, key);
    while (isFound === undefined && this.#isRunning) {
      await this.#waitToRetry();
      isFound = await this.#store.deadLetter(effect, key);
    }
    if (isFound !== undefined) this.#failedAttempts.forget(effect.position);
    if (isFound === true) {
      const work = attempted && describeMessage(name, attempted);
      this.#warnings.deadLettered(effect.why, attempted?.error, work);
      if (work !== undefined) context.hooks.failed(work, 'dead', attempted?.error ?? new Error(effect.why));
    }
    if (!this.#isRunning) return;
    if (isFound === true || !effect.holdsKey) this.#step({ kind: 'parked', position: effect.position, isDone: true });
    // A former relay or an operator has deleted it. Nothing blocks the later messages, but this relay has read past
    // them.
    else this.#drain('restart');
  }

  /** Messages appear behind the relay when a failover restores them, or when their dead letter is deleted by hand. */
  async #rescan(finished: AbortSignal): Promise<void> {
    const { context, name } = this.#config;
    const pollMs = POLLS_PER_RESCAN * Math.max(this.#config.pollMs, POLL_MIN_MS);
    for (;;) {
      await context.waitLoop.wait({ kind: 'outbox', name }, { pollMs, signals: [finished] });
      if (!this.#isRunning) return;
      const missed = await this.#findMissed();
      // Ask twice, because the first read may have raced with the deletion of that message.
      if (missed !== undefined && missed === (await this.#findMissed())) return this.#drain('restart');
    }
  }

  /** Returns the id of the oldest pending message if this relay will never deliver it. */
  #findMissed(): Promise<string | undefined> {
    return this.#store.exclusively(async () => {
      const oldest = this.#isRunning ? await this.#store.readOldest() : undefined;
      if (oldest === undefined || !this.#kernel.hasPassed(oldest)) return undefined;
      return this.#store.isBeingDeleted(oldest) ? undefined : oldest.id;
    });
  }

  #waitToRetry(): Promise<void> {
    return sleepUnlessAborted(this.#config.context.env, this.#config.pollMs, this.#lease.signal);
  }
}
