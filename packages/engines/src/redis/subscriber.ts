/** The connections over which waiters hear of their turn, by their shapes. */
import { invalid, shown } from '../engine-error.ts';
import type { Subscribe } from '../turns.ts';

/** What `duplicate()` of ioredis gives. */
export interface IoredisSubscriber {
  subscribe(channel: string): Promise<unknown>;
  unsubscribe?(channel: string): Promise<unknown>;
  on(event: 'message', listener: (channel: string, message: string) => void): unknown;
  call(command: string, ...args: (string | number)[]): Promise<unknown>;
}

/** What `duplicate()` of `redis` gives, once it is connected. */
export interface NodeRedisSubscriber {
  subscribe(channel: string, listener: (message: string) => void): Promise<unknown>;
  unsubscribe?(channel: string, listener: (message: unknown) => void): Promise<unknown>;
}

export type RedisSubscriber = IoredisSubscriber | NodeRedisSubscriber;

const warnedOf = new WeakSet<NodeRedisSubscriber>();

/** One that nobody has connected keeps the question until somebody does: that may be never. */
export function listenBy(
  subscriber: NodeRedisSubscriber,
  channel: string,
  hear: (message: string) => void,
): Promise<unknown> {
  if ((subscriber as { isOpen?: unknown }).isOpen === false && !warnedOf.has(subscriber)) {
    warnedOf.add(subscriber);
    process.emitWarning('the subscriber hears nothing until it is connected: give await client.duplicate().connect()', {
      code: 'QUORATE_SUBSCRIBER',
    });
  }
  return subscriber.subscribe(channel, hear);
}

/** Both subscribe again by themselves when they have lost their connection. */
export function subscribeBy(subscriber: RedisSubscriber, channel: string): Subscribe {
  const { subscribe, call } = (subscriber ?? {}) as Partial<IoredisSubscriber>;
  if (typeof subscribe !== 'function')
    throw invalid(`subscriber must be what duplicate() of the client gives, not ${shown(subscriber)}`);
  if (typeof call !== 'function') return (hear) => listenBy(subscriber as NodeRedisSubscriber, channel, hear);
  const client = subscriber as IoredisSubscriber;
  let isHeard = false;
  return (hear) => {
    if (!isHeard) client.on('message', (from, attempt) => from === channel && hear(attempt));
    isHeard = true;
    return client.subscribe(channel);
  };
}
