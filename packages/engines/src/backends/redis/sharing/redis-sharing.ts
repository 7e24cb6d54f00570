import { wellFormedKey } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import type { SharedChannel, SharedPresence, SharedSession, SharedTypes, Sharing } from '../../../ports/sharing.ts';
import { type EngineEnv, withTimeout } from '../../../runtime/async/time.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { checkFrom } from '../../../runtime/validation/arguments.ts';
import type { Run, Stretch } from '../client.ts';
import type { RedisSubscriber } from '../subscriber.ts';
import { RedisChannel } from './channel.ts';
import { Ears } from './ears.ts';
import { KeyOrder } from './key-order.ts';
import { Places } from './places.ts';
import { RedisPresence, RedisPresences } from './presence.ts';
import { Publisher } from './publisher.ts';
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

/** Nothing is lost when that is not heard. */
const UNSUBSCRIBE_MS = 1000;

/** Shared data, presence and pub/sub with the API of `startNode({ core: false })`, stored in Redis. */
export class RedisSharing implements Sharing {
  readonly #prefix: string;
  readonly #ears: Ears;
  readonly #presences: RedisPresences;
  readonly #publisher: Publisher;
  readonly #parts: StoreParts;

  constructor(env: EngineEnv, run: Run, prefix: string, subscriber: RedisSubscriber | undefined, stretch: Stretch) {
    this.#prefix = prefix;
    this.#ears = new Ears(subscriber);
    this.#parts = {
      env,
      run,
      ears: this.#ears,
      writer: new Writer(randomId(env)),
      order: new KeyOrder(),
      stretch,
    };
    this.#presences = new RedisPresences(this.#parts, new Places(prefix, 'room', ''));
    this.#publisher = new Publisher(this.#parts);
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
    const checked = wellFormedKey(name, 'the name of a store');
    const places = new Places(this.#prefix, type, checked);
    return new Made(checked, places, this.#parts) as unknown as SharedTypes<T>[K];
  }

  session(): SharedSession {
    return { token: '' };
  }

  presence<T = Json>(room: string): SharedPresence<T> {
    return new RedisPresence(this.#presences, wellFormedKey(room, 'the name of a room'));
  }

  channel<T = Json>(name: string): SharedChannel<T> {
    const checked = wellFormedKey(name, 'the name of a channel');
    return new RedisChannel(checked, new Places(this.#prefix, 'channel', checked), this.#ears, this.#publisher);
  }

  async close(timeoutMs: number = 10_000): Promise<void> {
    checkFrom('timeoutMs', timeoutMs, 0);
    const deaf = this.#ears.close();
    const { env, order } = this.#parts;
    // The application may end its client next.
    const sent = withTimeout(env, timeoutMs, 'closing', async () => order.ended());
    const told = withTimeout(env, Math.min(timeoutMs, UNSUBSCRIBE_MS), 'closing', () => deaf);
    await Promise.all([Promise.allSettled([sent, told]), this.#presences.close(timeoutMs)]);
  }
}
