/** Who of this node's clients listens to which channels. */
import type { DataNode } from '@quorate/cluster/store';
import { globOf } from '../data/glob.ts';
import { Push, type Reply } from '../resp/reply.ts';

export type Kind = 'channel' | 'pattern';

export interface Subscriber {
  tell(reply: Reply): void;
  hear(kind: Kind, name: string, message: Reply): void;
}

type Matches = (channel: string) => boolean;

interface Topic {
  readonly subscribers: Set<Subscriber>;
  /** Of a pattern. */
  readonly matches: Matches | undefined;
  readonly listening: Disposable;
}

export class Channels {
  readonly #node: Pick<DataNode, 'publish' | 'listen' | 'listenToAll'>;
  readonly #topics: Readonly<Record<Kind, Map<string, Topic>>> = { channel: new Map(), pattern: new Map() };

  constructor(node: Pick<DataNode, 'publish' | 'listen' | 'listenToAll'>) {
    this.#node = node;
  }

  /** How many clients of this node hear it; those of others are not counted. */
  publish(channel: string, message: string): number {
    this.#node.publish(channel, message, 'bytes');
    const matching = [...this.#topics.pattern.values()].filter(({ matches }) => matches!(channel));
    return matching.reduce((sum, { subscribers }) => sum + subscribers.size, this.count('channel', channel));
  }

  add(kind: Kind, name: string, subscriber: Subscriber): void {
    const found = this.#topics[kind].get(name);
    if (found !== undefined) return void found.subscribers.add(subscriber);
    const subscribers = new Set([subscriber]);
    const matches = kind === 'pattern' ? globOf(name) : undefined;
    this.#topics[kind].set(name, { subscribers, matches, listening: this.#listen(kind, name, subscribers, matches) });
  }

  remove(kind: Kind, name: string, subscriber: Subscriber): void {
    const topic = this.#topics[kind].get(name);
    if (topic === undefined) return;
    topic.subscribers.delete(subscriber);
    if (topic.subscribers.size > 0) return;
    topic.listening[Symbol.dispose]();
    this.#topics[kind].delete(name);
  }

  names(kind: Kind): string[] {
    return [...this.#topics[kind].keys()];
  }

  count(kind: Kind, name: string): number {
    return this.#topics[kind].get(name)?.subscribers.size ?? 0;
  }

  #listen(kind: Kind, name: string, subscribers: ReadonlySet<Subscriber>, matches?: Matches): Disposable {
    const tell = (items: readonly Reply[]): void => {
      const push = new Push(items);
      for (const subscriber of [...subscribers]) subscriber.hear(kind, name, push);
    };
    if (matches === undefined)
      return this.#node.listen(name, (message) => tell(['message', name, message as string]), 'bytes');
    return this.#node.listenToAll((message, channel) => {
      if (matches(channel)) tell(['pmessage', name, channel, message as string]);
    }, 'bytes');
  }
}
