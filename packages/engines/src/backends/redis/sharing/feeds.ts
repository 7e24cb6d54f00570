/** The feeds of one coordinator, which share its subscriber connection. */

import { Feed } from '@quorate/patterns/channels';
import { processMemory } from '@quorate/patterns/resilience';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { RedisSubscriber } from '../subscriber.ts';
import { type Receive, Subscriptions } from './subscriptions.ts';

export class Feeds {
  readonly #subscriber: RedisSubscriber | undefined;
  readonly #feeds: Set<{ end(): void }> = new Set();
  #subscriptions: Subscriptions | undefined;
  #isClosed = false;

  constructor(subscriber: RedisSubscriber | undefined) {
    this.#subscriber = subscriber;
  }

  get hasSubscriber(): boolean {
    return this.#subscriber !== undefined;
  }

  /** See `Subscriptions.listen`. Throws if there is no subscriber. */
  listen(channel: string, receive: Receive, failed: (error: Error) => void, begun?: () => void): Disposable {
    if (this.#subscriber === undefined) {
      const advice = 'redis(client, { subscriber: client.duplicate() })';
      throw new EngineError('unsupported', `listening on Redis needs a dedicated connection: use ${advice}`);
    }
    this.#subscriptions ??= Subscriptions.of(this.#subscriber);
    return this.#subscriptions.listen(channel, receive, failed, begun);
  }

  /** Creates a feed. `begin` connects it to its source, and returns what disconnects it. */
  feed<T>(what: string, begin: (feed: Feed<T>) => Disposable): Feed<T> {
    if (this.#isClosed) throw new EngineError('closed', `${what}: the coordinator is closed`);
    const feed: Feed<T> = new Feed<T>({
      budget: processMemory().unread,
      ended: () => {
        this.#feeds.delete(feed);
        listening[Symbol.dispose]();
      },
      tooSlow: (heldMax) =>
        new EngineError('unavailable', `${what}: ${heldMax} items are unread: read faster, or start a new iterator`),
    });
    const listening = begin(feed);
    this.#feeds.add(feed);
    return feed;
  }

  /** Ends all feeds immediately. Resolves when the server has processed the unsubscriptions. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const feed of [...this.#feeds]) feed.end();
    await this.#subscriptions?.settling;
  }
}
