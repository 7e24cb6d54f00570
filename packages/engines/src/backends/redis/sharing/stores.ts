/** Shared data on Redis. Each key of a store is one Redis key, and an index lists the keys that exist. */

import { readFileSync } from 'node:fs';
import { textKey, wellFormedKey } from '@quorate/patterns/base';
import { deleteMany, getMany, scan, setMany } from '@quorate/patterns/channels';
import type { Json } from '@quorate/patterns/crdt';
import type { ExpiryOptions, SessionOption, SharedCounter, SharedExpiring, SharedMap, SharedRegister, SharedSet, WatchableStore } from '../../../ports/sharing.ts'; // biome-ignore format: one import
import { type EngineEnv, withTimeout } from '../../../runtime/async/time.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import type { PendingCalls } from '../../../runtime/limiter/pending-calls.ts';
import { checkAbove, checkCalls } from '../../../runtime/validation/arguments.ts';
import type { Values } from '../../../runtime/values/values.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import type { ConnectionEpoch, Run } from '../client.ts';
import { type LuaPart, luaOf, orderedScriptOf, type Script } from '../script.ts';
import type { Feeds } from './feeds.ts';
import { jsonIn, textOf } from './json-values.ts';
import type { KeyOrder } from './key-order.ts';
import { NOW } from './now.ts';
import { COUNTER, EXPIRING, MAP, REGISTER, STRING_SET } from './signatures.ts';
import type { StoreKeys } from './store-keys.ts';
import { ANNOUNCE_EXPIRED, Sweep } from './sweep.ts';
import { ONCE_ONLY, type Writer } from './writer.ts';

const CHANGE = luaOf(NOW, ONCE_ONLY, readFileSync(new URL('./lua/stores/change.lua', import.meta.url), 'utf8'));

/** Builds the script of a write. `change.lua` describes its keys and arguments. */
export const changeOf = (...parts: readonly LuaPart[]): Script => orderedScriptOf(CHANGE, ...parts);

const SET = changeOf(readFileSync(new URL('./lua/stores/set.lua', import.meta.url), 'utf8'));
const ADD = changeOf(readFileSync(new URL('./lua/stores/add.lua', import.meta.url), 'utf8'));
const SET_ADD = changeOf(readFileSync(new URL('./lua/stores/set-add.lua', import.meta.url), 'utf8'));
const SET_REMOVE = changeOf(readFileSync(new URL('./lua/stores/set-remove.lua', import.meta.url), 'utf8'));
const MAP_SET = changeOf(readFileSync(new URL('./lua/stores/map-set.lua', import.meta.url), 'utf8'));
const MAP_REMOVE = changeOf(readFileSync(new URL('./lua/stores/map-remove.lua', import.meta.url), 'utf8'));
const DELETE = changeOf(readFileSync(new URL('./lua/stores/delete.lua', import.meta.url), 'utf8'));
const SET_UNTIL = changeOf(
  ANNOUNCE_EXPIRED,
  readFileSync(new URL('./lua/stores/set-until.lua', import.meta.url), 'utf8'),
);
const TOUCH = changeOf(readFileSync(new URL('./lua/stores/touch.lua', import.meta.url), 'utf8'));

/** KEYS: value. */
export const GET: Script = orderedScriptOf(`return redis.call('get', KEYS[1])`);
const SET_GET = orderedScriptOf(`return redis.call('smembers', KEYS[1])`);
const SET_HAS = orderedScriptOf(`return redis.call('sismember', KEYS[1], ARGV[1])`);
const MAP_GET = orderedScriptOf(`return redis.call('hgetall', KEYS[1])`);
const KEYS = orderedScriptOf(NOW, readFileSync(new URL('./lua/stores/keys.lua', import.meta.url), 'utf8'));

const byText = (a: string, b: string): number => (a < b ? -1 : 1);

/** What all the stores of one coordinator share. */
export interface StoreParts {
  readonly env: EngineEnv;
  readonly run: Run;
  readonly warnings: Warnings;
  readonly values: Values;
  readonly pendingCalls: PendingCalls;
  readonly feeds: Feeds;
  readonly writer: Writer;
  readonly order: KeyOrder;
  readonly epoch: ConnectionEpoch;
}

export abstract class RedisStore<V> implements WatchableStore<V> {
  readonly name: string;
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #values: Values;
  readonly #pendingCalls: PendingCalls;
  readonly #storeKeys: StoreKeys;
  readonly #feeds: Feeds;
  protected readonly order: KeyOrder;
  readonly #epoch: ConnectionEpoch;
  protected readonly writer: Writer;

