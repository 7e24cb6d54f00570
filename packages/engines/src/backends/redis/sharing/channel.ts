/** Messages to all who listen, by Redis's own channels. */
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { SharedChannel } from '../../../ports/sharing.ts';
import type { Ears } from './ears.ts';
import type { Places } from './places.ts';
import type { Publisher } from './publisher.ts';

export class RedisChannel<T = Json> implements SharedChannel<T> {
  readonly name: string;
  readonly #places: Places;
  readonly #ears: Ears;
  readonly #publisher: Publisher;

  constructor(name: string, places: Places, ears: Ears, publisher: Publisher) {
    this.name = name;
    this.#places = places;
    this.#ears = ears;
    this.#publisher = publisher;
  }

  async publish(message: T): Promise<void> {
    await this.#publisher.publish(this.#places, this.name, JSON.stringify(frozenJson(message, 'a message')));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return this.#ears.feed(`channel "${this.name}"`, (feed) =>
      this.#ears.listen(
        this.#places.channel,
        (text) => feed.push(messageIn(text) as T, text.length),
        (error) => feed.fail(error),
      ),
    );
  }
}

/** Whoever publishes by hand, or in another language, may send any text. */
function messageIn(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}
