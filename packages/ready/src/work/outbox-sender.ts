/** Runs `OutboxRelay` over a list or a table: it has the order, the attempts and the waits; here is what is done. */
import { fieldOf, Instant, OwnContext, reasonOf } from '@quorate/patterns/base';
import { Call, type CallContext } from '@quorate/patterns/resilience';
import {
  type OutboxEntry,
  OutboxRelay,
  type OutboxRelayEffect,
  type OutboxRelayInput,
} from '@quorate/patterns/transactions';
import { successful } from '../platform/answers.ts';
import { channelOf } from '../platform/events.ts';
import { type Surroundings, surroundingsOf } from '../platform/surroundings.ts';
import { identityOf, type OutboxSource } from './outbox-messages.ts';
import type { OutboxEvent, OutboxOptions, OutboxSender } from './outbox-options.ts';

type Publish<M> = (message: M, call: CallContext) => unknown;
type Effect<M, K> = OutboxRelayEffect<M> & { readonly kind: K };

export class Sender<M> implements OutboxSender {
  readonly #env: Surroundings;
  readonly #source: OutboxSource<M>;
  readonly #publish: Publish<M>;
  readonly #options: OutboxOptions<M>;
  readonly #events: ReturnType<typeof channelOf<OutboxEvent<M>>>;
  readonly #relay: OutboxRelay<M>;
  /** Read and not yet sent, by position. */
  readonly #entries = new Map<number, OutboxEntry<M>>();
  /** The same, by what tells one message from another: a table gives them again each time. */
  readonly #known = new Set<unknown>();
  /** Sent since a read began, which may bring them once more. */
  readonly #lately = new Set<unknown>();
  /** The last attempt to send each. */
  readonly #calls = new Map<number, Call>();
  readonly #underWay = new Set<Promise<void>>();
  /** Who wakes it may be within a transaction that is rolled back. */
  readonly #context = new OwnContext();
  #positions = 0;
  #reading: number | undefined;
  /** The last read has found nothing new. */
  #isEmpty = false;
  #isClosed = false;
  #timer: Disposable | undefined;
  #poll: Disposable | undefined;
  #waiters: (() => void)[] = [];

  constructor(source: OutboxSource<M>, publish: Publish<M>, options: OutboxOptions<M>) {
    this.#env = surroundingsOf(options);
    this.#source = source;
    this.#publish = publish;
    this.#options = options;
    this.#events = channelOf(options.onEvent);
    const { timeoutMs = 30_000, giveUp, attemptsMax = 10 } = options;
    this.#relay = new OutboxRelay({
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
    await Promise.all(this.#underWay);
    this.#wakeWaiters();
  }

  #step(input: OutboxRelayInput<M>): void {
    if (this.#isClosed) return;
    const effects: OutboxRelayEffect<M>[] = [];
    this.#relay.step(input, this.#env.clock.monotonic(), effects);
    for (const effect of effects) {
      // What is acknowledged has been deleted, one by one.
      if (effect.kind === 'acknowledge') continue;
      if (effect.kind === 'read') this.#reading = effect.id;
      const work: Promise<void> = this.#context
        .run(() => this.#carryOut(effect))
        .finally(() => this.#underWay.delete(work));
      this.#underWay.add(work);
    }
    this.#arm();
    if (this.#isEmpty && this.#reading === undefined && this.#entries.size === 0) this.#wakeWaiters();
  }

  #carryOut(effect: Exclude<OutboxRelayEffect<M>, { readonly kind: 'acknowledge' }>): Promise<void> {
    if (effect.kind === 'send') return this.#send(effect);
    return effect.kind === 'read' ? this.#read(effect) : this.#giveUp(effect);
  }

  async #read({ id, limit }: Effect<M, 'read'>): Promise<void> {
    this.#lately.clear();
    let found: readonly M[] = [];
    let isRead = false;
    try {
      found = await this.#source.read(limit + this.#known.size);
      isRead = true;
    } catch (error) {
      this.#events?.publish({ kind: 'unread', error });
    }
    // It was asked again since, and that answer counts.
    if (this.#reading !== id) return;
    this.#reading = undefined;
    const entries = found.flatMap((message) => this.#entryOf(message) ?? []);
    this.#isEmpty = isRead && entries.length === 0;
    this.#step({ kind: 'entries', entries, id });
  }

  /** Undefined for a message that is known. */
  #entryOf(message: M): OutboxEntry<M> | undefined {
    const identity = identityOf(message);
    if (this.#known.has(identity) || this.#lately.has(identity)) return undefined;
    this.#positions += 1;
    const position = this.#positions;
    const entry = { position, id: position, key: this.#options.keyOf?.(message) ?? '', message };
    this.#known.add(identity);
    this.#entries.set(position, entry);
    return entry;
  }

  async #send({ entry, attempt }: Effect<M, 'send'>): Promise<void> {
    const { position, message } = entry;
    this.#calls.get(position)?.cancel(new Error('outbox: there was no answer in time, and the message is sent again'));
    const call = new Call(NOTHING, attempt, undefined);
    this.#calls.set(position, call);
    try {
      successful(await this.#publish(message, call));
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
    if (this.#reading !== undefined) this.#lately.add(identity);
    // There may be another one that is the same text.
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
