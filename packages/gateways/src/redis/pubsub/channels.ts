/** The subscriptions of this node's clients, by channel and pattern. */
import type { DataNode } from '@quorate/cluster/store';
import { compileGlob } from '../data/glob.ts';
import { Push, type Reply } from '../resp/reply.ts';

export type SubscriptionKind = 'channel' | 'pattern';

export interface Subscriber {
  push(reply: Reply): void;
  sendMessage(kind: SubscriptionKind, name: string, message: Reply): void;
}

type Matches = (channel: string) => boolean;

interface Topic {
  readonly subscribers: Set<Subscriber>;
  /** Set for patterns only. */
  readonly matches: Matches | undefined;
  readonly subscription: Disposable;
}

export class Channels {
  readonly #node: Pick<DataNode, 'publish' | 'listen' | 'listenToAll'>;
  readonly #topics: Readonly<Record<SubscriptionKind, Map<string, Topic>>> = { channel: new Map(), pattern: new Map() };

  constructor(node: Pick<DataNode, 'publish' | 'listen' | 'listenToAll'>) {
    this.#node = node;
  }

  /** Publishes to all nodes. Returns the number of subscribers on this node. */
  publish(channel: string, message: string): number {
    this.#node.publish(channel, message, 'bytes');
    const matching = [...this.#topics.pattern.values()].filter(({ matches }) => matches!(channel));
    return matching.reduce((sum, { subscribers }) => sum + subscribers.size, this.count('channel', channel));
  }

  add(kind: SubscriptionKind, name: string, subscriber: Subscriber): void {
    const found = this.#topics[kind].get(name);
    if (found !== undefined) return void found.subscribers.add(subscriber);
    const subscribers = new Set([subscriber]);
    const matches = kind === 'pattern' ? compileGlob(name) : undefined;
    this.#topics[kind].set(name, {
      subscribers,
      matches,
      subscription: this.#listen(kind, name, subscribers, matches),
    });
  }

  remove(kind: SubscriptionKind, name: string, subscriber: Subscriber): void {
    const topic = this.#topics[kind].get(name);
    if (topic === undefined) return;
    topic.subscribers.delete(subscriber);
    if (topic.subscribers.size > 0) return;
    topic.subscription[Symbol.dispose]();
    this.#topics[kind].delete(name);
  }

  names(kind: SubscriptionKind): string[] {
    return [...this.#topics[kind].keys()];
  }

  count(kind: SubscriptionKind, name: string): number {
    return this.#topics[kind].get(name)?.subscribers.size ?? 0;
  }

  #listen(kind: SubscriptionKind, name: string, subscribers: ReadonlySet<Subscriber>, matches?: Matches): Disposable {
    const deliver = (items: readonly Reply[]): void => {
      const push = new Push(items);
      for (const subscriber of [...subscribers]) subscriber.sendMessage(kind, name, push);
    };
    if (matches === undefined)
      return this.#node.listen(name, (message) => deliver(['message', name, message as string]), 'bytes');
    return this.#node.listenToAll((message, channel) => {
      if (matches(channel)) deliver(['pmessage', name, channel, message as string]);
    }, 'bytes');
  }
}
