/** A pub/sub channel, on a channel of Redis. */

import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { SharedChannel } from '../../../ports/sharing.ts';
import { checkCalls } from '../../../runtime/validation/arguments.ts';
import type { Feeds } from './feeds.ts';
import type { Publisher } from './publisher.ts';
import { CHANNEL } from './signatures.ts';
import type { StoreKeys } from './store-keys.ts';

export class RedisChannel<T = Json> implements SharedChannel<T> {
  static {
    checkCalls(RedisChannel, CHANNEL);
  }

  readonly name: string;
  readonly #storeKeys: StoreKeys;
  readonly #feeds: Feeds;
  readonly #publisher: Publisher;

  constructor(name: string, storeKeys: StoreKeys, feeds: Feeds, publisher: Publisher) {
    this.name = name;
    this.#storeKeys = storeKeys;
    this.#feeds = feeds;
    this.#publisher = publisher;
  }

  async publish(message: T): Promise<void> {
    await this.#publisher.publish(this.#storeKeys, this.name, JSON.stringify(frozenJson(message, 'a message')));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return this.#feeds.feed(`channel "${this.name}"`, (feed) =>
      this.#feeds.listen(
        this.#storeKeys.channel,
        (text) => feed.push(messageIn(text) as T, text.length),
        (error) => feed.fail(error),
      ),
    );
  }
}

/** Another publisher may send text that is not JSON. */
function messageIn(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}
