import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deleteMany } from '@quorate/patterns/channels';
import type { Json } from '@quorate/patterns/crdt';
import { type ExpiringValues, warnUnlessExpiring } from '../expiring-values.ts';

/** That are read before the process does something else. */
const KEYS_AT_ONCE = 256;
/** Before a key that came without its namespace. */
const BARE = '\0';
/** A thousand years. */
const FOR_EVER_MS = 1000 * 365 * 86_400_000;

let made = 0;

/** Where Keyv keeps its values: `new Keyv({ store: new KeyvStore(node.store('cache', { type: 'expiring' })) })`. */
export class KeyvStore extends EventEmitter {
  /** Keyv offers its iterator for those that it knows only. NestJS 10 takes modules for one whose options are the same as JSON. */
  readonly opts: { readonly dialect: string; readonly url: string } = { dialect: 'redis', url: `quorate:${++made}` };
  /** Set by Keyv. It begins the keys. */
  namespace: string | undefined;
  readonly #values: ExpiringValues;

  constructor(values: ExpiringValues) {
    super();
    warnUnlessExpiring(values);
    this.#values = values;
  }

  async get<T>(key: string): Promise<T | undefined> {
    return (await this.#values.get(this.#stored(key))) as T | undefined;
  }

  /** `value`: what Keyv has made of one, which is text unless it was told otherwise. */
  async set(key: string, value: unknown, ttlMs?: number): Promise<void> {
    // As in Keyv's own store. A refusal would leave the old value, and Keyv does not reject.
    if (ttlMs !== undefined && ttlMs < 0) return void (await this.delete(key));
    const ends = ttlMs !== undefined && ttlMs > 0 && ttlMs < FOR_EVER_MS;
    await this.#values.set(this.#stored(key), value as Json, { ttlMs: ends ? Number(ttlMs) : undefined });
  }

  async has(key: string): Promise<boolean> {
    return (await this.#values.get(this.#stored(key))) !== undefined;
  }

  async delete(key: string): Promise<boolean> {
    return this.#values.delete(this.#stored(key));
  }

  /** Of its namespace only. */
  async clear(): Promise<void> {
    await deleteMany(await this.#keysOf(this.namespace), (key) => this.#values.delete(key), nextTurn);
  }

  async *iterator<T>(namespace?: string): AsyncGenerator<[key: string, value: T], void> {
    for (const [at, key] of (await this.#keysOf(namespace)).entries()) {
      if ((at + 1) % KEYS_AT_ONCE === 0) await nextTurn();
      const value = (await this.#values.get(key)) as T | undefined;
      const bare = `${namespace}:${BARE}`;
      if (value !== undefined) yield [key.startsWith(bare) ? key.slice(bare.length) : key, value];
    }
  }

  /** With `useKeyPrefix: false` Keyv leaves it to its store to keep namespaces apart. */
  #stored(given: string): string {
    const { namespace } = this;
    // And hands a number on as it came.
    const key = String(given);
    return !namespace || key.startsWith(`${namespace}:`) ? key : `${namespace}:${BARE}${key}`;
  }

  #keysOf(namespace: string | undefined): Promise<string[]> {
    return this.#values.keys(namespace ? `${namespace}:` : '');
  }
}
