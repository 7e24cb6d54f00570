/** Messages to all who listen, by Redis's own channels. */
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { SharedChannel } from '../../sharing.ts';
import { orderedScriptOf, type Run } from '../client.ts';
import type { Ears } from './ears.ts';
import type { Places } from './places.ts';

/** KEYS any: in a cluster, the node that tells the others. ARGV channel, message. */
const PUBLISH = orderedScriptOf(`return redis.call('publish', ARGV[1], ARGV[2])`);

export class RedisChannel<T = Json> implements SharedChannel<T> {
  readonly name: string;
  readonly #run: Run;
  readonly #places: Places;
  readonly #ears: Ears;

  constructor(name: string, run: Run, places: Places, ears: Ears) {
    this.name = name;
    this.#run = run;
    this.#places = places;
    this.#ears = ears;
  }

  async publish(message: T): Promise<void> {
    await this.#run(
      PUBLISH,
      [this.#places.of(this.name).value],
      [this.#places.channel, JSON.stringify(frozenJson(message, 'a message'))],
    );
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return this.#ears.feed(`channel "${this.name}"`, (feed) =>
      this.#ears.listen(
        this.#places.channel,
        (text) => feed.push(JSON.parse(text) as T),
        (error) => feed.fail(error),
      ),
    );
  }
}
