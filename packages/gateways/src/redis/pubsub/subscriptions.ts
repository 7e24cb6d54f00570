/** The channels and patterns that one client is subscribed to. */

import { Push } from '../resp/reply.ts';
import type { Channels, Subscriber, SubscriptionKind } from './channels.ts';

const CONFIRMATIONS = {
  channel: { add: 'subscribe', remove: 'unsubscribe' },
  pattern: { add: 'psubscribe', remove: 'punsubscribe' },
} as const;

export class Subscriptions {
  readonly #channels: Channels;
  readonly #subscriber: Subscriber;
  readonly #names: Readonly<Record<SubscriptionKind, Set<string>>> = { channel: new Set(), pattern: new Set() };

  constructor(channels: Channels, subscriber: Subscriber) {
    this.#channels = channels;
    this.#subscriber = subscriber;
  }

  get count(): number {
    return this.#names.channel.size + this.#names.pattern.size;
  }

  countOf(kind: SubscriptionKind): number {
    return this.#names[kind].size;
  }

  add(kind: SubscriptionKind, names: readonly string[]): void {
    for (const name of names) {
      this.#channels.add(kind, name, this.#subscriber);
      this.#names[kind].add(name);
      this.#subscriber.push(new Push([CONFIRMATIONS[kind].add, name, this.count]));
    }
  }

  /** Removes all subscriptions of this kind if `names` is empty. */
  remove(kind: SubscriptionKind, names: readonly string[]): void {
    const targets: readonly (string | null)[] = names.length > 0 ? names : [...this.#names[kind]];
    for (const name of targets.length > 0 ? targets : [null]) {
      if (name !== null && this.#names[kind].delete(name)) this.#channels.remove(kind, name, this.#subscriber);
      this.#subscriber.push(new Push([CONFIRMATIONS[kind].remove, name, this.count]));
    }
  }

  clear(): void {
    for (const kind of ['channel', 'pattern'] as const) {
      for (const name of this.#names[kind]) this.#channels.remove(kind, name, this.#subscriber);
      this.#names[kind].clear();
    }
  }
}
