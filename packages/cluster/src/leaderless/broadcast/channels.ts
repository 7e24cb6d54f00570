/** Pub/sub with at-most-once delivery to every reachable process. Messages are not stored. */

import { sleep } from '@quorate/env/async';
import { ANY, ByteReader, BytesError, InvariantError, rejects } from '@quorate/patterns/base';
import { frozenJson, type Json, parseFrozen } from '@quorate/patterns/crdt';
import { CoreError } from '../../protocol/errors.ts';
import { BULK_QUEUED_BYTES_MAX } from '../../transport/index.ts';
import type { Feed } from '../api/feed.ts';
import { checkCalls } from '../api/signatures.ts';
import type { StoreHost } from '../store-host.ts';
import { Broadcast, type BroadcastOptions } from './broadcast.ts';
import { SPELLINGS, type Spelling, transcode, transcodeMessage } from './channel-encoding.ts';

/**
 * Above the first backlog a publisher waits, and above the second it is rejected. A connection drops messages only well
 * above that.
 */
const QUEUED_BYTES = 4 * 1024 * 1024;
const QUEUED_BYTES_MAX = 48 * 1024 * 1024;
const POLL_MS = 2;

/** `size` is the message's approximate size in bytes. */
type Listener = (message: Json, size: number) => void;

interface Audience {
  readonly byChannel: Map<string, Set<Listener>>;
  readonly toAll: Set<(message: Json, channel: string) => void>;
}

const decoder = new TextDecoder();

export class PubSub implements Disposable {
  readonly #host: StoreHost;
  readonly #broadcast: Broadcast;
  readonly #audiences: Readonly<Record<Spelling, Audience>> = {
    text: { byChannel: new Map(), toAll: new Set() },
    bytes: { byChannel: new Map(), toAll: new Set() },
  };

  constructor(host: StoreHost, options: Omit<BroadcastOptions, 'deliver'>) {
    this.#host = host;
    this.#broadcast = new Broadcast({ ...options, deliver: (payload) => this.#receive(payload) });
  }

  /** Throws without sending if the message is too large, or if a connection would drop it. */
  publish(channel: string, message: Json, spelling: Spelling = 'text'): void {
    this.#host.expectOpen();
    this.#expectRoom(channel, BULK_QUEUED_BYTES_MAX, 'publish more slowly');
    const json = JSON.stringify(message);
    this.#broadcast.send(channel, json, SPELLINGS.indexOf(spelling));
    this.#deliverLocally(channel, () => message, spelling, json.length);
  }

  /**
   * Like `publish`, with back-pressure. Resolves when no peer is far behind, and rejects without sending if one is too
   * far behind.
   */
  async publishWithBackPressure(channel: string, message: Json): Promise<void> {
    const over = this.#host.pauses.over();
    if (over !== undefined) await over;
    this.#expectRoom(channel, QUEUED_BYTES_MAX, 'await each publish');
    this.publish(channel, message);
    const time = { clock: this.#host, timers: this.#host.timers };
    while (this.#broadcast.behindBytes > QUEUED_BYTES) await sleep(time, POLL_MS);
  }

  subscribe(channel: string, listener: Listener, spelling: Spelling = 'text'): Disposable {
    const { byChannel } = this.#audiences[spelling];
    const listeners = byChannel.getOrInsertComputed(channel, () => new Set());
    listeners.add(listener);
    return {
      [Symbol.dispose]: () => {
        listeners.delete(listener);
        if (listeners.size === 0 && byChannel.get(channel) === listeners) byChannel.delete(channel);
      },
    };
  }

  /** Subscribes to all channels. */
  subscribeToAll(listener: (message: Json, channel: string) => void, spelling: Spelling = 'text'): Disposable {
    const { toAll } = this.#audiences[spelling];
    toAll.add(listener);
    return { [Symbol.dispose]: () => void toAll.delete(listener) };
  }

  feed<T>(what: string, ended: () => void): Feed<T> {
    this.#host.expectOpen();
    return this.#host.feed(what, ended);
  }

  [Symbol.dispose](): void {
    this.#broadcast[Symbol.dispose]();
  }

  #expectRoom(channel: string, behindBytesMax: number, advice: string): void {
    if (this.#broadcast.behindBytes <= behindBytesMax) return;
    const message = `channel "${channel}": another process is not keeping up; ${advice}`;
    throw new CoreError('unavailable', message, { retryable: true });
  }

  #receive(payload: Uint8Array): void {
    const reader = new ByteReader(payload);
    try {
      const channel = reader.text();
      const json = reader.bytes();
      const spelling = spellingIn(reader);
      let message: Json | undefined;
      const parsed = (): Json => (message ??= parseFrozen(decoder.decode(json)));
      this.#deliverLocally(channel, parsed, spelling, payload.length);
    } catch (error) {
      if (!(error instanceof BytesError || error instanceof InvariantError)) throw error;
    }
  }

  /** Delivers a message to local subscribers. `published` is called only if there are any. */
  #deliverLocally(name: string, published: () => Json, from: Spelling, size: number): void {
    for (const to of SPELLINGS) {
      const { byChannel, toAll } = this.#audiences[to];
      const channel = transcode(name, from, to);
      if (toAll.size === 0 && !byChannel.has(channel)) continue;
      const message = transcodeMessage(published(), from, to);
      for (const listener of [...(byChannel.get(channel) ?? [])]) listener(message, size);
      for (const listener of [...toAll]) listener(message, channel);
    }
  }
}

/** Reads the encoding byte, which follows the two sequence numbers. */
function spellingIn(rest: ByteReader): Spelling {
  rest.uint();
  rest.uint();
  return SPELLINGS[rest.u8()] ?? 'text';
}

/**
 * A pub/sub channel across all processes. Messages from one publisher arrive in order. They are not stored, so a
 * process that is unreachable misses them.
 *
 * @example
 * const news = node.channel('news');
 * await news.publish({ title: 'Hello' }); // In one process.
 * for await (const message of news) console.log(message); // In the others.
 */
export class Channel<T = Json> {
  static {
    checkCalls(
      Channel,
      {
        publish: rejects(ANY),
      },
      'channel',
    );
  }

  readonly #pubSub: PubSub;
  /** The channel's name. */
  readonly name: string;

  constructor(pubSub: PubSub, name: string) {
    this.#pubSub = pubSub;
    this.name = name;
  }

  /** Sends a JSON message to all subscribers, including those in this process. Await it to get back-pressure. */
  async publish(message: T): Promise<void> {
    await this.#pubSub.publishWithBackPressure(this.name, frozenJson(message, 'a message'));
  }

  /** Subscribes, and yields the messages published from now on. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    const feed = this.#pubSub.feed<T>(`channel "${this.name}"`, () => listening[Symbol.dispose]());
    const listening = this.#pubSub.subscribe(this.name, (message, size) => feed.push(message as T, size));
    return feed;
  }
}
