/** Messages to all who listen, by Redis's own channels. */
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { SharedChannel } from '../../sharing.ts';
import { orderedScriptOf, type Run } from '../client.ts';
import type { Ears } from './ears.ts';
import type { Places } from './places.ts';
import type { StoreParts } from './stores.ts';
import { onceOnly, type Writer } from './writer.ts';

/** KEYS the writer's numbers, which choose, in a cluster, the node that tells the others. ARGV channel, message. */
const PUBLISH = orderedScriptOf(onceOnly(`redis.call('publish', ARGV[1], ARGV[2])`, 'pcall'));

export class RedisChannel<T = Json> implements SharedChannel<T> {
  readonly name: string;
  readonly #run: Run;
  readonly #places: Places;
  readonly #ears: Ears;
  readonly #writer: Writer;

  constructor(name: string, places: Places, { run, ears, writer }: StoreParts) {
    this.name = name;
    this.#run = run;
    this.#places = places;
    this.#ears = ears;
    this.#writer = writer;
  }

  async publish(message: T): Promise<void> {
    const keys = [`${this.#places.of(this.name).index}/${this.#writer.actor}`];
    const args = [this.#places.channel, JSON.stringify(frozenJson(message, 'a message'))];
    await this.#writer.numbered((numbers) => this.#run(PUBLISH, keys, [...args, ...numbers]));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return this.#ears.feed(`channel "${this.name}"`, (feed) =>
      this.#ears.listen(
        this.#places.channel,
        (text) => feed.push(JSON.parse(text) as T, text.length),
        (error) => feed.fail(error),
      ),
    );
  }
}
