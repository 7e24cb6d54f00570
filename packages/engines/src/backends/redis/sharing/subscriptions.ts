/**
 * The channels of one subscriber connection. A channel is subscribed only while it has a listener, so that per-user
 * channels do not pile up on the server.
 */

import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { messageOf } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { warningsAbout } from '../../support/drivers/client-warnings.ts';
import { translated } from '../client.ts';
import { ConnectionFaults } from '../connection-faults.ts';
import { type IoredisSubscriber, listenBy, type RedisSubscriber, subscribeWith } from '../subscriber.ts';

export type Receive = (message: string) => void;

interface Listener {
  readonly receive: Receive;
  readonly failed: (error: Error) => void;
  readonly begun: (() => void) | undefined;
}

/** Internal state of either client. */
interface Inside {
  readonly status?: string;
  readonly isReady?: boolean;
  readonly stream?: Socket;
  /** Present on a `Cluster` of ioredis. */
  readonly subscriber?: { getInstance?(): Inside | null };
}

type MessageListener = (message: unknown) => void;

/**
 * Proxies drop idle connections, usually after a minute or more. The client notices that and reconnects only when it
 * sends something.
 */
const PROBE_MS = 15_000;
/** More than one, because the first may be due to a pause of this process. */
const UNANSWERED_PROBES = 2;

export class Subscriptions {
  readonly #subscriber: RedisSubscriber;
  /** Invariant: no set is empty. */
  readonly #listeners: Map<string, Set<Listener>> = new Map();
  /** The channels that have been requested from the server. */
  readonly #subscribed: Map<string, MessageListener> = new Map();
  /** Channels for which `#listeners` and `#subscribed` may differ. */
  readonly #changed: Set<string> = new Set();
  /** Channels that ioredis could not unsubscribe from during an outage, and will resubscribe to. */
  readonly #leftOver = new Set<string>();
  /** Listeners whose unsubscription was lost with the connection. `redis` restores them on the next one. */
  readonly #unended: Map<MessageListener, string> = new Map();
  #hadEnded = false;
  /** Probe intervals that have passed without a response. */
  #unanswered = 0;
  #settling: Promise<void> | undefined;
  /** Runs while there are listeners. It does not keep the process alive. */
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
    // Coordinators may share a connection, and none may unsubscribe from a channel that another still uses.
    return stateOf(subscriber, Subscriptions, () => new Subscriptions(subscriber));
  }

  /**
   * Subscribes. `failed` receives a subscription error. `begun` is called whenever the subscription becomes active,
   * after which messages may have been missed.
   */
  listen(channel: string, receive: Receive, failed: (error: Error) => void, begun?: () => void): Disposable {
    const listener = { receive, failed, begun };
    const listeners = this.#listeners.getOrInsertComputed(channel, () => new Set());
    listeners.add(listener);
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

  /** Probes by subscribing, because cluster and Sentinel clients would send a `PING` over another connection. */
  async #probe(): Promise<void> {
    const [channel] = this.#subscribed.keys();
    if (this.#settling !== undefined) return this.#noteSilence();
    if (channel === undefined) return;
    const hasEnded = (this.#subscriber as { status?: unknown }).status === 'end';
    if (hasEnded && !this.#hadEnded)
      warningsAbout(this.#subscriber).emit(
        'QUORATE_SUBSCRIBER',
        'the Redis subscriber has stopped reconnecting and receives no messages: call its connect()',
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

  /**
   * An unacknowledged probe stops TCP keep-alive from closing a connection that a firewall has dropped. Only ioredis
   * lets us close it instead.
   */
  #noteSilence(): void {
    const { status, isReady, subscriber, stream = subscriber?.getInstance?.()?.stream } = this.#subscriber as Inside;
    this.#unanswered = status === 'ready' || isReady === true ? this.#unanswered + 1 : 0;
    if (this.#unanswered !== UNANSWERED_PROBES) return;
    const remedy =
      stream === undefined ? 'set its socketTimeout to 30000, and set a reconnectStrategy' : 'reconnecting';
    warningsAbout(this.#subscriber).emit(
      'QUORATE_SUBSCRIBER',
      `the Redis subscriber has had no response for 30 seconds and may be missing messages: ${remedy}`,
    );
    if (stream === undefined) return;
    stream.destroy();
    this.#unanswered = 0;
  }

  /** Resolves when the server has processed all changes. Undefined if none is pending. */
  get settling(): Promise<void> | undefined {
    return this.#settling;
  }

  #settle(channel: string): void {
    this.#changed.add(channel);
    this.#settling ??= this.#settleAll();
  }

  /**
   * Subscribes before it unsubscribes, because a cluster client of `redis` closes its connection with the last channel.
   */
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
    const deliver: MessageListener = (message) => {
      if (this.#subscribed.get(channel) !== deliver) return;
      for (const { receive } of listeners()) receive(String(message));
    };
    this.#subscribed.set(channel, deliver);
    try {
      if (isIoredis(subscriber)) await subscribeWith(subscriber, channel);
      else await listenBy(subscriber, channel, deliver);
      this.#tellBegun(channel);
    } catch (error) {
      this.#fail(channel, error);
    }
  }

  /** After a reconnect, ioredis resubscribes by itself unless configured not to, but does not report a refusal. */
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
    const [subscriber, deliver] = [this.#subscriber, this.#subscribed.get(channel)];
    if (subscriber.unsubscribe === undefined) return;
    const isOver = deliver !== undefined && !this.#listeners.has(channel);
    if (isOver) this.#subscribed.delete(channel);
    if (isIoredis(subscriber)) {
      if (!isOver && (deliver !== undefined || !this.#leftOver.has(channel))) return;
      this.#leftOver.add(channel);
      await ConnectionFaults.of(subscriber).during(async () => subscriber.unsubscribe?.(channel));
      this.#leftOver.delete(channel);
      this.#unanswered = 0;
      return;
    }
    const ending = [...this.#unended].flatMap(([each, of]) => (of === channel ? [each] : []));
    for (const each of isOver ? [...ending, deliver] : ending) {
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
