/** The channels that one client listens to, by name and by pattern. */

import { Push } from '../resp/reply.ts';
import type { Channels, Kind, Subscriber } from './channels.ts';

const WORDS = {
  channel: { add: 'subscribe', remove: 'unsubscribe' },
  pattern: { add: 'psubscribe', remove: 'punsubscribe' },
} as const;

export class Subscriptions {
  readonly #channels: Channels;
  readonly #subscriber: Subscriber;
  readonly #names: Readonly<Record<Kind, Set<string>>> = { channel: new Set(), pattern: new Set() };

  constructor(channels: Channels, subscriber: Subscriber) {
    this.#channels = channels;
    this.#subscriber = subscriber;
  }

  get count(): number {
    return this.#names.channel.size + this.#names.pattern.size;
  }

  countOf(kind: Kind): number {
    return this.#names[kind].size;
  }

  add(kind: Kind, names: readonly string[]): void {
    for (const name of names) {
      this.#names[kind].add(name);
      this.#channels.add(kind, name, this.#subscriber);
      this.#subscriber.tell(new Push([WORDS[kind].add, name, this.count]));
    }
  }

  /** All of them when none is named. */
  remove(kind: Kind, names: readonly string[]): void {
    const named: readonly (string | null)[] = names.length > 0 ? names : [...this.#names[kind]];
    for (const name of named.length > 0 ? named : [null]) {
      if (name !== null && this.#names[kind].delete(name)) this.#channels.remove(kind, name, this.#subscriber);
      this.#subscriber.tell(new Push([WORDS[kind].remove, name, this.count]));
    }
  }

  clear(): void {
    for (const kind of ['channel', 'pattern'] as const) {
      for (const name of this.#names[kind]) this.#channels.remove(kind, name, this.#subscriber);
      this.#names[kind].clear();
    }
  }
}
