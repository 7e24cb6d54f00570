/** Drives the outbox relay state machine, which decides order, retries and delays. This class performs its I/O. */
import { fieldOf, Instant, OwnContext, reasonOf } from '@quorate/patterns/base';
import { Call, type CallContext } from '@quorate/patterns/resilience';
import {
  type OutboxEntry,
  type OutboxRelayEffect,
  type OutboxRelayInput,
  OutboxRelay as RelayKernel,
} from '@quorate/patterns/transactions';
import { channelOf } from '../platform/events.ts';
import { throwIfNotOk } from '../platform/response-error.ts';
import { type Runtime, runtimeOf } from '../platform/runtime.ts';
import { identityOf, type OutboxSource } from './outbox-messages.ts';
import type { OutboxEvent, OutboxOptions, OutboxRelay } from './outbox-options.ts';

type Publish<M> = (message: M, call: CallContext) => unknown;
type Effect<M, K> = OutboxRelayEffect<M> & { readonly kind: K };

export class Relay<M> implements OutboxRelay {
  readonly #env: Runtime;
  readonly #source: OutboxSource<M>;
  readonly #publish: Publish<M>;
  readonly #options: OutboxOptions<M>;
  readonly #events: ReturnType<typeof channelOf<OutboxEvent<M>>>;
  readonly #relay: RelayKernel<M>;
  /** Messages that have been read but not yet published, by position. */
  readonly #entries = new Map<number, OutboxEntry<M>>();
  /** The identities of those messages. The store returns them again on every read. */
  readonly #known = new Set<unknown>();
  /** Identities of the messages published since the current read began, which that read may still return. */
  readonly #recentlySent = new Set<unknown>();
  /** The latest publish attempt of each message, by position. */
  readonly #calls = new Map<number, Call>();
  readonly #inFlight = new Set<Promise<void>>();
  /**
   * The async context in which the relay was created. A caller of `wake()` may be inside a transaction that must not be
   * used.
   */
  readonly #context = new OwnContext();
  #positions = 0;
  #reading: number | undefined;
  /** True if the last read found no new messages. */
  #isEmpty = false;
  #isClosed = false;
  #timer: Disposable | undefined;
  #poll: Disposable | undefined;
  #waiters: (() => void)[] = [];

