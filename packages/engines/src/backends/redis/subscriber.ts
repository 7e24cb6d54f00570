/** Subscriber connections, which tell lock waiters of handovers. They are recognised by their shape. */

import { type EventEmitter, errorMonitor } from 'node:events';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { warningsAbout } from '../support/drivers/client-warnings.ts';
import { ReleaseSubscription, type Subscribe } from '../support/leases/release-subscription.ts';
import { refuseOutdated } from './client.ts';
import { ConnectionFaults } from './connection-faults.ts';

/** A connection from `duplicate()` of ioredis. */
export interface IoredisSubscriber {
  subscribe(channel: string): Promise<unknown>;
  unsubscribe?(channel: string): Promise<unknown>;
  on(event: 'message', listener: (channel: string, message: string) => void): unknown;
  call(command: string, ...args: (string | number)[]): Promise<unknown>;
}

/** A connected client from `duplicate()` of the `redis` package. */
export interface NodeRedisSubscriber {
  subscribe(channel: string, listener: (message: string) => void): Promise<unknown>;
  unsubscribe?(channel: string, listener: (message: unknown) => void): Promise<unknown>;
}

/** A dedicated pub/sub connection. */
export type RedisSubscriber = IoredisSubscriber | NodeRedisSubscriber;

/** What this package keeps about a subscriber connection. Coordinators come and go, and must not each add listeners. */
class SubscriberState {
  reconnect: Promise<void> | undefined;
  handshake: Promise<void> | undefined;
  readonly subscriptions = new Map<string, ReleaseSubscription>();
  /** The receiver of each channel's messages. */
  readonly receivers = new Map<string, (attempt: string) => void>();
  /** The channels of sharded pub/sub. */
  readonly shardChannels = new Set<string>();
}

/**
 * Subscribes with the `redis` package. A client that is not connected queues the request until it is, which may be
 * never.
 */
export function listenBy(
  subscriber: NodeRedisSubscriber,
  channel: string,
  receive: (message: string) => void,
): Promise<unknown> {
  if ((subscriber as { isOpen?: unknown }).isOpen === false) {
    warningsAbout(subscriber).once(
      'QUORATE_SUBSCRIBER',
      'the Redis subscriber receives no messages until it is connected: pass await client.duplicate().connect()',
    );
  }
  const client = subscriber as Partial<Connecting>;
  const isAway = client.isOpen === true && client.isReady === false && client.isPubSubActive === false;
  if (!isAway) return subscriber.subscribe(channel, receive);
  return whenReconnected(client as Connecting).then(() => subscriber.subscribe(channel, receive));
}

/** A single-connection client of `redis`. */
interface Connecting extends EventEmitter {
  readonly isOpen: boolean;
  readonly isReady: boolean;
  readonly isPubSubActive: boolean;
}

/**
 * Waits for a reconnect. With RESP2, a client that gets its first subscription while reconnecting loses messages, or
 * throws an uncatchable error.
 */
function whenReconnected(client: Connecting): Promise<void> {
  const events = ['ready', 'end', errorMonitor];
  const state = stateOf(client, SubscriberState);
  state.reconnect ??= new Promise<void>((resolve, reject) => {
    const look = (): void => {
      if (client.isOpen && !client.isReady) return;
      for (const event of events) client.off(event, look);
      state.reconnect = undefined;
      if (client.isReady) resolve();
      else reject(new EngineError('unavailable', 'Redis: the subscriber was closed before it reconnected'));
    };
    for (const event of events) client.on(event, look);
  });
  return state.reconnect;
}

/**
 * Subscribes with ioredis, after its handshake. An earlier subscription can fail the client's own `INFO`, which drops
 * all its commands.
 */
export function subscribeWith(subscriber: IoredisSubscriber, channel: string): Promise<unknown> {
  const subscribe = (): Promise<unknown> => ConnectionFaults.of(subscriber).during(() => subscriber.subscribe(channel));
  const client = subscriber as unknown as EventEmitter & { readonly status?: string };
  if (client.status !== 'connect') return subscribe();
  const state = stateOf(client, SubscriberState);
  state.handshake ??= new Promise<void>((resolve) => {
    const end = (): void => {
      for (const event of HANDSHAKE_ENDS) client.off(event, end);
      state.handshake = undefined;
      resolve();
    };
    for (const event of HANDSHAKE_ENDS) client.on(event, end);
  });
  return state.handshake.then(subscribe);
}

const HANDSHAKE_ENDS = ['ready', 'close', 'end'];

export function subscriptionOn(subscriber: RedisSubscriber, channel: string): ReleaseSubscription {
  const subscribe = subscribeBy(subscriber, channel);
  const all = stateOf(subscriber, SubscriberState).subscriptions;
  const subscription = all.getOrInsertComputed(channel, () => new ReleaseSubscription(subscribe));
  // The application may have closed and reopened the connection since.
  subscription.resubscribe();
  return subscription;
}

/** Both clients resubscribe by themselves after a reconnect. */
function subscribeBy(subscriber: RedisSubscriber, channel: string): Subscribe {
  const { subscribe, call } = (subscriber ?? {}) as Partial<IoredisSubscriber>;
  if (typeof subscribe !== 'function')
    throw invalid(`subscriber must be a client from duplicate(), not ${shown(subscriber)}`);
  refuseOutdated(subscriber);
  const client = typeof call === 'function' ? (subscriber as IoredisSubscriber) : undefined;
  return (receive) => {
    const { receivers } = stateOf(subscriber, SubscriberState);
    if (receivers.size === 0) client?.on('message', (from, attempt) => receivers.get(from)?.(attempt));
    receivers.set(channel, receive);
    return client ? subscribeWith(client, channel) : listenBy(subscriber as NodeRedisSubscriber, channel, receive);
  };
}

/** A cluster client of either package that can use sharded pub/sub. */
interface ShardSubscriber extends EventEmitter {
  readonly masters?: unknown;
  readonly options?: { readonly shardedSubscribers?: boolean };
  ssubscribe(channel: string): Promise<unknown>;
  sSubscribe(channel: string, listener: (message: string) => void): Promise<unknown>;
}

/**
 * Subscribes to a channel of sharded pub/sub, if the client can. Each of its messages has the name of an ordinary
 * channel and a message for that. While a shard's channel has no subscriber, scripts publish on the ordinary channel.
 */
export function listenOnShard(subscriber: RedisSubscriber, channel: string): void {
  const client = subscriber as unknown as ShardSubscriber;
  const isIoredis = client.options?.shardedSubscribers === true;
  const { receivers, shardChannels } = stateOf(subscriber, SubscriberState);
  if (shardChannels.has(channel) || !(isIoredis || (client.masters !== undefined && 'sSubscribe' in client))) return;
  const receive = (text: string): void => {
    const at = text.indexOf('\0');
    if (at >= 0) receivers.get(text.slice(0, at))?.(text.slice(at + 1));
  };
  if (isIoredis && shardChannels.size === 0) client.on('smessage', (_from: string, text: string) => receive(text));
  shardChannels.add(channel);
  (isIoredis ? client.ssubscribe(channel) : client.sSubscribe(channel, receive)).catch(() => {});
}
