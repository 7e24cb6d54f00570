import { wellFormedKey } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import type { SharedChannel, SharedPresence, SharedSession, SharedTypes, Sharing } from '../../../ports/sharing.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { PendingCalls } from '../../../runtime/limiter/pending-calls.ts';
import { memoryOf } from '../../../runtime/process/memory.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { checkFrom } from '../../../runtime/validation/arguments.ts';
import type { Run } from '../client.ts';
import type { RedisSubscriber } from '../subscriber.ts';
import { RedisChannel } from './channel.ts';
import { Feeds } from './feeds.ts';
import { KeyOrder } from './key-order.ts';
import { RedisPresence, RedisPresences } from './presence.ts';
import { Publisher } from './publisher.ts';
import { StoreKeys } from './store-keys.ts';
import { RedisCounter, RedisExpiring, RedisMap, RedisRegister, RedisSet, type StoreParts } from './stores.ts';
import { RedisTexts } from './texts.ts';
import { Writer } from './writer.ts';

const STORES = {
  register: RedisRegister,
  counter: RedisCounter,
  set: RedisSet,
  map: RedisMap,
  text: RedisTexts,
  expiring: RedisExpiring,
} as const;

/** The types of stores whose values are opaque to the server. */
const ENCODABLE: readonly string[] = ['register', 'map', 'expiring'];

/** A short timeout, because nothing is lost if the unsubscription fails. */
const UNSUBSCRIBE_MS = 1000;

export interface RedisSharingOptions extends Pick<StoreParts, 'env' | 'warnings' | 'values' | 'run' | 'epoch'> {
  /** Also runs scripts on a server that evicts keys. */
  readonly runEvictable: Run;
  readonly prefix: string;
  readonly channelScope: string;
  readonly subscriber: RedisSubscriber | undefined;
}

/** Shared data, presence and pub/sub with the API of `startNode({ core: false })`, stored in Redis. */
export class RedisSharing implements Sharing {
  readonly #keysOf: (kind: string, name: string) => StoreKeys;
  readonly #feeds: Feeds;
  readonly #presences: RedisPresences;
  readonly #publisher: Publisher;
  readonly #parts: StoreParts;

  constructor(options: RedisSharingOptions) {
    const { env, warnings, values, run, runEvictable, prefix, channelScope, subscriber, epoch } = options;
    this.#keysOf = (kind, name) => new StoreKeys(prefix, channelScope, kind, name);
    this.#feeds = new Feeds(subscriber);
    this.#parts = {
      env,
      run,
      warnings,
      values,
      pendingCalls: new PendingCalls(memoryOf(env).calls),
      feeds: this.#feeds,
      writer: new Writer(randomId(env)),
      order: new KeyOrder(),
      epoch,
    };
    this.#presences = new RedisPresences(this.#parts, this.#keysOf('room', ''));
    this.#publisher = new Publisher({ ...this.#parts, run: runEvictable });
  }

  store<K extends keyof SharedTypes = 'register', T = Json>(
    name: string,
    options: { readonly type?: K | undefined } = {},
  ): SharedTypes<T>[K] {
    const { type = 'register', ...others } = options;
    const Made = STORES[type as keyof SharedTypes];
    if (Made === undefined)
      throw invalid(`store "${name}": type must be one of ${Object.keys(STORES).join(', ')}, not ${shown(type)}`);
    for (const [option, value] of Object.entries(others))
      if (value !== undefined)
        throw new EngineError(
          'unsupported',
          `store "${name}": ${option} is not supported on Redis, where type is the only option: configure replication in Redis`,
        );
    if (this.#parts.values.hasCodec && !ENCODABLE.includes(type))
      throw new EngineError(
        'unsupported',
        `store "${name}": the codec cannot encode the type ${type}, whose contents Redis must read: use a coordinator without a codec for it`,
      );
    const checked = wellFormedKey(name, 'the name of a store');
    const storeKeys = this.#keysOf(type, checked);
    return new Made(checked, storeKeys, this.#parts) as unknown as SharedTypes<T>[K];
  }

  session(): SharedSession {
    return { token: '' };
  }

  presence<T = Json>(room: string): SharedPresence<T> {
    return new RedisPresence(this.#presences, wellFormedKey(room, 'the name of a room'));
  }

  channel<T = Json>(name: string): SharedChannel<T> {
    const checked = wellFormedKey(name, 'the name of a channel');
    return new RedisChannel(checked, this.#keysOf('channel', checked), this.#parts, this.#publisher);
  }

  async close(timeoutMs: number = 10_000): Promise<void> {
    checkFrom('timeoutMs', timeoutMs, 0);
    const deaf = this.#feeds.close();
    const { env, order } = this.#parts;
    // Wait for pending writes, because the application may close its client next.
    const sent = withTimeout(env, timeoutMs, 'closing', async () => order.ended());
    const told = withTimeout(env, Math.min(timeoutMs, UNSUBSCRIBE_MS), 'closing', () => deaf);
    await Promise.all([Promise.allSettled([sent, told]), this.#presences.close(timeoutMs)]);
  }
}