  constructor(name: string, storeKeys: StoreKeys, parts: StoreParts) {
    const { env, run, feeds, writer, order, epoch } = parts;
    this.name = name;
    this.#env = env;
    this.#run = run;
    this.#values = parts.values;
    this.#pendingCalls = parts.pendingCalls;
    this.#storeKeys = storeKeys;
    this.#feeds = feeds;
    this.order = order;
    this.#epoch = epoch;
    this.writer = writer;
  }

  abstract get(key: string, options?: SessionOption): Promise<V>;

  getMany(keys: Iterable<string>, options?: SessionOption): Promise<V[]> {
    return getMany(keys, (key) => this.get(key, options));
  }

  scan(
    prefix: string = '',
    options?: SessionOption,
  ): AsyncIterableIterator<[key: string, value: Exclude<V, undefined>]> {
    return scan(
      () => this.keys(prefix, options),
      (key) => this.get(key, options) as Promise<Exclude<V, undefined>>,
    );
  }

  deleteMany(keys: Iterable<string>, options?: SessionOption): Promise<void> {
    return deleteMany(keys, (key) => this.delete(key, options));
  }

  async keys(prefix: string = '', options?: SessionOption): Promise<string[]> {
    return this.withinTimeout(options, () => this.#keys(prefix));
  }

  async #keys(prefix: string): Promise<string[]> {
    await this.order.ended();
    const parts = await Promise.all(this.#storeKeys.indexes.map((index) => this.#run(KEYS, [index])));
    return (parts as unknown[][])
      .flat()
      .map(String)
      .filter((key) => key.startsWith(prefix))
      .sort(byText);
  }

  async delete(key: string, options?: SessionOption): Promise<boolean> {
    return (await this.change(DELETE, key, options)) > 0;
  }

  changes(): AsyncIterableIterator<{ readonly key: string }> {
    return this.#feeds.feed(`changes of store "${this.name}"`, (feed) => {
      const listening = this.#feeds.listen(
        this.#storeKeys.channel,
        (key) => feed.push({ key }, key.length),
        (error) => feed.fail(error),
      );
      const sweep = this.canExpire ? new Sweep(this.#env, this.#run, this.#storeKeys) : undefined;
      return {
        [Symbol.dispose]: () => {
          sweep?.[Symbol.dispose]();
          listening[Symbol.dispose]();
        },
      };
    });
  }

  /** Describes the store's guarantees, one sentence each. */
  describe(): string[] {
    return [
      'Redis holds all data and serves every read: a read sees every acknowledged write, except after a failover to a replica.',
      'A write is acknowledged when the server has applied it: its durability depends on the Redis configuration (appendfsync, replicas).',
    ];
  }

  /** Whether its values can expire. */
  protected get canExpire(): boolean {
    return false;
  }

  /** Applies `timeoutMs`. A call that times out stays queued, and may still take effect. */
  protected withinTimeout<R>(options: SessionOption | undefined, call: () => Promise<R>): Promise<R> {
    const timeoutMs = options?.timeoutMs;
    if (timeoutMs === undefined) return call();
    return withTimeout(this.#env, checkAbove('timeoutMs', timeoutMs, 0), `store "${this.name}"`, call);
  }

  protected async ask(
    script: Script,
    key: string,
    options: SessionOption | undefined,
    ...args: string[]
  ): Promise<unknown> {
    const { value } = this.#storeKeys.of(wellFormedKey(key, 'a key'));
    return this.withinTimeout(options, () => this.order.run(value, 'reads', () => this.#run(script, [value], args)));
  }

  protected async change(
    script: Script,
    key: string,
    options: SessionOption | undefined,
    ...args: string[]
  ): Promise<number> {
    const name = wellFormedKey(key, 'a key');
    const { value, index } = this.#storeKeys.of(name);
    const keys = [value, index, `${index}/${this.writer.actor}`];
    const send = (numbers: readonly string[]): Promise<unknown> =>
      this.#run(script, keys, [this.#storeKeys.channel, name, ...args, ...numbers]);
    const group = this.#epoch() ?? (script === ADD ? 'additions' : undefined);
    const length = args.reduce((sum, text) => sum + text.length, 0);
    const checked = (): Promise<unknown> => this.#values.beforeWrite(() => this.writer.numbered(send));
    const write = (): Promise<unknown> => this.#pendingCalls.run(length, () => this.order.run(value, group, checked));
    return Number(await this.withinTimeout(options, write));
  }

  protected textOf(value: unknown): string {
    return textOf(this.#values, value, 'a value');
  }

  protected valueIn<T>(text: unknown): T | undefined {
    return text === null || text === undefined ? undefined : (jsonIn(this.#values, String(text)) as T);
  }
}

export class RedisRegister<T = Json> extends RedisStore<T | undefined> implements SharedRegister<T> {
  static {
    checkCalls(RedisRegister, REGISTER);
  }

  override async get(key: string, options?: SessionOption): Promise<T | undefined> {
    return this.valueIn(await this.ask(GET, key, options));
  }

  async getAll(key: string, options?: SessionOption): Promise<T[]> {
    const value = await this.get(key, options);
    return value === undefined ? [] : [value];
  }

  async set(key: string, value: T, options?: SessionOption): Promise<void> {
    await this.change(SET, key, options, this.textOf(value));
  }

  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: SessionOption): Promise<void> {
    return setMany(entries, (key, value) => this.set(key, value, options));
  }
}

export class RedisCounter extends RedisStore<number> implements SharedCounter {
  static {
    checkCalls(RedisCounter, COUNTER);
  }

  override async get(key: string, options?: SessionOption): Promise<number> {
    return Number((await this.ask(GET, key, options)) ?? 0);
  }

  async add(key: string, by: number = 1, options?: SessionOption): Promise<void> {
    if (!Number.isSafeInteger(by)) throw invalid(`the amount added to "${key}" must be an integer, not ${shown(by)}`);
    if (by !== 0) await this.change(ADD, key, options, String(by));
  }
}

/** An unpaired surrogate is never stored, and would be sent as another character. */
const mayBeThere = (name: string, what: string): boolean => !/\p{Surrogate}/u.test(textKey(name, what));

export class RedisSet extends RedisStore<string[]> implements SharedSet {
  static {
    checkCalls(RedisSet, STRING_SET);
  }

  override async get(key: string, options?: SessionOption): Promise<string[]> {
    return ((await this.ask(SET_GET, key, options)) as unknown[]).map(String).sort(byText);
  }

  async has(key: string, item: string, options?: SessionOption): Promise<boolean> {
    return mayBeThere(item, 'an element') && Number(await this.ask(SET_HAS, key, options, String(item))) === 1;
  }

  async add(key: string, item: string, options?: SessionOption): Promise<void> {
    await this.change(SET_ADD, key, options, wellFormedKey(item, 'an element'));
  }

  async remove(key: string, item: string, options?: SessionOption): Promise<void> {
    if (mayBeThere(item, 'an element')) await this.change(SET_REMOVE, key, options, String(item));
  }
}

export class RedisMap<T = Json> extends RedisStore<Record<string, T>> implements SharedMap<T> {
  static {
    checkCalls(RedisMap, MAP);
  }

  override async get(key: string, options?: SessionOption): Promise<Record<string, T>> {
    const found = ((await this.ask(MAP_GET, key, options)) as unknown[]).map(String);
    const entries = Array.from({ length: found.length / 2 }, (_, i) => [found[2 * i]!, found[2 * i + 1]!] as const);
    return Object.fromEntries(
      entries.sort(([a], [b]) => byText(a, b)).map(([name, text]) => [name, this.valueIn<T>(text)!]),
    );
  }

  async set(key: string, name: string, value: T, options?: SessionOption): Promise<void> {
    await this.change(MAP_SET, key, options, wellFormedKey(name, 'a name'), this.textOf(value));
  }

  async remove(key: string, name: string, options?: SessionOption): Promise<void> {
    if (mayBeThere(name, 'a name')) await this.change(MAP_REMOVE, key, options, String(name));
  }
}

export class RedisExpiring<T = Json> extends RedisStore<T | undefined> implements SharedExpiring<T> {
  static {
    checkCalls(RedisExpiring, EXPIRING);
  }

  protected override get canExpire(): boolean {
    return true;
  }

  override async get(key: string, options?: SessionOption): Promise<T | undefined> {
    return this.valueIn(await this.ask(GET, key, options));
  }

  async set(key: string, value: T, options?: ExpiryOptions): Promise<void> {
    await this.change(SET_UNTIL, key, options, this.textOf(value), leftOf(options));
  }

  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: ExpiryOptions): Promise<void> {
    return setMany(entries, (key, value) => this.set(key, value, options));
  }

  async touch(key: string, options: ExpiryOptions): Promise<boolean> {
    return (await this.change(TOUCH, key, options, leftOf(options))) > 0;
  }
}

/** Clamps a TTL to what the server can represent. */
function leftOf({ ttlMs }: ExpiryOptions = {}): string {
  return ttlMs === undefined ? '' : String(Math.min(Math.ceil(checkAbove('ttlMs', ttlMs, 0)), Number.MAX_SAFE_INTEGER));
}
