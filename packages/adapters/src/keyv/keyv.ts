import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deleteMany } from '@quorate/patterns/channels';
import type { Json } from '@quorate/patterns/crdt';
import type { ExpiringValues } from '../expiring-values.ts';
import { checkOptions } from '../options.ts';

/** Number of keys that the iterator reads before it yields to the event loop. */
const KEYS_PER_BATCH = 256;
/** Marks a key that Keyv passed without a namespace prefix. */
const BARE = '\0';
/** A thousand years. A TTL this long or longer means no expiry. */
const NO_EXPIRY_MS = 1000 * 365 * 86_400_000;

let made = 0;

/**
 * A Keyv storage adapter that all processes of the application share.
 *
 * @example
 * new Keyv({ store: new KeyvStore(node.store('cache', { type: 'expiring' })) });
 */
export class KeyvStore extends EventEmitter {
  /**
   * Keyv enables its iterator only for dialects that it knows, hence `redis`. The URL is unique because NestJS 10
   * treats two modules as the same if their options serialise to the same JSON.
   */
  readonly opts: { readonly dialect: string; readonly url: string } = { dialect: 'redis', url: `quorate:${++made}` };
  /** The key prefix. Set by Keyv. */
  namespace: string | undefined;
  readonly #values: ExpiringValues;

  /** @param options There are none. Pass those of Keyv to its own constructor. */
  constructor(values: ExpiringValues, options?: undefined) {
    super();
    checkOptions('KeyvStore', options, {});
    this.#values = values;
  }

  async get<T>(key: string): Promise<T | undefined> {
    return (await this.#values.get(this.#stored(key))) as T | undefined;
  }

  /** Stores a value as serialised by Keyv, which is a string by default. A negative `ttlMs` deletes the key. */
  async set(key: string, value: unknown, ttlMs?: number): Promise<void> {
    // This matches Keyv's built-in store. Throwing would silently keep the old value, because Keyv does not reject.
    if (ttlMs !== undefined && ttlMs < 0) return void (await this.delete(key));
    const ends = ttlMs !== undefined && ttlMs > 0 && ttlMs < NO_EXPIRY_MS;
    await this.#values.set(this.#stored(key), value as Json, ends ? { ttlMs: Number(ttlMs) } : {});
  }

  async has(key: string): Promise<boolean> {
    return (await this.#values.get(this.#stored(key))) !== undefined;
  }

  async delete(key: string): Promise<boolean> {
    return this.#values.delete(this.#stored(key));
  }

  /** Deletes all keys in this store's namespace. */
  async clear(): Promise<void> {
    await deleteMany(await this.#keysOf(this.namespace), (key) => this.#values.delete(key), nextTurn);
  }

  async *iterator<T>(namespace?: string): AsyncGenerator<[key: string, value: T], void> {
    for (const [at, key] of (await this.#keysOf(namespace)).entries()) {
      if ((at + 1) % KEYS_PER_BATCH === 0) await nextTurn();
      const value = (await this.#values.get(key)) as T | undefined;
      const bare = `${namespace}:${BARE}`;
      if (value !== undefined) yield [key.startsWith(bare) ? key.slice(bare.length) : key, value];
    }
  }

  /** Returns the key in the underlying store. With `useKeyPrefix: false`, Keyv leaves namespacing to the store. */
  #stored(given: string): string {
    const { namespace } = this;
    // In that mode Keyv also passes numeric keys through unconverted.
    const key = String(given);
    return !namespace || key.startsWith(`${namespace}:`) ? key : `${namespace}:${BARE}${key}`;
  }

  #keysOf(namespace: string | undefined): Promise<string[]> {
    return this.#values.keys(namespace ? `${namespace}:` : '');
  }
}
