/** Several listeners on one connection that only listens. */
import { Feed } from '@quorate/patterns/channels';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { RedisSubscriber } from '../subscriber.ts';
import { type Hear, Subscriptions } from './subscriptions.ts';

export class Ears {
  readonly #subscriber: RedisSubscriber | undefined;
  readonly #feeds: Set<{ end(): void }> = new Set();
  #subscriptions: Subscriptions | undefined;
  #isClosed = false;

  constructor(subscriber: RedisSubscriber | undefined) {
    this.#subscriber = subscriber;
  }

  get canHear(): boolean {
    return this.#subscriber !== undefined;
  }

  /** Throws without a subscriber. Otherwise as `listen` of `Subscriptions`. */
  listen(channel: string, hear: Hear, failed: (error: Error) => void, begun?: () => void): Disposable {
    if (this.#subscriber === undefined) {
      const advice = 'redis(client, { subscriber: client.duplicate() })';
      throw new EngineError('unsupported', `listening on Redis needs a dedicated connection: use ${advice}`);
    }
    this.#subscriptions ??= Subscriptions.of(this.#subscriber);
    return this.#subscriptions.listen(channel, hear, failed, begun);
  }

  /** `begin` says how it hears of items, and what ends that. */
  feed<T>(what: string, begin: (feed: Feed<T>) => Disposable): Feed<T> {
    if (this.#isClosed) throw new EngineError('closed', `${what}: the coordinator is closed`);
    const feed: Feed<T> = new Feed<T>({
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

  /** Ends all feeds at once. Resolves when the server has been told. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const feed of [...this.#feeds]) feed.end();
    await this.#subscriptions?.settling;
  }
}