  constructor(source: OutboxSource<M>, publish: Publish<M>, options: OutboxOptions<M>) {
    this.#env = runtimeOf(options);
    this.#source = source;
    this.#publish = publish;
    this.#options = options;
    this.#events = channelOf(options.onEvent);
    const { timeoutMs = 30_000, giveUp, attemptsMax = 10 } = options;
    this.#relay = new RelayKernel({
      sendMs: timeoutMs,
      attemptsMax: giveUp === undefined ? Number.POSITIVE_INFINITY : attemptsMax,
      whenPoisoned: 'skip',
    });
    this.#step({ kind: 'start', acknowledgedTo: 0 });
    if (!source.isList) this.#pollLater();
  }

  wake(): void {
    this.#isEmpty = false;
    this.#step({ kind: 'stored' });
  }

  idle(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.wake();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    this.#poll?.[Symbol.dispose]();
    await Promise.all(this.#inFlight);
    this.#wakeWaiters();
  }

  #step(input: OutboxRelayInput<M>): void {
    if (this.#isClosed) return;
    const effects: OutboxRelayEffect<M>[] = [];
    this.#relay.step(input, this.#env.clock.monotonic(), effects);
    for (const effect of effects) {
      // Nothing to do: `#settle` has already deleted each message.
      if (effect.kind === 'acknowledge') continue;
      if (effect.kind === 'read') this.#reading = effect.id;
      const work: Promise<void> = this.#context
        .run(() => this.#execute(effect))
        .finally(() => this.#inFlight.delete(work));
      this.#inFlight.add(work);
    }
    this.#arm();
    if (this.#isEmpty && this.#reading === undefined && this.#entries.size === 0) this.#wakeWaiters();
  }

  #execute(effect: Exclude<OutboxRelayEffect<M>, { readonly kind: 'acknowledge' }>): Promise<void> {
    if (effect.kind === 'send') return this.#send(effect);
    return effect.kind === 'read' ? this.#read(effect) : this.#giveUp(effect);
  }

  async #read({ id, limit }: Effect<M, 'read'>): Promise<void> {
    this.#recentlySent.clear();
    let found: readonly M[] = [];
    let isRead = false;
    try {
      found = await this.#source.read(limit + this.#known.size);
      isRead = true;
    } catch (error) {
      this.#events?.publish({ kind: 'unread', error });
    }
    // A newer read has started, so this result is obsolete.
    if (this.#reading !== id) return;
    this.#reading = undefined;
    const entries = found.flatMap((message) => this.#entryOf(message) ?? []);
    this.#isEmpty = isRead && entries.length === 0;
    this.#step({ kind: 'entries', entries, id });
  }

  /** Creates the entry for a new message. Returns undefined if the message has been seen already. */
  #entryOf(message: M): OutboxEntry<M> | undefined {
    const identity = identityOf(message);
    if (this.#known.has(identity) || this.#recentlySent.has(identity)) return undefined;
    this.#positions += 1;
    const position = this.#positions;
    const entry = { position, id: position, key: this.#options.keyOf?.(message) ?? '', message };
    this.#known.add(identity);
    this.#entries.set(position, entry);
    return entry;
  }

  async #send({ entry, attempt }: Effect<M, 'send'>): Promise<void> {
    const { position, message } = entry;
    this.#calls.get(position)?.cancel(new Error('outbox: publish timed out; the message will be published again'));
    const call = new Call(NOTHING, attempt, undefined);
    this.#calls.set(position, call);
    try {
      throwIfNotOk(await this.#publish(message, call));
      await this.#settle(entry);
      this.#step({ kind: 'delivered', position });
    } catch (error) {
      this.#events?.publish({ kind: 'failed', message, attempt, error });
      const isPoison = this.#options.giveUp !== undefined && isFinal(error);
      this.#step({ kind: 'failed', position, isPoison, why: textOf(error), attempt });
    }
  }

  async #giveUp({ position, why }: Effect<M, 'park'>): Promise<void> {
    const entry = this.#entries.get(position);
    let isDone = true;
    try {
      if (entry !== undefined) {
        await this.#options.giveUp?.(entry.message, why);
        await this.#settle(entry);
      }
    } catch (error) {
      isDone = false;
      this.#events?.publish({ kind: 'failed', message: entry!.message, attempt: 0, error });
    }
    this.#step({ kind: 'parked', position, isDone });
  }

  async #settle({ position, message }: OutboxEntry<M>): Promise<void> {
    await this.#source.sent(message);
    const identity = identityOf(message);
    this.#entries.delete(position);
    this.#calls.delete(position);
    this.#known.delete(identity);
    if (this.#reading !== undefined) this.#recentlySent.add(identity);
    // The array may contain an equal message, which was skipped as a duplicate while this one was pending.
    if (this.#source.isList) this.wake();
  }

  #arm(): void {
    this.#timer?.[Symbol.dispose]();
    const { deadline } = this.#relay;
    this.#timer =
      deadline === undefined || deadline === Number.POSITIVE_INFINITY
        ? undefined
        : this.#env.timers.at(deadline, () => this.#step({ kind: 'tick' }));
  }

  #pollLater(): void {
    const { pollMs = 1_000 } = this.#options;
    this.#poll = this.#env.timers.at(Instant.add(this.#env.clock.monotonic(), pollMs), () => {
      this.wake();
      this.#pollLater();
    });
  }

  #wakeWaiters(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const resolve of waiters) resolve();
  }
}

const NOTHING = (): void => {};

function isFinal(error: unknown): boolean {
  return fieldOf(error, 'retryable') === false;
}

function textOf(error: unknown): string {
  const message = fieldOf(error, 'message');
  return typeof message === 'string' ? message : reasonOf(error);
}
