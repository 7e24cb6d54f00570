/** The channels of one connection that only listens. It has each for as long as somebody listens: a channel for each user must not pile up on the server. */

import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { messageOf } from '../../../runtime/errors/engine-error.ts';
import { translated } from '../client.ts';
import { Faults } from '../faults.ts';
import { type IoredisSubscriber, listenBy, type RedisSubscriber, subscribeWith } from '../subscriber.ts';

export type Hear = (message: string) => void;

interface Listener {
  readonly hear: Hear;
  readonly failed: (error: Error) => void;
  readonly begun: (() => void) | undefined;
}

/** Of either client. */
interface Inside {
  readonly status?: string;
  readonly isReady?: boolean;
  readonly stream?: Socket;
  /** Of a `Cluster` of ioredis. */
  readonly subscriber?: { getInstance?(): Inside | null };
}

type Tell = (message: unknown) => void;

/** Proxies forget a connection on which nothing is said, most after a minute and more; and only by sending does its client find that out, and connect anew. */
const PROBE_MS = 15_000;
/** More than one, before which this process may have stood still. */
const UNANSWERED_PROBES = 2;

/** Several may have been given the same connection, and none may end what another listens to. */
const known: WeakMap<RedisSubscriber, Subscriptions> = new WeakMap();

export class Subscriptions {
  readonly #subscriber: RedisSubscriber;
  /** Invariant: none is empty. */
  readonly #listeners: Map<string, Set<Listener>> = new Map();
  /** What the server was asked for. */
  readonly #subscribed: Map<string, Tell> = new Map();
  /** Channels in which the two may differ. */
  readonly #changed: Set<string> = new Set();
  /** Channels that ioredis could not end in an outage, and begins again afterwards. */
  readonly #leftOver = new Set<string>();
  /** Those whose end was lost with the connection: `redis` has them again on the next one. */
  readonly #unended: Map<Tell, string> = new Map();
  #hadEnded = false;
  /** Times to probe since the server was asked what it has not answered. */
  #unanswered = 0;
  #settling: Promise<void> | undefined;
  /** While somebody listens. It keeps no process from ending. */
  #probing: ReturnType<typeof setInterval> | undefined;

