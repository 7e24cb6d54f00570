/**
 * The directory is a hash that lists the names of all queues. In Redis Cluster it may be on another node than a queue,
 * so the two cannot change atomically. A name is therefore registered after its queue has been created.
 *
 * Each registration stores a new random stamp with the name. If a listing finds that a queue no longer exists, it
 * removes the name only if the stamp is unchanged. So a queue that was registered again meanwhile stays listed.
 */

import { LruMap } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { Run } from '../client.ts';
import { scriptOf } from '../script.ts';
import { queueKeys } from './layout.ts';

/**
 * A queue in use is added to the directory again at this interval, in case the process that created the queue crashed
 * before registering it.
 */
const REFRESH_MS = 60_000;
const REMEMBERED_MAX = 1000;

/** KEYS: directory. ARGV: name, a random stamp. */
const REGISTER = scriptOf(`return redis.call('hset', KEYS[1], ARGV[1], ARGV[2])`);
const UNREGISTER = scriptOf(
  `return redis.call('hget', KEYS[1], ARGV[1]) == ARGV[2] and redis.call('hdel', KEYS[1], ARGV[1]) or 0`,
);
/** KEYS: directory. ARGV: cursor. */
const SCAN = scriptOf(`return cjson.encode(redis.call('hscan', KEYS[1], ARGV[1], 'count', 100))`);
const EXISTS = scriptOf(`return redis.call('exists', KEYS[1])`);

/**
 * The Redis keys of a directory, which is a hash of the names in use. By default, `QueueDirectory` lists the names of
 * queues. Streams pass it their own keys, so that it lists the names of streams.
 */
interface Listed {
  /** The key of the hash that lists the names. */
  readonly key: string;
  /** Returns a key that exists for as long as the name is in use. */
  keyOf(name: string): string;
}

const queuesIn = (prefix: string): Listed => ({
  key: `{${prefix}}:queues`,
  keyOf: (name) => queueKeys(prefix, name)[0]!,
});

export class QueueDirectory {
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #keyOf: Listed['keyOf'];
  readonly #key: string;
  readonly #registeredAt = new LruMap<number>(REMEMBERED_MAX);

  constructor(env: EngineEnv, run: Run, prefix: string, { key, keyOf }: Listed = queuesIn(prefix)) {
    this.#env = env;
    this.#run = run;
    this.#keyOf = keyOf;
    this.#key = key;
  }

  /**
   * Adds a queue's name to the directory. Unless `isNew` is set, it does nothing if this process has registered the
   * name within `REFRESH_MS`. It never rejects, because the caller's change to the queue has already succeeded. After a
   * failure, the next call tries again.
   */
  register(queue: string, isNew: boolean): Promise<unknown> | undefined {
    const now = this.#env.clock.monotonic();
    if (!isNew && now - (this.#registeredAt.get(queue) ?? Number.NEGATIVE_INFINITY) < REFRESH_MS) return undefined;
    this.#registeredAt.set(queue, now);
    return this.#run(REGISTER, [this.#key], [queue, randomId(this.#env)]).catch(() => this.#registeredAt.delete(queue));
  }

  async names(): Promise<readonly string[]> {
    const names = new Set<string>();
    const check = async (name: string, stamp: string): Promise<void> => {
      if (Number(await this.#run(EXISTS, [this.#keyOf(name)])) === 1) names.add(name);
      // The name is no longer in use, so it is removed. A failure is ignored, because this client may have read-only
      // access. Another client will then remove the name.
      else await this.#run(UNREGISTER, [this.#key], [name, stamp]).catch(() => {});
    };
    let cursor = '0';
    do {
      const page: [string, Record<number, string>] = JSON.parse(String(await this.#run(SCAN, [this.#key], [cursor])));
      // Lua encodes an empty list as an object.
      const entries = Object.values(page[1]);
      await Promise.all(entries.map((name, at) => at % 2 === 0 && check(name, entries[at + 1]!)));
      cursor = page[0];
    } while (cursor !== '0');
    return [...names];
  }
}
