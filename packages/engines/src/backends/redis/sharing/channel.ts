/** A pub/sub channel, on a channel of Redis. */

import { reasonOf } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import type { SharedChannel } from '../../../ports/sharing.ts';
import { checkCalls } from '../../../runtime/validation/arguments.ts';
import { textOf } from './json-values.ts';
import type { Publisher } from './publisher.ts';
import { CHANNEL } from './signatures.ts';
import type { StoreKeys } from './store-keys.ts';
import type { StoreParts } from './stores.ts';

export class RedisChannel<T = Json> implements SharedChannel<T> {
  static {
    checkCalls(RedisChannel, CHANNEL);
  }

  readonly name: string;
  readonly #storeKeys: StoreKeys;
  readonly #parts: StoreParts;
  readonly #publisher: Publisher;

  constructor(name: string, storeKeys: StoreKeys, parts: StoreParts, publisher: Publisher) {
    this.name = name;
    this.#storeKeys = storeKeys;
    this.#parts = parts;
    this.#publisher = publisher;
  }

  async publish(message: T): Promise<void> {
    const text = textOf(this.#parts.values, message, 'a message');
    const send = () => this.#publisher.publish(this.#storeKeys, this.name, text);
    await this.#parts.pendingCalls.run(text.length, () => this.#parts.values.beforeWrite(send));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    const { feeds, values, warnings } = this.#parts;
    return feeds.feed(`channel "${this.name}"`, (feed) => {
      const receive = (text: string): void => {
        try {
          feed.push(messageIn(values.unseal(text)) as T, text.length);
        } catch (error) {
          // Ending the loop would lose all later messages too.
          const message = `channel "${this.name}" has dropped a message: ${reasonOf(error)}`;
          warnings.once('QUORATE_SUBSCRIBER', message, { error });
        }
      };
      return feeds.listen(this.#storeKeys.channel, receive, (error) => feed.fail(error));
    });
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