  private constructor(subscriber: RedisSubscriber) {
    this.#subscriber = subscriber;
    if (isIoredis(subscriber)) {
      subscriber.on('message', (channel, text) => this.#subscribed.get(channel)?.(text));
      subscriber.on('ready' as 'message', () => this.#confirm(subscriber));
    } else
      (subscriber as Partial<EventEmitter>).on?.('ready', () => {
        for (const channel of this.#unended.values()) this.#settle(channel);
      });
  }

  static of(subscriber: RedisSubscriber): Subscriptions {
    const found = known.get(subscriber) ?? new Subscriptions(subscriber);
    known.set(subscriber, found);
    return found;
  }

  /** A subscription that fails is told to `failed`; `begun` is called when one takes effect that had not yet, so that something may have been missed. */
  listen(channel: string, hear: Hear, failed: (error: Error) => void, begun?: () => void): Disposable {
    const listener = { hear, failed, begun };
    const listeners = this.#listeners.get(channel) ?? new Set();
    this.#listeners.set(channel, listeners.add(listener));
    this.#probing ??= setInterval(() => void this.#probe(), PROBE_MS).unref();
    this.#settle(channel);
    return {
      [Symbol.dispose]: () => {
        if (!listeners.delete(listener) || listeners.size > 0) return;
        this.#listeners.delete(channel);
        this.#settle(channel);
        if (this.#listeners.size > 0) return;
        clearInterval(this.#probing);
        this.#probing = undefined;
      },
    };
  }

  /** Clusters and sentinels would send a `PING` over another connection. */
  async #probe(): Promise<void> {
    const [channel] = this.#subscribed.keys();
    if (this.#settling !== undefined) return this.#noteSilence();
    if (channel === undefined) return;
    const hasEnded = (this.#subscriber as { status?: unknown }).status === 'end';
    if (hasEnded && !this.#hadEnded)
      process.emitWarning(
        'the Redis subscriber has stopped reconnecting and receives no messages: call its connect()',
        {
          code: 'QUORATE_SUBSCRIBER',
        },
      );
    this.#hadEnded = hasEnded;
    const failed = (error: Error): void => {
      // The driver's own error, for example from the `commandTimeout` of ioredis.
      if (messageOf(error.cause ?? error).includes('timed out')) this.#noteSilence();
      else this.#unanswered = 0;
    };
    const listening = this.listen(`${channel}:probe`, () => {}, failed);
    await this.#settling;
    listening[Symbol.dispose]();
  }

  /** A probe that is not acknowledged keeps TCP's keep-alive from ending a connection that a firewall has lost. Only ioredis lets that be done from outside. */
  #noteSilence(): void {
    const { status, isReady, subscriber, stream = subscriber?.getInstance?.()?.stream } = this.#subscriber as Inside;
    this.#unanswered = status === 'ready' || isReady === true ? this.#unanswered + 1 : 0;
    if (this.#unanswered !== UNANSWERED_PROBES) return;
    const remedy =
      stream === undefined ? 'set its socketTimeout to 30000, and set a reconnectStrategy' : 'reconnecting';
    process.emitWarning(
      `the Redis subscriber has had no response for 30 seconds and may be missing messages: ${remedy}`,
      {
        code: 'QUORATE_SUBSCRIBER',
      },
    );
    if (stream === undefined) return;
    stream.destroy();
    this.#unanswered = 0;
  }

  /** Resolves when the server has been told all that has changed. Undefined when it has. */
  get settling(): Promise<void> | undefined {
    return this.#settling;
  }

  #settle(channel: string): void {
    this.#changed.add(channel);
    this.#settling ??= this.#settleAll();
  }

  /** Never begins some while it ends others: a cluster client of `redis` closes its connection with the last channel. */
  async #settleAll(): Promise<void> {
    while (this.#changed.size > 0) {
      const channels = [...this.#changed];
      this.#changed.clear();
      await Promise.allSettled(channels.map((each) => this.#begin(each)));
      await Promise.allSettled(channels.map((each) => this.#end(each)));
    }
    this.#settling = undefined;
  }

  async #begin(channel: string): Promise<void> {
    if (!this.#listeners.has(channel) || this.#subscribed.has(channel)) return;
    const subscriber = this.#subscriber;
    const listeners = (): Listener[] => [...(this.#listeners.get(channel) ?? [])];
    const tell: Tell = (message) => {
      if (this.#subscribed.get(channel) !== tell) return;
      for (const { hear } of listeners()) hear(String(message));
    };
    this.#subscribed.set(channel, tell);
    try {
      if (isIoredis(subscriber)) await subscribeWith(subscriber, channel);
      else await listenBy(subscriber, channel, tell);
      this.#tellBegun(channel);
    } catch (error) {
      this.#fail(channel, error);
    }
  }

  /** On a new connection ioredis subscribes again by itself, unless it was told not to, and tells nobody when the server refuses. */
  #confirm(subscriber: IoredisSubscriber): void {
    for (const channel of this.#leftOver) this.#settle(channel);
    for (const channel of this.#subscribed.keys())
      subscriber.subscribe(channel).then(
        () => this.#tellBegun(channel),
        (error: unknown) => {
          if (Object(error).name === 'ReplyError') this.#fail(channel, error);
        },
      );
  }

  #tellBegun(channel: string): void {
    this.#unanswered = 0;
    for (const { begun } of [...(this.#listeners.get(channel) ?? [])]) begun?.();
  }

  #fail(channel: string, error: unknown): void {
    this.#subscribed.delete(channel);
    for (const { failed } of [...(this.#listeners.get(channel) ?? [])]) failed(translated(error));
  }

  async #end(channel: string): Promise<void> {
    const [subscriber, tell] = [this.#subscriber, this.#subscribed.get(channel)];
    if (subscriber.unsubscribe === undefined) return;
    const isOver = tell !== undefined && !this.#listeners.has(channel);
    if (isOver) this.#subscribed.delete(channel);
    if (isIoredis(subscriber)) {
      if (!isOver && (tell !== undefined || !this.#leftOver.has(channel))) return;
      this.#leftOver.add(channel);
      await Faults.of(subscriber).during(async () => subscriber.unsubscribe?.(channel));
      this.#leftOver.delete(channel);
      this.#unanswered = 0;
      return;
    }
    const ending = [...this.#unended].flatMap(([each, of]) => (of === channel ? [each] : []));
    for (const each of isOver ? [...ending, tell] : ending) {
      this.#unended.delete(each);
      try {
        await subscriber.unsubscribe(channel, each);
        this.#unanswered = 0;
      } catch {
        this.#unended.set(each, channel);
      }
    }
  }
}

const isIoredis = (subscriber: RedisSubscriber): subscriber is IoredisSubscriber =>
  typeof (subscriber as Partial<IoredisSubscriber>).call === 'function';
